#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/result.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

// A small HTTP/1.1 endpoint for metrics, health and REST APIs.

namespace weir {

struct HttpRequest {
  std::string path;                          // decoded, without the query
  std::map<std::string, std::string> query;  // decoded; the last one of a name
  std::string method = "GET";                // also for HEAD
  // By name in lower case. The values of a repeated header are joined with ", ".
  std::map<std::string, std::string> headers = {};
  std::map<std::string, std::string> parameters = {};  // of the route's pattern, decoded
  std::string body = {};
  std::string client_host = {};                  // a numeric address
  std::vector<std::string> tls_principals = {};  // as HttpTlsSession::peer_principals()
};

struct HttpAnswer {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body;
  std::map<std::string, std::string> headers = {};  // further ones, without line breaks
};

// Answers GET and HEAD of a path. Called on the endpoint's thread, one at a time: while it runs
// nobody else is answered.
using HttpPage = std::function<HttpAnswer(const HttpRequest&)>;
using HttpPages = std::map<std::string, HttpPage>;  // by path, "/metrics"

// Answers one method on the paths that match a pattern. The handler may block: it runs on one of
// HttpEndpointOptions::handler_threads, at the same time as others.
struct HttpRoute {
  std::string method;   // "GET" also answers HEAD
  std::string pattern;  // "/subjects/{subject}/versions"; a parameter is one segment, not empty
  HttpPage handler;
};

// The server's side of TLS on a non-blocking socket. The first read() performs the handshake.
// Threading: confined to the endpoint's thread, on which SIGPIPE is blocked.
// Errors: kClosed if the peer is gone. Any error ends the connection.
class HttpTlsSession {
 public:
  struct Progress {
    std::size_t bytes = 0;      // 0: repeat the call when the socket is ready
    bool awaits_write = false;  // which readiness
  };
  virtual ~HttpTlsSession() = default;
  virtual Result<Progress> read(std::span<char> out) = 0;
  virtual Result<Progress> write(std::string_view bytes) = 0;
  // Who the client's certificate names, followed by other spellings. Empty without a certificate.
  virtual Result<std::vector<std::string>> peer_principals() const = 0;
};

struct HttpEndpointOptions {
  std::string host = "127.0.0.1";  // an address; 0.0.0.0 and :: for all
  std::uint16_t port = 0;          // 0: any that is free
  std::size_t connections_max = 64;
  std::uint32_t request_bytes_max = 16U << 10U;  // request line and headers
  // For a request to arrive, for its answer to be taken, and for the next one to begin.
  Duration timeout = std::chrono::seconds(10);
  std::size_t body_bytes_max = 0;  // of a request to a route; a larger one is answered with 413
  int handler_threads = 16;        // for routes; while all are busy, further requests wait
  // Browsers cannot use methods other than GET and HEAD, except on this endpoint's own pages if this
  // is set. Set it only together with authentication or a loopback address.
  bool allows_same_origin_writes = false;
  // If set, all connections use TLS. The session does not own the socket.
  std::function<Result<std::unique_ptr<HttpTlsSession>>(int socket)> start_tls = {};
  // Gives the endpoint's own errors, such as 404 and 413, another form than plain text.
  std::function<HttpAnswer(int status, const std::string& message)> format_error = {};

  // Reads "PORT", "HOST:PORT" or "[IPV6]:PORT". Errors: kInvalidArgument.
  static Result<HttpEndpointOptions> parse(std::string_view listen);
};

// Serves pages until it is destroyed, on one thread of its own.
//
// Bounds:    connections_max; a new one above it takes the place of the one that has kept the
//            endpoint waiting longest. 64 MiB of answers that nobody takes; then the oldest of them
//            go. A connection whose handler is running keeps its place.
// Security:  authentication is up to the handlers. On a loopback address only requests for a
//            loopback name are answered, so that no web page reads it through a name of its own.
// Threading: thread-safe.
class HttpEndpoint {
 public:
  // Errors: kInvalidArgument (no address); kIo (names address and cause, as "in use").
  static Result<std::unique_ptr<HttpEndpoint>> open(const HttpEndpointOptions& options,
                                                    HttpPages pages);
  // The first route that matches a request answers it.
  static Result<std::unique_ptr<HttpEndpoint>> open(const HttpEndpointOptions& options,
                                                    HttpPages pages, std::vector<HttpRoute> routes);
  // Waits for the page and the handlers that are running.
  virtual ~HttpEndpoint() = default;
  // "127.0.0.1:8080", "[::1]:8080".
  virtual std::string address() const = 0;
};

// GET of `target` ("/sessions?session=a%20b") from an endpoint as address() names it; one
// connection, at most `bytes_max`. Errors: kTimedOut; kIo (names the address).
Result<HttpAnswer> http_get(const std::string& address, const std::string& target, Duration timeout,
                            std::size_t bytes_max = 64U << 20U);
// Percent-encodes all but unreserved characters (RFC 3986 2.3).
std::string url_encoded(std::string_view text);

}  // namespace weir
