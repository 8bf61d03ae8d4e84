#pragma once

#include "log/server/shared/deferred_admin.h"

#include <weir/log/shared_log.h>
#include <weir/runtime/internal/host_owned.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>

namespace weir::log {

class RunningNode;

// The SharedLog of a process that is a node of a cluster. Its clients use the Kafka protocol.
// Threading: thread-safe.
class NodeLog final : public weir::internal::HostOwned, public SharedLog {
 public:
  // Errors: kLocked if another process holds the directory.
  static Result<std::unique_ptr<NodeLog>> start(const std::string& path,
                                                const SharedLogOptions& options);
  // Without close(), the other nodes see a crash.
  ~NodeLog() override;

  Admin& admin() override { return admin_; }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override;
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override;
  Result<std::unique_ptr<Group>> make_group(const std::string& group_id) override;
  Result<std::unique_ptr<Group>> make_group_member(const std::string& group_id,
                                                   const GroupOptions& options) override;
  bool is_shared() const override { return true; }

  EmbeddedLog* embedded() override { return nullptr; }
  const std::string& state_directory() const override { return state_directory_; }
  std::vector<std::string> addresses() const override { return addresses_; }
  Status close() override;
  std::string http_address() const override { return http_address_; }
  void collect_metrics(std::vector<MetricSample>& samples) override;
  const NodeAccess* node_access() const override { return &access_; }
  Status wait_until_ready(const std::function<bool()>& is_cancelled) override;
  Status failure() const override;

  // Calls `use` while the node cannot stop. Errors: kClosed, and those of `use`.
  Status with_server(const std::function<Status(const Server&)>& use);

 private:
  NodeLog(const std::string& path, const SharedLogOptions& options);
  void abandon() override { close().ignore("the next start recovers the directory"); }
  Result<Backend*> client();
  // Empty when clients can start. Errors: kClosed, failure().
  Result<std::string> awaited();
  void on_failure(const Error& cause);

  const std::int32_t node_id_;
  const Duration ready_timeout_;
  const std::string state_directory_;
  // These three are set by start().
  NodeAccess access_;
  std::vector<std::string> addresses_;
  std::string http_address_;
  DeferredAdmin admin_{[this] { return client(); }};
  std::atomic<bool> was_ready_ = false;

  mutable Mutex failure_mutex_;  // taken last
  Status failure_ WEIR_GUARDED_BY(failure_mutex_);
  Mutex scrape_mutex_;  // keeps the node running during a scrape; taken before node_mutex_
  Mutex node_mutex_;    // held while the node starts or stops
  std::unique_ptr<RunningNode> node_ WEIR_GUARDED_BY(node_mutex_);  // null once it has stopped
  Mutex client_mutex_;
  std::unique_ptr<KafkaBackend> client_ WEIR_GUARDED_BY(client_mutex_);
  // Stops a node that has failed, which its own threads cannot do.
  std::unique_ptr<Executor> stopper_ = make_asio_executor(1);
};

}  // namespace weir::log
