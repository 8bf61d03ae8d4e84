#pragma once

#include "log/attach/successor.h"

#include <weir/log/kafka_backend.h>
#include <weir/log/shared_log.h>

namespace weir::log {

// The SharedLog of a process that reaches the directory through its holder's socket. After a
// takeover that holder is this process, so the clients never change their backend.
// Threading: thread-safe.
class AttachedLog final : public SharedLog {
 public:
  // Errors: kUnavailable, kNotFound.
  static Result<std::unique_ptr<AttachedLog>> attach(const std::string& path,
                                                     const SharedLogOptions& options);

  Admin& admin() override { return client_->admin(); }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override {
    return client_->make_source(options);
  }
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override {
    return client_->make_sink(options);
  }
  Result<std::unique_ptr<Group>> make_group(const std::string& group_id) override {
    return client_->make_group(group_id);
  }
  Result<std::unique_ptr<Group>> make_group_member(const std::string& group_id,
                                                   const GroupOptions& options) override {
    return client_->make_group_member(group_id, options);
  }
  bool is_shared() const override { return true; }

  EmbeddedLog* embedded() override { return nullptr; }
  const std::string& state_directory() const override { return state_directory_; }
  std::vector<std::string> addresses() const override { return {}; }
  Status close() override { return successor_->close(); }

 private:
  AttachedLog() = default;

  std::string state_directory_;
  std::unique_ptr<Successor> successor_;  // outlives the client, which it may be serving
  std::unique_ptr<KafkaBackend> client_;
};

}  // namespace weir::log
