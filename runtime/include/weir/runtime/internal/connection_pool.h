#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

// HTTP requests through libcurl, in the library weir::http_client. Not part of the public API.

namespace weir::http_client {

struct PoolOptions {
  std::string proxy = {};       // empty: none, whatever the environment says
  std::int64_t proxy_port = 0;  // 0: the one in `proxy`
  std::string no_proxy = {};
  std::string ca_file = {};  // empty: the system's certificates
  bool verifies_host_name = true;
  std::string certificate_file = {};  // of the client; empty: none
  std::string key_file = {};
  std::string key_password = {};
  std::chrono::milliseconds connect_timeout = {};  // zero: libcurl's default
  // A longer body of a successful response is a failure. That of an error is cut, at 1 MiB at most.
  std::size_t body_bytes_max = std::size_t{1} << 30U;
};

struct Request {
  std::string method;
  std::string target;  // the encoded path and query
  std::map<std::string, std::string> headers = {};
  std::string user_info = {};  // "user:password" for Basic authentication
  std::string_view body = {};
  // If not empty, these receive the body of a successful response.
  std::span<const std::span<char>> buffers = {};
  // A PUT or POST may be sent again if a reused connection closes without a response.
  bool is_idempotent = false;
  // The request cleans up after a failure, so cancel() does not stop it.
  bool is_cleanup = false;
};

struct Timeouts {
  Duration total;
  Duration without_progress = Duration::max();
};

enum class Failure : std::uint8_t {
  kNone,
  kNoResources,        // nothing was sent
  kMalformedUrl,       // nothing was sent
  kUnreachable,        // nothing was sent
  kTlsHandshake,       // nothing was sent
  kUntrustedServer,    // nothing was sent
  kClientCertificate,  // nothing was sent
  kTooLong,            // for `body_bytes_max` or the buffers
  kCancelled,
  kStalled,      // Timeouts::without_progress has passed
  kNotRepeated,  // see Request::is_idempotent
  kOther,        // the outcome is unknown
};

// Each caller words its own errors, because the next step depends on its settings.
struct Response {
  Failure failure = Failure::kNone;
  std::string cause = {};  // of a failure
  int status = 0;
  std::map<std::string, std::string> headers = {};  // the first value of each lower-case name
  std::string body = {};
  std::size_t buffered_bytes = 0;  // in Request::buffers

  // Empty if it is absent.
  std::string header(const std::string& name) const;
};

// Sends HTTP/1.1 requests over connections that it keeps open. Follows no redirects.
//
// Threading: thread-safe.
// Bounds:    keeps the connections of 32 concurrent callers, and closes those of further ones.
class ConnectionPool {
 public:
  explicit ConnectionPool(PoolOptions options);
  ~ConnectionPool();

  // Sends the request to `base_url` followed by its target.
  Response send(const std::string& base_url, const Request& request, Timeouts timeouts);
  // Returns early after cancel().
  void pause(Duration time);
  void cancel();

 private:
  class Connection;

  const PoolOptions options_;
  std::atomic<bool> cancelled_{false};
  Mutex mutex_;
  CondVar woken_;
  std::vector<std::unique_ptr<Connection>> idle_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::http_client
