#pragma once

#include "log/s3/http_origin.h"

#include <weir/runtime/internal/connection_pool.h>
#include <weir/runtime/result.h>

namespace weir::log::s3 {

using HttpRequest = http_client::Request;
using HttpResponse = http_client::Response;

// Sends requests to one origin, and reports failures in the terms of an object store.
//
// Threading: thread-safe.
// Bounds:    A request ends after `origin.timeout` without progress, which is at most 2 s for a
//            cleanup, or after `origin.time_max`. A response body in memory has at most 1 GiB.
class HttpPool {
 public:
  explicit HttpPool(HttpOrigin origin);

  // Errors: kUnavailable (nothing was sent), kTimedOut (the outcome is unknown), kInvalidConfig
  // (TLS), kUnsupported (the response is too long), kClosed.
  Result<HttpResponse> send(const HttpRequest& request);
  // Returns early after cancel().
  void pause(Duration time) { connections_.pause(time); }
  void cancel() { connections_.cancel(); }

 private:
  const HttpOrigin origin_;
  http_client::ConnectionPool connections_;
};

}  // namespace weir::log::s3
