#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/result.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

/// @file
/// A small HTTP/1.1 server for metrics, health checks and REST APIs.

namespace weir {

/// A request, as a page or route receives it.
struct HttpRequest {
  std::string path;  ///< The decoded path, without the query.
  /// The decoded query parameters. If a name is repeated, its last value counts.
  std::map<std::string, std::string> query;
  std::string method = "GET";  ///< The method. It is `GET` for a HEAD request too.
  /// The headers by their names in lower case. The values of a repeated header are joined with a
  /// comma and a space.
  std::map<std::string, std::string> headers = {};
  /// The decoded parameters of the route's pattern.
  std::map<std::string, std::string> parameters = {};
  std::string body = {};                         ///< The whole body.
  std::string client_host = {};                  ///< The client's numeric address.
  std::vector<std::string> tls_principals = {};  ///< As `HttpTlsSession::peer_principals()`.
};

/// A response.
struct HttpAnswer {
  int status = 200;                                        ///< The status code.
  std::string content_type = "text/plain; charset=utf-8";  ///< The `Content-Type` header.
  std::string body;                                        ///< The body.
  /// Further headers. One that contains a line break is left out.
  std::map<std::string, std::string> headers = {};
};

/// Answers GET and HEAD requests for one path. It runs on the endpoint's thread, so no other request
/// is answered in the meantime.
using HttpPage = std::function<HttpAnswer(const HttpRequest&)>;
/// Pages by their paths, such as `/metrics`.
using HttpPages = std::map<std::string, HttpPage>;

/// Answers one method on the paths that match a pattern.
struct HttpRoute {
  std::string method;  ///< The method. `GET` also answers HEAD.
  /// A path such as `/subjects/{subject}/versions`. A parameter matches one non-empty segment.
  std::string pattern;
  /// Runs on one of `HttpEndpointOptions::handler_threads`, at the same time as other handlers. It
  /// may block.
  HttpPage handler;
};

/// The server's side of TLS on a non-blocking socket. The first `read()` performs the handshake.
///
/// Errors: `kClosed` if the peer is gone. Any error ends the connection.
///
/// Threading: confined to the endpoint's thread, on which SIGPIPE is blocked.
class HttpTlsSession {
 public:
  /// The result of a read or write.
  struct Progress {
    /// The bytes transferred. If there are none, repeat the call when the socket is ready.
    std::size_t bytes = 0;
    bool awaits_write = false;  ///< Whether the socket must become writable instead of readable.
  };
  virtual ~HttpTlsSession() = default;
  /// Decrypts received bytes into `out`.
  virtual Result<Progress> read(std::span<char> out) = 0;
  /// Encrypts and sends some of `bytes`.
  virtual Result<Progress> write(std::string_view bytes) = 0;
  /// Returns the principal of the client's certificate, followed by its other spellings. The result
  /// is empty if the client has no certificate.
  virtual Result<std::vector<std::string>> peer_principals() const = 0;
};

/// The address, limits and security settings of an `HttpEndpoint`.
struct HttpEndpointOptions {
  std::string host = "127.0.0.1";    ///< A numeric address. `0.0.0.0` and `::` mean all addresses.
  std::uint16_t port = 0;            ///< The port. 0 selects a free one.
  std::size_t connections_max = 64;  ///< The maximum number of open connections.
  std::uint32_t request_bytes_max = 16U << 10U;  ///< The limit of the request line and headers.
  /// The time allowed for receiving a request, for sending its response, and between requests.
  Duration timeout = std::chrono::seconds(10);
  /// The limit of the body of a request to a route. A larger one is answered with status 413.
  std::size_t body_bytes_max = 0;
  int handler_threads = 16;  ///< The threads for routes. While all are busy, further requests wait.
  /// Lets the endpoint's own web pages use methods other than GET and HEAD, which browsers otherwise
  /// cannot. Set it only together with authentication or a loopback address.
  bool allows_same_origin_writes = false;
  /// If it is set, all connections use TLS. The session does not own the socket.
  std::function<Result<std::unique_ptr<HttpTlsSession>>(int socket)> start_tls = {};
  /// Formats the endpoint's own errors, such as 404 and 413. The default is plain text.
  std::function<HttpAnswer(int status, const std::string& message)> format_error = {};
  /// If it is set, the `Host` header must be `localhost`, a numeric address or one of these names,
  /// whichever address the endpoint listens on. Its own pages may then also be behind a TLS proxy.
  std::optional<std::vector<std::string>> allowed_hosts = {};
  /// Headers for every response, including the endpoint's own errors.
  std::map<std::string, std::string> answer_headers = {};
  /// Serves only the probes: `/live`, `/ready`, `/health` and `/metrics`. Other paths are answered
  /// with status 403. A probe that fails does not tell why, because the cause can quote a record.
  bool serves_only_probes = false;
  /// If it is set, a request without `Authorization: Bearer TOKEN` gets only the probes, as above,
  /// and status 401 for other paths.
  std::string token = {};

  /// Reads `PORT`, `HOST:PORT` or `[IPV6]:PORT`.
  ///
  /// Errors: `kInvalidArgument`.
  static Result<HttpEndpointOptions> parse(std::string_view listen);
};

/// Serves pages and routes on a thread of its own until it is destroyed.
///
/// At `connections_max`, a new connection replaces the one that has kept the endpoint waiting
/// longest, but never one whose handler is running. If clients leave more than 64 MiB of responses
/// unread, the oldest of their connections are closed.
///
/// Authentication other than by `HttpEndpointOptions::token` is up to the handlers. On a loopback
/// address, only requests for a loopback name or for `allowed_hosts` are answered, so that no web page
/// can reach the endpoint by DNS rebinding.
///
/// Threading: thread-safe.
class HttpEndpoint {
 public:
  ///@{
  /// Starts listening. The first route that matches a request answers it.
  ///
  /// Errors: `kInvalidArgument` if the host is not a numeric address; `kIo`, which names the address
  /// and the cause.
  static Result<std::unique_ptr<HttpEndpoint>> open(const HttpEndpointOptions& options,
                                                    HttpPages pages);
  static Result<std::unique_ptr<HttpEndpoint>> open(const HttpEndpointOptions& options,
                                                    HttpPages pages, std::vector<HttpRoute> routes);
  ///@}
  /// Waits for the page and the handlers that are running.
  virtual ~HttpEndpoint() = default;
  /// Returns the address with the port that was bound, such as `127.0.0.1:8080` or `[::1]:8080`.
  virtual std::string address() const = 0;
};

/// Sends a GET request for `target`, such as `/sessions?session=a%20b`, on a new connection.
/// `address` has the form of `HttpEndpoint::address()`, and the body may have at most `bytes_max`.
///
/// Errors: `kTimedOut`; `kIo`, which names the address.
Result<HttpAnswer> http_get(const std::string& address, const std::string& target, Duration timeout,
                            std::size_t bytes_max = 64U << 20U);
/// Does the same, and sends `token` as a bearer token unless it is empty.
///
/// Errors: also `kInvalidArgument` if the token has a line break.
Result<HttpAnswer> http_get(const std::string& address, const std::string& target, Duration timeout,
                            std::size_t bytes_max, const std::string& token);
/// Percent-encodes all characters except the unreserved ones (RFC 3986, section 2.3).
std::string url_encoded(std::string_view text);

}  // namespace weir
