#pragma once

#include "state/registry/client_config.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>

#include <memory>
#include <string>
#include <vector>

namespace weir::registry_client {

struct Request {
  std::string target;     // percent-encoded, with the query
  std::string body = {};  // empty: GET; otherwise POST
};

struct Response {
  int status = 0;
  std::string body;
};

// Sends single requests with libcurl. It follows no redirect, and ignores the proxy variables of the
// environment.
// Threading: thread-safe.
// Bounds: keeps the connections of up to kIdleHandlesMax concurrent callers.
class HttpClient {
 public:
  // `config` outlives the client.
  explicit HttpClient(const ClientConfig& config);

  // Errors: kUnavailable.
  Result<Response> send(const Address& address, const Request& request, Duration timeout);

 private:
  static constexpr std::size_t kIdleHandlesMax = 4;
  using Handle = std::unique_ptr<void, void (*)(void*)>;

  Handle take_handle();
  void keep_handle(Handle handle);

  const ClientConfig& config_;
  Mutex mutex_;
  std::vector<Handle> idle_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::registry_client
