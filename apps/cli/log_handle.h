#pragma once

#include "apps/cli/options.h"

#include <weir/log/shared_log.h>
#include <weir/runtime/backend.h>

#include <memory>
#include <string>

namespace weir::cli {

// What a program needs from a data directory. A cluster allows everything its ACLs allow.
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

  Backend& backend() { return *backend_; }
  Admin& admin() { return backend_->admin(); }
  // Null if the log is in another process.
  log::EmbeddedLog* embedded() { return embedded_; }
  // Where applications keep their local state. The directory may not exist yet.
  const std::string& state_directory() const { return state_directory_; }
  // Empty for a data directory.
  const std::string& cluster_id() const { return cluster_id_; }
  // Marks a data directory as cleanly closed. Idempotent.
  Status close();

 private:
  LogHandle() = default;
  Status open_directory(const LogLocation& location, Access access);

  std::unique_ptr<Backend> backend_;
  log::SharedLog* shared_ = nullptr;
  log::EmbeddedLog* embedded_ = nullptr;
  std::string state_directory_;
  std::string cluster_id_;
};

}  // namespace weir::cli
