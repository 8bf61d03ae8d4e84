#pragma once

#include "state/registry/client_config.h"

#include <weir/runtime/internal/connection_pool.h>

#include <string>

namespace weir::registry_client {

struct Request {
  std::string target;     // percent-encoded, with the query
  std::string body = {};  // empty: GET; otherwise POST
};

using Response = http_client::Response;

// Sends single requests with the registry's headers, and reports failures in the terms of its
// settings.
// Threading: thread-safe.
class HttpClient {
 public:
  // `config` outlives the client.
  explicit HttpClient(const ClientConfig& config);

  // Errors: kUnavailable.
  Result<Response> send(const Address& address, const Request& request, Duration timeout);

 private:
  const ClientConfig& config_;
  http_client::ConnectionPool connections_;
};

}  // namespace weir::registry_client
