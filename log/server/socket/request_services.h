#pragma once

#include "log/server/broker/broker.h"
#include "log/server/security/sasl_session.h"
#include "log/server/socket/client_throttle.h"
#include "log/server/socket/server_config.h"

#include <atomic>
#include <cstdint>
#include <memory>

namespace weir::log {

// Each kind of large request has its own room, because Produce can hold it while a follower stalls.
enum class RequestKind : std::uint8_t { kProduce, kOther };

// What connections hand their requests to, with the threads that may block. The broker and its
// threads start on first use, because most processes that hold a directory never get a client.
// Threading: confined to the tasks of the NetworkThreads while they run.
class RequestServices {
 public:
  // Both arguments outlive the object.
  RequestServices(LogDirectory& directory, const ServerConfig& config);

  Broker& broker();
  // Bytes of the large requests that are being read, and of those among them that are Produce
  // requests and have been neither answered nor dropped. Thread-safe.
  std::atomic<std::size_t>& reserved_bytes(RequestKind kind) {
    return kind == RequestKind::kProduce ? produce_bytes_ : other_bytes_;
  }
  // Bytes of all other requests that the broker has neither answered nor dropped. Thread-safe.
  std::atomic<std::size_t>& submitted_bytes() { return submitted_bytes_; }
  ClientThrottle new_throttle(std::string_view principal);
  const QuotaBuckets& quotas() const { return quotas_; }
  // These two require a SASL listener. Sessions may be used only on the executor.
  std::shared_ptr<SaslSession> new_sasl_session(std::optional<SaslIdentity> previous = {});
  Executor& sasl_executor() { return *sasl_executor_; }

 private:
  Result<std::vector<ScramVerifier>> find_stored(const std::string& user);

  LogDirectory& directory_;
  const ServerConfig& config_;
  // These outlive the broker and its threads.
  std::atomic<std::size_t> produce_bytes_{0};
  std::atomic<std::size_t> other_bytes_{0};
  std::atomic<std::size_t> submitted_bytes_{0};
  QuotaBuckets quotas_;
  bool has_caught_up_ = false;  // confined to the SASL executor
  std::unique_ptr<UserStore> users_;
  std::unique_ptr<Executor> sasl_executor_;
  std::unique_ptr<Executor> storage_;
  std::unique_ptr<Executor> coordination_;
  std::unique_ptr<Broker> broker_;
};

}  // namespace weir::log
