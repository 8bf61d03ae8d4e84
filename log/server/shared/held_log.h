#pragma once

#include <weir/log/shared_log.h>
#include <weir/runtime/internal/host_owned.h>
#include <weir/runtime/thread_annotations.h>

namespace weir::log {

// The SharedLog of the process that holds the directory: an embedded log and its server.
// Threading: thread-safe.
class HeldLog final : public weir::internal::HostOwned, public SharedLog {
 public:
  enum class Role { kFirst, kSuccessor };
  // Errors: kLocked if another process holds the directory.
  static Result<std::unique_ptr<HeldLog>> hold(const std::string& path,
                                               const SharedLogOptions& options, Role role);
  // Closes the directory, so that a program that returns early leaves it clean.
  ~HeldLog() override { close().ignore("the next start recovers the directory"); }
  HeldLog(const HeldLog&) = delete;
  HeldLog& operator=(const HeldLog&) = delete;

  Admin& admin() override { return log_->admin(); }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override {
    return log_->make_source(options);
  }
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override {
    return log_->make_sink(options);
  }
  Result<std::unique_ptr<Group>> make_group(const std::string& group_id) override {
    return log_->make_group(group_id);
  }
  Result<std::unique_ptr<Group>> make_group_member(const std::string& group_id,
                                                   const GroupOptions& options) override {
    return log_->make_group_member(group_id, options);
  }

  EmbeddedLog* embedded() override { return log_.get(); }
  const std::string& state_directory() const override { return log_->state_directory(); }
  std::vector<std::string> addresses() const override { return addresses_; }
  std::string http_address() const override { return http_address_; }
  Status close() override;
  void collect_metrics(std::vector<MetricSample>& samples) override {
    const MutexLock lock(mutex_);
    if (server_ != nullptr) {
      server_->collect_metrics(samples);
    }
  }

  // Calls `use` while the server cannot stop. Errors: kClosed, and those of `use`.
  Status with_server(const std::function<Status(const Server&)>& use);

 private:
  HeldLog(std::unique_ptr<EmbeddedLog> log, std::unique_ptr<Server> server)
      : log_(std::move(log)),
        addresses_(server->addresses()),
        http_address_(server->http_address()),
        server_(std::move(server)) {}
  void abandon() override { close().ignore("the next start recovers the directory"); }

  const std::unique_ptr<EmbeddedLog> log_;
  const std::vector<std::string> addresses_;
  const std::string http_address_;
  Mutex mutex_;
  std::unique_ptr<Server> server_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log
