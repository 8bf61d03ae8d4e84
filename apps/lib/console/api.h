#pragma once

#include "apps/lib/console/authenticator.h"
#include "apps/lib/console/route.h"
#include "apps/lib/console/view_source.h"

#include <string>
#include <vector>

namespace weir::console {

// The JSON API. Every route passes the same guards here: origin, authentication, content type,
// parameters and the permission to write.
// Threading: thread-safe. Ownership: borrows its parts, and outlives the endpoint.
class Api {
 public:
  struct Parts {
    Authenticator& authenticator;
    ViewSource& views;
    Context& context;
  };
  struct Options {
    std::string program;
    bool allow_writes = false;
  };

  Api(Parts parts, Options options, std::vector<Route> routes);

  std::vector<HttpRoute> http_routes();

 private:
  using Sender = Authenticator::Sender;
  using Handler = std::function<HttpAnswer(const HttpRequest&, const Sender&)>;

  HttpAnswer authenticated(const HttpRequest& http, const Handler& handler);
  HttpAnswer unauthenticated(std::string_view message) const;
  HttpAnswer sign_in(const HttpRequest& http);
  Result<Json> info(const Sender& sender) const;
  Result<Json> call(const Route& route, const HttpRequest& http, const Caller& caller);
  Result<Json> write(const Route& route, const HttpRequest& http, const Json& body,
                     const Caller& caller);

  const Parts parts_;
  const Options options_;
  const std::vector<Route> routes_;
  const Timestamp started_ = system_clock().now();
};

}  // namespace weir::console
