#pragma once

#include <weir/runtime/http_endpoint.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace weir::internal {

// A request before its body.
struct RequestHead {
  std::string method;
  std::string target;
  bool needs_host = true;
  bool has_body = false;
  std::uint64_t content_length = 0;  // 0 if the body is chunked
  std::map<std::string, std::string> headers = {};

  void add_header(std::string_view name, std::string_view value);
};

struct Dispatch {
  const HttpPage* handler = nullptr;  // the router's
  bool may_block = false;
  HttpRequest request = {};
  bool hides_cause = false;  // of a failure
};

// Decides which page or route answers a request, or why none does. No I/O.
// Threading: the const functions are thread-safe.
class HttpRouter {
 public:
  HttpRouter(HttpEndpointOptions options, HttpPages pages, std::vector<HttpRoute> routes)
      : options_(std::move(options)), pages_(std::move(pages)), routes_(std::move(routes)) {}

  void require_loopback_host() { is_loopback_ = true; }
  bool has_routes() const { return !routes_.empty(); }
  // Whether every client gets the status pages that show keys and values.
  bool publishes_state() const;

  std::variant<HttpAnswer, Dispatch> route(const RequestHead& head) const;
  // An exception becomes the answer 500.
  HttpAnswer run(const Dispatch& call) const;

  HttpAnswer error(int status, const std::string& message) const;
  HttpAnswer body_too_large() const;

 private:
  bool is_listed_host(std::string_view host) const;
  bool is_allowed_host(std::string_view host) const;
  bool is_own_origin(const std::string& origin, const std::string& host) const;
  std::optional<HttpAnswer> check_sender(const RequestHead& head, bool is_read) const;
  std::variant<HttpAnswer, Dispatch> find_handler(const RequestHead& head,
                                                  HttpRequest request) const;
  std::variant<HttpAnswer, Dispatch> find_probe(HttpRequest request) const;
  HttpAnswer not_found() const;

  HttpEndpointOptions options_;
  HttpPages pages_;
  std::vector<HttpRoute> routes_;
  bool is_loopback_ = false;
};

}  // namespace weir::internal
