#pragma once

#include "apps/lib/cli/options.h"

#include <weir/log/shared_log.h>
#include <weir/runtime/backend.h>

#include <functional>
#include <memory>
#include <string>

namespace weir::cli {

// What a program needs from a data directory. A cluster allows everything its ACLs allow. Except for
// kExclusive, the directory of a running node stands for its cluster.
enum class Access {
  kRead,       // reads the files, whether or not another process holds the directory
  kWrite,      // holds the directory, which must exist, or attaches to its holder
  kCreate,     // the same, but the directory is created if necessary
  kExclusive,  // holds the directory, which must exist, and serves no other process
};

// The log that the command line selects: a data directory or a Kafka cluster. This is the only
// place where programs choose between the two.
// Threading: thread-safe. Ownership: outlives everything created from backend().
class LogHandle {
 public:
  // Errors: kLocked (names the holder), kNotFound, kInvalidConfig, kUnavailable, kUnauthorized.
  static Result<std::unique_ptr<LogHandle>> open(const LogLocation& location, Access access);
  // The cluster of --bootstrap-server, whose id is then empty, or of the node that is running on
  // --data. It does not connect. Errors: kInvalidArgument (neither), kNotFound, kInvalidConfig.
  static Result<log::NodeAccess> locate_cluster(const LogLocation& location);

  Backend& backend() { return *backend_; }
  Admin& admin() { return backend_->admin(); }
  // Null if the log is in another process.
  log::EmbeddedLog* embedded() { return embedded_; }
  // Where applications keep their local state. The directory may not exist yet.
  const std::string& state_directory() const { return state_directory_; }
  // These three are empty for a data directory that is not a running node's.
  const std::string& cluster_id() const { return cluster_.cluster_id; }
  const std::string& bootstrap_servers() const { return cluster_.bootstrap_servers; }
  const log::KafkaOptions& kafka_options() const { return cluster_.kafka_options; }
  // As in log::SharedLog. Both are ok unless this process is a node.
  Status wait_until_ready(const std::function<bool()>& is_cancelled);
  Status failure() const { return shared_ != nullptr ? shared_->failure() : Status(); }
  // See log::SharedLog::collect_metrics(). Empty if the log is not a data directory.
  MetricsRegistry::Collect metrics() const {
    return shared_ != nullptr ? std::bind_front(&log::SharedLog::collect_metrics, shared_)
                              : MetricsRegistry::Collect();
  }
  // Marks a data directory as cleanly closed. Idempotent.
  Status close();

 private:
  LogHandle() = default;
  Status connect(log::NodeAccess cluster);
  Status open_directory(const LogLocation& location, Access access);

  std::unique_ptr<Backend> backend_;
  log::SharedLog* shared_ = nullptr;
  log::EmbeddedLog* embedded_ = nullptr;
  std::string state_directory_;
  log::NodeAccess cluster_;
};

}  // namespace weir::cli
