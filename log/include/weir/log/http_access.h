#pragma once

#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/result.h>

#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace weir::log {

class Server;
class SharedLog;

enum class TopicOperation { kRead, kWrite, kDelete, kAlterConfigs };

// Applies a server's TLS settings, users and ACLs to an HTTP service in the same process. If any
// listener uses TLS, so does the service, and if any uses SASL, the service requires HTTP Basic
// authentication, or a client certificate where a listener accepts that instead. Link weir::server.
// Threading: thread-safe.
class HttpAccess {
 public:
  enum class Verdict { kAllowed, kUnauthenticated, kDenied };

  // The argument outlives the result. Errors: kInvalidConfig (a file cannot be loaded);
  // kInvalidArgument (the SharedLog is not a node of a cluster).
  static Result<std::unique_ptr<HttpAccess>> of(const Server& server);
  static Result<std::unique_ptr<HttpAccess>> of(SharedLog& node);
  virtual ~HttpAccess() = default;

  // Options for an endpoint on "[HOST:]PORT", which must not outlive this object.
  // Errors: kInvalidArgument; kInvalidConfig for an address other than loopback whose clients would
  // not authenticate, unless `allow_unauthenticated`.
  virtual Result<HttpEndpointOptions> endpoint_options(std::string_view listen,
                                                       bool allow_unauthenticated) const = 0;
  // Whether the sender may perform all `operations`. Blocks for milliseconds to check a password.
  // Errors: kUnavailable (the node has not joined its cluster, or the users cannot be read).
  virtual Result<Verdict> check(const HttpRequest& request, std::string_view topic,
                                std::span<const TopicOperation> operations) = 0;
};

}  // namespace weir::log
