#include "runtime/http/http_router.h"
#include "runtime/http/http_stream.h"
#include "runtime/http/http_text.h"

#include <weir/runtime/executor.h>
#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/internal/host_owned.h>
#include <weir/runtime/internal/host_process.h>
#include <weir/runtime/logger.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
// Beast 1.81 uses std::aligned_storage, which C++23 deprecates.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http.hpp>
#pragma GCC diagnostic pop
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <exception>
#include <limits>
#include <optional>
#include <sstream>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

// The only file that knows Boost.Beast.

namespace weir {
namespace internal {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = boost::beast::http;
using asio::ip::tcp;
using ErrorCode = boost::system::error_code;

// A connection is closed only when the client has stopped to send, or the answer might be lost
// (RFC 9112 9.6); so long and so much of it is waited for.
constexpr auto kLingerTime = std::chrono::seconds(2);
constexpr std::size_t kLingerBytesMax = 4U << 20U;
// Answers that wait for their clients, all together; a single one may be larger.
constexpr std::size_t kAnswerBytesMax = 64U << 20U;
// Of a request, at once.
constexpr std::size_t kReadBytesMax = 4U << 10U;
constexpr std::size_t kBodyReadBytesMax = 64U << 10U;
// After a failed accept: descriptors may be free again.
constexpr auto kAcceptAgain = std::chrono::milliseconds(100);

std::string address_text(const tcp::endpoint& endpoint) {
  const std::string host = endpoint.address().to_string();
  return fmt::format("{}:{}", endpoint.address().is_v6() ? "[" + host + "]" : host,
                     endpoint.port());
}

// Gives `socket` the descriptor that socket() or accept4() has just returned. Asio's own calls
// omit SOCK_CLOEXEC, so a program that a handler starts would keep the port or the connection.
template <class Socket>
ErrorCode adopt_descriptor(Socket& socket, const tcp& protocol, int descriptor) {
  if (descriptor < 0) {
    return {errno, boost::system::system_category()};
  }
  withhold_from_children(descriptor);
  ErrorCode failed;
  if (socket.assign(protocol, descriptor, failed)) {
    ::close(descriptor);
  }
  return failed;
}

template <class Socket>
ErrorCode open_socket(Socket& socket, const tcp& protocol) {
  return adopt_descriptor(
      socket, protocol, ::socket(protocol.family(), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
}

// IPv4 clients of an IPv6 socket appear as IPv4.
std::string peer_host(const tcp::socket& socket) {
  ErrorCode ignored;
  const asio::ip::address peer = socket.remote_endpoint(ignored).address();
  const bool is_mapped = peer.is_v6() && peer.to_v6().is_v4_mapped();
  return is_mapped ? asio::ip::make_address_v4(asio::ip::v4_mapped, peer.to_v6()).to_string()
                   : peer.to_string();
}

RequestHead head_of(const http::request_parser<http::string_body>& parser) {
  const auto& request = parser.get();
  RequestHead head{.method = std::string(request.method_string()),
                   .target = std::string(request.target()),
                   .needs_host = request.version() >= 11,
                   .has_body = !parser.is_done(),
                   .content_length = parser.content_length().value_or(0)};
  for (const auto& field : request) {
    head.add_header({field.name_string().data(), field.name_string().size()},
                    {field.value().data(), field.value().size()});
  }
  return head;
}

void set_headers(http::response<http::empty_body>& head,
                 const std::map<std::string, std::string>& headers) {
  for (const auto& [name, value] : headers) {
    if ((name + value).find_first_of("\r\n") == std::string::npos) {
      head.set(name, value);
    }
  }
}

class Connection;

// What connections share. Confined to the endpoint's thread.
struct Shared {
  HttpEndpointOptions options;
  HttpRouter router;
  std::unordered_set<Connection*> open = {};
  // Runs a route's handler on another thread, and passes its answer to Connection::respond().
  std::function<void(std::shared_ptr<Connection>, Dispatch)> start_handler = {};

  // Both close those that have been waited for longest. False: all are waiting for handlers.
  bool make_room_for_one();
  void make_room_for_answer(const Connection& mine);
};

// One client: request, answer, request. Owned by its pending operation or handler.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(Shared& shared, std::shared_ptr<HttpStream> stream, std::string client_host)
      : shared_(shared),
        stream_(std::move(stream)),
        client_host_(std::move(client_host)),
        buffer_(shared.options.request_bytes_max) {
    shared_.open.insert(this);
  }
  ~Connection() { shared_.open.erase(this); }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // The maximum while a handler is running.
  MonotonicTime deadline() const { return stream_->deadline(); }
  std::size_t answer_bytes() const { return response_.size(); }
  void close() {
    shared_.open.erase(this);
    stream_->close();
  }

  void read() {
    parser_.emplace();
    parser_->header_limit(shared_.options.request_bytes_max);
    parser_->body_limit(std::numeric_limits<std::uint64_t>::max());  // until the route is known
    parsed_bytes_ = 0;
    stream_->expire_after(shared_.options.timeout);
    parse_head();
  }

  // Answers a request that has been read completely.
  void respond(const HttpAnswer& answer) { write(answer, parser_->get().keep_alive()); }

 private:
  // In place of http::async_read_header(), which counts only what it has not parsed yet, and never
  // sees the deadline while there is always something to read.
  void parse_head() {
    ErrorCode failed;
    const std::size_t parsed = parser_->put(buffer_.data(), failed);
    buffer_.consume(parsed);
    parsed_bytes_ += parsed;
    const std::size_t room = shared_.options.request_bytes_max - parsed_bytes_ - buffer_.size();
    if (failed == http::error::need_more && room > 0) {
      read_some(std::min(room, kReadBytesMax), &Connection::parse_head);
    } else if (failed) {
      refuse(failed == http::error::need_more ? http::error::header_limit : failed);
    } else {
      take_head();
    }
  }

  void parse_body() {
    ErrorCode failed;
    while (!failed && buffer_.size() > 0 && !parser_->is_done()) {
      buffer_.consume(parser_->put(buffer_.data(), failed));
    }
    const std::size_t room = shared_.options.request_bytes_max - buffer_.size();
    if (parser_->is_done()) {
      dispatch();
    } else if ((!failed || failed == http::error::need_more) && room > 0) {
      read_some(std::min(room, kBodyReadBytesMax), &Connection::parse_body);
    } else {
      refuse(failed);
    }
  }

  void read_some(std::size_t bytes_max, void (Connection::*then)()) {
    const asio::mutable_buffer room = buffer_.prepare(bytes_max);
    stream_->read_some({static_cast<char*>(room.data()), room.size()},
                       [self = shared_from_this(), then](std::optional<std::size_t> bytes) {
                         if (bytes.value_or(0) > 0) {
                           self->buffer_.commit(*bytes);
                           (*self.*then)();
                         } else if (bytes.has_value() && self->parser_->got_some()) {
                           self->refuse(http::error::partial_message);
                         }  // else the client is gone or too slow: the last reference goes
                       });
  }

  void refuse(const ErrorCode& failed) {
    const HttpRouter& router = shared_.router;
    if (failed == http::error::header_limit) {
      write(router.error(431, fmt::format("request line and headers are limited to {} bytes",
                                          shared_.options.request_bytes_max)),
            false);
    } else if (failed == http::error::body_limit) {
      write(router.body_too_large(), false);
    } else {
      write(router.error(400, "invalid HTTP request: " + failed.message()), false);
    }
  }

  void take_head() {
    std::variant<HttpAnswer, Dispatch> routed = shared_.router.route(head_of(*parser_));
    if (const HttpAnswer* const refusal = std::get_if<HttpAnswer>(&routed)) {
      write(*refusal, parser_->get().keep_alive() && parser_->is_done() && refusal->status != 405);
      return;
    }
    dispatch_ = std::get<Dispatch>(std::move(routed));
    parser_->body_limit(shared_.options.body_bytes_max);
    if (parser_->is_done() ||
        !beast::iequals(parser_->get()[http::field::expect], "100-continue")) {
      parse_body();
      return;
    }
    stream_->write("HTTP/1.1 100 Continue\r\n\r\n", [self = shared_from_this()](bool is_sent) {
      if (is_sent) {
        self->parse_body();
      }
    });
  }

  void dispatch() {
    Dispatch call = std::exchange(dispatch_, {});
    Result<std::vector<std::string>> principals = stream_->peer_principals();
    if (!principals.ok()) {
      write(shared_.router.error(403, principals.error().message()), false);
      return;
    }
    call.request.tls_principals = std::move(principals).value();
    call.request.client_host = client_host_;
    call.request.body = std::move(parser_->get().body());
    if (call.may_block) {
      stream_->expire_never();
      shared_.start_handler(shared_from_this(), std::move(call));
    } else {
      respond(shared_.router.run(call));
    }
  }

  void write(const HttpAnswer& answer, bool keeps_open) {
    http::response<http::empty_body> head;
    head.result(static_cast<unsigned>(answer.status));
    head.set(http::field::content_type, answer.content_type);
    head.set(http::field::date, http_date(system_clock().now()));
    head.set(http::field::cache_control, "no-store");
    head.set("X-Content-Type-Options", "nosniff");
    if (answer.status == static_cast<int>(http::status::method_not_allowed)) {
      head.set(http::field::allow, "GET, HEAD");
    }
    set_headers(head, shared_.options.answer_headers);
    set_headers(head, answer.headers);
    head.version(parser_->get().version());  // 1.0 is told what 1.1 takes for granted
    head.keep_alive(keeps_open);
    if (head.result() != http::status::not_modified) {  // there it would be that of the cached body
      head.content_length(answer.body.size());
    }
    std::ostringstream text;
    text << head.base();
    response_ = text.str();
    if (parser_->get().method() != http::verb::head) {
      response_ += answer.body;
    }
    stream_->expire_after(shared_.options.timeout);
    shared_.make_room_for_answer(*this);
    stream_->write(response_, [self = shared_from_this(), keeps_open](bool is_sent) {
      std::string().swap(self->response_);
      if (is_sent && keeps_open) {
        self->read();
      } else if (is_sent) {
        self->linger();
      }
    });
  }

  void linger() {
    stream_->end_sending();
    stream_->expire_after(kLingerTime);
    discard(0);
  }
  void discard(std::size_t so_far) {
    stream_->read_some(scrap_,
                       [self = shared_from_this(), so_far](std::optional<std::size_t> bytes) {
                         if (bytes.value_or(0) > 0 && so_far + *bytes < kLingerBytesMax) {
                           self->discard(so_far + *bytes);
                         }
                       });
  }

  Shared& shared_;
  const std::shared_ptr<HttpStream> stream_;
  const std::string client_host_;
  beast::flat_buffer buffer_;
  std::optional<http::request_parser<http::string_body>> parser_;
  std::size_t parsed_bytes_ = 0;  // of the head; with buffer_ at most request_bytes_max
  Dispatch dispatch_;             // while the body is being read
  std::string response_;
  std::array<char, 4096> scrap_{};
};

bool is_longer_waited_for(const Connection* a, const Connection* b) {
  return a->deadline() < b->deadline();
}

bool Shared::make_room_for_one() {
  if (open.size() >= std::max<std::size_t>(1, options.connections_max)) {
    Connection* const oldest = *std::min_element(open.begin(), open.end(), is_longer_waited_for);
    if (oldest->deadline() == MonotonicTime::max()) {
      return false;
    }
    oldest->close();
  }
  return true;
}

void Shared::make_room_for_answer(const Connection& mine) {
  std::vector<Connection*> others;
  std::size_t bytes = mine.answer_bytes();
  for (Connection* const one : open) {
    if (one != &mine && one->answer_bytes() > 0) {
      others.push_back(one);
      bytes += one->answer_bytes();
    }
  }
  std::sort(others.begin(), others.end(), is_longer_waited_for);
  for (auto one = others.begin(); one != others.end() && bytes > kAnswerBytesMax; ++one) {
    bytes -= (*one)->answer_bytes();
    (*one)->close();
  }
}

class BeastEndpoint final : public HostOwned, public HttpEndpoint {
 public:
  BeastEndpoint(const HttpEndpointOptions& options, HttpPages pages, std::vector<HttpRoute> routes)
      : shared_{.options = options,
                .router = HttpRouter(options, std::move(pages), std::move(routes))},
        io_(1),
        acceptor_(io_),
        accept_again_(io_) {
    shared_.start_handler = [this](std::shared_ptr<Connection> connection, Dispatch call) {
      start_handler(std::move(connection), std::move(call));
    };
    if (shared_.router.has_routes()) {
      handlers_ = make_asio_executor(std::max(options.handler_threads, 1));
    }
  }

  ~BeastEndpoint() override {
    is_stopping_ = true;
    io_.stop();
    if (thread_.joinable()) {
      thread_.join();
    }
    handlers_.reset();
  }

  Status listen() {
    ErrorCode failed;
    const asio::ip::address host = asio::ip::make_address(shared_.options.host, failed);
    if (failed) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("\"{}\" is not an IP address; use a numeric one, such as "
                               "127.0.0.1 or ::1",
                               shared_.options.host));
    }
    const tcp::endpoint endpoint(host, shared_.options.port);
    protocol_ = endpoint.protocol();
    failed = open_socket(acceptor_, protocol_);
    if (!failed) {
      acceptor_.set_option(tcp::acceptor::reuse_address(true), failed);
    }
    if (!failed) {
      acceptor_.bind(endpoint, failed);
    }
    if (!failed) {
      acceptor_.listen(asio::socket_base::max_listen_connections, failed);
    }
    if (failed) {
      return Error(Errc::kIo, fmt::format("cannot listen on {}: {}; choose another port (0: any "
                                          "that is free) or an address of this machine",
                                          address_text(endpoint), failed.message()));
    }
    address_ = address_text(acceptor_.local_endpoint());
    if (host.is_loopback()) {
      shared_.router.require_loopback_host();
    } else if (shared_.router.publishes_state()) {
      WEIR_WARN(
          "anyone who reaches this address can read the stores and session keys; set "
          "weir.http.pages=probes, or name a token file in WEIR_HTTP_TOKEN_FILE (in "
          "HttpEndpointOptions: serves_only_probes or token) address={}",
          address_);
    }
    accept();
    thread_ = std::thread([this] { run(); });
    return {};
  }

  std::string address() const override { return address_; }

 private:
  // What nobody foresaw, as that there is no memory, costs the connection that it happened to.
  void run() {
    const UserCodeScope scope;
    sigset_t pipe_signal;  // a TLS library writes without MSG_NOSIGNAL
    sigemptyset(&pipe_signal);
    sigaddset(&pipe_signal, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &pipe_signal, nullptr);
    while (!io_.stopped()) {
      try {
        io_.run();
      } catch (const std::exception& thrown) {
        WEIR_ERROR("a connection was dropped what=\"{}\"", thrown.what());
      }
    }
  }

  void accept() {
    acceptor_.async_wait(tcp::acceptor::wait_read, [this](ErrorCode failed) {
      tcp::socket socket(io_);
      if (!failed) {
        keep_standard_descriptors();
        failed = adopt_descriptor(
            socket, protocol_,
            ::accept4(acceptor_.native_handle(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
      }
      if (failed == asio::error::would_block || failed == asio::error::connection_aborted) {
        accept();
        return;
      }
      if (failed) {
        accept_again_.expires_after(kAcceptAgain);
        accept_again_.async_wait([this](const ErrorCode&) { accept(); });
        return;
      }
      accept();  // first: the rest may throw
      admit(std::move(socket));
    });
  }

  void admit(tcp::socket socket) {
    if (!shared_.make_room_for_one()) {
      return;
    }
    std::unique_ptr<HttpTlsSession> tls;
    if (shared_.options.start_tls) {
      auto started = shared_.options.start_tls(socket.native_handle());
      if (!started.ok()) {
        WEIR_ERROR("a connection was dropped what=\"{}\"", started.error().message());
        return;
      }
      tls = std::move(started).value();
    }
    std::string host = peer_host(socket);
    auto stream = std::make_shared<HttpStream>(std::move(socket), std::move(tls));
    std::make_shared<Connection>(shared_, std::move(stream), std::move(host))->read();
  }

  // The task has only a key, because a connection must be destroyed on the endpoint's thread.
  void start_handler(std::shared_ptr<Connection> connection, Dispatch call) {
    const Connection* const key = connection.get();
    awaiting_handler_.emplace(key, std::move(connection));
    handlers_->post([this, key, due = std::move(call)] {
      if (!is_stopping_) {
        asio::post(io_, [this, key, answer = shared_.router.run(due)] {
          awaiting_handler_.extract(key).mapped()->respond(answer);
        });
      }
    });
  }

  Shared shared_;  // before io_: connections go with their operations
  asio::io_context io_;
  tcp protocol_ = tcp::v4();
  tcp::acceptor acceptor_;
  asio::steady_timer accept_again_;
  std::string address_;
  std::unordered_map<const Connection*, std::shared_ptr<Connection>> awaiting_handler_;
  std::atomic<bool> is_stopping_ = false;
  std::unique_ptr<Executor> handlers_;  // null without routes
  std::thread thread_;
};

}  // namespace
}  // namespace internal

Result<std::unique_ptr<HttpEndpoint>> HttpEndpoint::open(const HttpEndpointOptions& options,
                                                         HttpPages pages) {
  return open(options, std::move(pages), {});
}

Result<std::unique_ptr<HttpEndpoint>> HttpEndpoint::open(const HttpEndpointOptions& options,
                                                         HttpPages pages,
                                                         std::vector<HttpRoute> routes) {
  internal::keep_standard_descriptors();
  auto endpoint =
      std::make_unique<internal::BeastEndpoint>(options, std::move(pages), std::move(routes));
  WEIR_TRY(endpoint->listen());
  return std::unique_ptr<HttpEndpoint>(std::move(endpoint));
}

Result<HttpAnswer> http_get(const std::string& address, const std::string& target, Duration timeout,
                            std::size_t bytes_max) {
  return http_get(address, target, timeout, bytes_max, std::string());
}

Result<HttpAnswer> http_get(const std::string& address, const std::string& target, Duration timeout,
                            std::size_t bytes_max, const std::string& token) {
  using internal::ErrorCode;
  namespace http = internal::http;
  if (token.find_first_of("\r\n") != std::string::npos) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the token for http://{} has a line break; remove it", address));
  }
  WEIR_TRY_ASSIGN(const HttpEndpointOptions to, HttpEndpointOptions::parse(address));
  ErrorCode failed;
  const auto host = internal::asio::ip::make_address(to.host, failed);
  if (failed) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("\"{}\" is not a numeric address such as 127.0.0.1:8080", address));
  }
  const internal::tcp::endpoint endpoint(host, to.port);
  internal::keep_standard_descriptors();
  internal::asio::io_context io(1);
  internal::beast::tcp_stream stream(io);
  failed = internal::open_socket(stream.socket(), endpoint.protocol());
  if (failed) {
    return Error(Errc::kIo, fmt::format("cannot create a socket for http://{}: {}", address,
                                        failed.message()));
  }
  http::request<http::empty_body> request(http::verb::get, target, 11);
  request.set(http::field::host, internal::address_text(endpoint));
  if (!token.empty()) {
    request.set(http::field::authorization, "Bearer " + token);
  }
  request.keep_alive(false);
  internal::beast::flat_buffer buffer;
  http::response_parser<http::string_body> parser;
  parser.body_limit(bytes_max);
  const auto on_read = [&](const ErrorCode& result, std::size_t) { failed = result; };
  const auto on_written = [&](const ErrorCode& result, std::size_t) {
    failed = result;
    if (!failed) {
      http::async_read(stream, buffer, parser, on_read);
    }
  };
  stream.expires_after(timeout);
  stream.async_connect(endpoint, [&](const ErrorCode& result) {
    failed = result;
    if (!failed) {
      http::async_write(stream, request, on_written);
    }
  });
  io.run();
  if (failed) {
    const bool is_unreachable = failed == internal::beast::error::timeout ||
                                failed == internal::asio::error::connection_refused;
    return Error(is_unreachable ? Errc::kTimedOut : Errc::kIo,
                 fmt::format("http://{} does not answer: {}; is its program running?",
                             internal::address_text(endpoint), failed.message()));
  }
  const auto& response = parser.get();
  return HttpAnswer{.status = static_cast<int>(response.result_int()),
                    .content_type = std::string(response[http::field::content_type]),
                    .body = response.body()};
}

}  // namespace weir
