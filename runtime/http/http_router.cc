#include "runtime/http/http_router.h"

#include "runtime/http/http_text.h"

#include <weir/runtime/internal/http_token.h>
#include <weir/runtime/internal/text.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <exception>
#include <set>

namespace weir::internal {
namespace {

bool is_probe_path(std::string_view path) {
  return path == "/live" || path == "/ready" || path == "/health" || path == "/metrics";
}

}  // namespace

void RequestHead::add_header(std::string_view name, std::string_view value) {
  if (const auto [entry, is_new] = headers.emplace(lower_case(name), value); !is_new) {
    entry->second.append(", ").append(value);
  }
}

HttpAnswer HttpRouter::error(int status, const std::string& message) const {
  return options_.format_error ? options_.format_error(status, message)
                               : HttpAnswer{.status = status, .body = message + "\n"};
}

HttpAnswer HttpRouter::body_too_large() const {
  return error(413,
               fmt::format("a request's body is limited to {} bytes", options_.body_bytes_max));
}

HttpAnswer HttpRouter::not_found() const {
  std::set<std::string_view> paths;
  for (const auto& [path, page] : pages_) {
    paths.insert(path);
  }
  for (const HttpRoute& one : routes_) {
    paths.insert(one.pattern);
  }
  return error(404, fmt::format("there is no such page; there are: {}", fmt::join(paths, " ")));
}

bool HttpRouter::publishes_state() const {
  return !options_.serves_only_probes && options_.token.empty() &&
         std::ranges::any_of(pages_, [](const auto& page) {
           return page.first.starts_with("/stores") || page.first == "/sessions";
         });
}

bool HttpRouter::is_listed_host(std::string_view host) const {
  return options_.allowed_hosts &&
         std::ranges::any_of(*options_.allowed_hosts,
                             [host](const std::string& name) { return has_host_name(host, name); });
}

// DNS rebinding needs a name, so a numeric address is always safe.
bool HttpRouter::is_allowed_host(std::string_view host) const {
  if (options_.allowed_hosts) {
    return is_loopback_host(host) || is_numeric_host(host) || is_listed_host(host);
  }
  return !is_loopback_ || is_loopback_host(host);
}

// Where hosts are listed, a proxy may have terminated TLS.
bool HttpRouter::is_own_origin(const std::string& origin, const std::string& host) const {
  if (origin == "https://" + host) {
    return options_.start_tls || options_.allowed_hosts;
  }
  return !options_.start_tls && origin == "http://" + host;
}

std::optional<HttpAnswer> HttpRouter::check_sender(const RequestHead& head, bool is_read) const {
  const auto none = head.headers.end();
  const auto host = head.headers.find("host");
  if (host == none && head.needs_host) {
    return error(400, "a request needs a Host header");
  }
  if (host != none && !is_allowed_host(host->second)) {
    return error(403,
                 options_.allowed_hosts
                     ? "this host name is not allowed; ask for localhost or a numeric address, "
                       "or add the name to the allowed hosts"
                     : "this endpoint listens on a loopback address: ask for localhost or "
                       "127.0.0.1");
  }
  // A browser adds these headers, and a page cannot remove them.
  const auto origin = head.headers.find("origin");
  if (is_read || (origin == none && !head.headers.contains("sec-fetch-site"))) {
    return std::nullopt;
  }
  if (options_.allows_same_origin_writes && origin != none && host != none &&
      is_own_origin(origin->second, host->second)) {
    return std::nullopt;
  }
  if (options_.allows_same_origin_writes && options_.allowed_hosts) {
    return error(403,
                 "the Origin header does not match the Host header; if there is a proxy, make it "
                 "pass the Host header on, and add that name to the allowed hosts");
  }
  return error(403, "a web page may not send this request; use a client outside the browser");
}

std::variant<HttpAnswer, Dispatch> HttpRouter::route(const RequestHead& head) const {
  const bool is_read = head.method == "GET" || head.method == "HEAD";
  if (!is_read && routes_.empty()) {
    return error(405, "only GET and HEAD are supported");
  }
  if (is_read && head.has_body) {
    return error(413, "a request must have no body");
  }
  if (std::optional<HttpAnswer> refusal = check_sender(head, is_read)) {
    return *std::move(refusal);
  }
  std::optional<HttpRequest> request = parse_target(head.target);
  if (!request.has_value()) {
    return error(400, "the request names no path that can be read");
  }
  if (head.content_length > options_.body_bytes_max) {
    return body_too_large();
  }
  request->method = is_read ? "GET" : head.method;
  request->headers = head.headers;
  const bool is_admitted =
      options_.token.empty() || is_same_token(bearer_token(*request).value_or(""), options_.token);
  if (options_.serves_only_probes || !is_admitted) {
    return find_probe(*std::move(request));
  }
  return find_handler(head, *std::move(request));
}

// No response lists the other paths, because they name the stores.
std::variant<HttpAnswer, Dispatch> HttpRouter::find_probe(HttpRequest request) const {
  if (request.method == "GET" && is_probe_path(request.path)) {
    if (const auto page = pages_.find(request.path); page != pages_.end()) {
      return Dispatch{.handler = &page->second, .request = std::move(request), .hides_cause = true};
    }
    for (const HttpRoute& one : routes_) {
      if (one.method == "GET" && one.pattern == request.path) {
        return Dispatch{.handler = &one.handler,
                        .may_block = true,
                        .request = std::move(request),
                        .hides_cause = true};
      }
    }
    return error(404, "there is no such page");
  }
  if (options_.serves_only_probes) {
    return error(403, "this endpoint serves only /live, /ready, /health and /metrics");
  }
  HttpAnswer refusal = error(401, "this page needs the header Authorization: Bearer TOKEN");
  refusal.headers["WWW-Authenticate"] = "Bearer";
  return refusal;
}

std::variant<HttpAnswer, Dispatch> HttpRouter::find_handler(const RequestHead& head,
                                                            HttpRequest request) const {
  std::set<std::string_view> allowed;
  if (const auto page = pages_.find(request.path); page != pages_.end()) {
    if (request.method == "GET") {
      return Dispatch{.handler = &page->second, .request = std::move(request)};
    }
    allowed.insert("GET");
  }
  for (const HttpRoute& one : routes_) {
    auto parameters = match_pattern(one.pattern, head.target);
    if (parameters.has_value() && one.method == request.method) {
      request.parameters = *std::move(parameters);
      return Dispatch{.handler = &one.handler, .may_block = true, .request = std::move(request)};
    }
    if (parameters.has_value()) {
      allowed.insert(one.method);
    }
  }
  if (allowed.empty()) {
    return not_found();
  }
  if (allowed.contains("GET")) {
    allowed.insert("HEAD");
  }
  const std::string methods = fmt::format("{}", fmt::join(allowed, ", "));
  HttpAnswer refusal = error(405, "this path supports only " + methods);
  refusal.headers["Allow"] = methods;
  return refusal;
}

HttpAnswer HttpRouter::run(const Dispatch& call) const {
  try {
    HttpAnswer answer = (*call.handler)(call.request);
    if (call.hides_cause && answer.status != 200) {
      return error(answer.status, "not ok; the cause is not published here");
    }
    return answer;
  } catch (const std::exception& thrown) {
    WEIR_ERROR("a page threw path={} what=\"{}\"", json_string(call.request.path), thrown.what());
  } catch (...) {
    WEIR_ERROR("a page threw path={} what=\"not a std::exception\"",
               json_string(call.request.path));
  }
  return error(500, "the page could not be generated");
}

}  // namespace weir::internal
