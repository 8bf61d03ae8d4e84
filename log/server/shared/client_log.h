#pragma once

#include <weir/log/shared_log.h>
#include <weir/runtime/internal/host_owned.h>

namespace weir::log {

// A SharedLog that reaches its records through a Kafka client.
// Threading: thread-safe.
class ClientLog : public weir::internal::HostOwned, public SharedLog {
 public:
  Admin& admin() override { return client().admin(); }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override {
    return client().make_source(options);
  }
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override {
    return client().make_sink(options);
  }
  Result<std::unique_ptr<Group>> make_group(const std::string& group_id) override {
    return client().make_group(group_id);
  }
  Result<std::unique_ptr<Group>> make_group_member(const std::string& group_id,
                                                   const GroupOptions& options) override {
    return client().make_group_member(group_id, options);
  }
  bool is_shared() const override { return true; }

  EmbeddedLog* embedded() override { return nullptr; }
  std::vector<std::string> addresses() const override { return {}; }

 private:
  virtual Backend& client() = 0;
  void abandon() override { close().ignore("the next start recovers the directory"); }
};

}  // namespace weir::log
