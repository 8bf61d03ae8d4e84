#pragma once

#include "log/server/shared/client_log.h"
#include "log/server/shared/successor.h"

#include <weir/log/kafka_backend.h>
#include <weir/log/shared_log.h>

namespace weir::log {

// The SharedLog of a process that reaches the directory through its holder's socket. After a
// takeover that holder is this process, so the clients never change their backend.
// Threading: thread-safe.
class AttachedLog final : public ClientLog {
 public:
  // Errors: kUnavailable, kNotFound.
  static Result<std::unique_ptr<AttachedLog>> attach(const std::string& path,
                                                     const SharedLogOptions& options);

  const std::string& state_directory() const override { return state_directory_; }
  Status close() override {
    WEIR_TRY(check_attended());
    return successor_->close();
  }
  void collect_metrics(std::vector<MetricSample>& samples) override {
    successor_->collect_metrics(samples);
  }

 private:
  AttachedLog() = default;
  Backend& client() override { return *client_; }

  std::string state_directory_;
  std::unique_ptr<Successor> successor_;  // outlives the client, which it may be serving
  std::unique_ptr<KafkaBackend> client_;
};

}  // namespace weir::log
