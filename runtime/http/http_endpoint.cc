#include "runtime/http/http_text.h"

#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/logger.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <exception>
#include <optional>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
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

HttpAnswer failure(http::status status, std::string text) {
  return {.status = static_cast<int>(status), .body = std::move(text) + "\n"};
}

HttpAnswer answer_of(const HttpPage& page, const HttpRequest& request) {
  try {
    return page(request);
  } catch (const std::exception& thrown) {
    WEIR_ERROR("a page threw path=\"{}\" what=\"{}\"", request.path, thrown.what());
  } catch (...) {
    WEIR_ERROR("a page threw path=\"{}\" what=\"not a std::exception\"", request.path);
  }
  return failure(http::status::internal_server_error, "the page could not be generated");
}

class Connection;

// What connections share. Confined to the endpoint's thread.
struct Shared {
  HttpEndpointOptions options;
  HttpPages pages;
  bool is_loopback = false;
  std::unordered_set<Connection*> open;

  HttpAnswer answer(const http::request<http::empty_body>& request) const;
  // Both close those that have been waited for longest.
  void make_room_for_one();
  void make_room_for_answer(const Connection& mine);
};

HttpAnswer Shared::answer(const http::request<http::empty_body>& request) const {
  const auto host = request.find(http::field::host);
  if (host == request.end() && request.version() >= 11) {
    return failure(http::status::bad_request, "a request needs a Host header");
  }
  if (is_loopback && host != request.end() &&
      !is_loopback_host({host->value().data(), host->value().size()})) {
    return failure(http::status::forbidden,
                   "this endpoint listens on a loopback address: ask for localhost or 127.0.0.1");
  }
  const std::optional<HttpRequest> target =
      parse_target({request.target().data(), request.target().size()});
  if (!target.has_value()) {
    return failure(http::status::bad_request, "the request names no path that can be read");
  }
  const auto page = pages.find(target->path);
  if (page != pages.end()) {
    return answer_of(page->second, *target);
  }
  std::string paths;
  for (const auto& [path, known] : pages) {
    paths += " " + path;
  }
  return failure(http::status::not_found, "there is no such page; there are:" + paths);
}

// One client: request, answer, request. Owned by its pending operation.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(Shared& shared, tcp::socket socket)
      : shared_(shared), stream_(std::move(socket)), buffer_(shared.options.request_bytes_max) {
    shared_.open.insert(this);
  }
  ~Connection() { shared_.open.erase(this); }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  MonotonicTime deadline() const { return deadline_; }
  std::size_t answer_bytes() const { return response_.body().size(); }
  void close() {
    shared_.open.erase(this);
    stream_.close();
  }

  void read() {
    parser_.emplace();
    parser_->header_limit(shared_.options.request_bytes_max);
    parsed_bytes_ = 0;
    begin(shared_.options.timeout);
    parse();
  }

 private:
  // One deadline for the whole of what follows, however slowly it trickles.
  void begin(Duration time) {
    deadline_ = system_clock().monotonic() + time;
    stream_.expires_after(time);
  }

  // In place of http::async_read_header(), which counts only what it has not parsed yet, and never
  // sees the deadline while there is always something to read.
  void parse() {
    ErrorCode failed;
    const std::size_t parsed = parser_->put(buffer_.data(), failed);
    buffer_.consume(parsed);
    parsed_bytes_ += parsed;
    const std::size_t room = shared_.options.request_bytes_max - parsed_bytes_ - buffer_.size();
    if (failed == http::error::need_more && room > 0) {
      read_some(std::min(room, kReadBytesMax));
    } else {
      take_request(failed == http::error::need_more ? http::error::header_limit : failed);
    }
  }
  void read_some(std::size_t bytes_max) {
    stream_.async_read_some(
        buffer_.prepare(bytes_max),
        [self = shared_from_this()](const ErrorCode& failed, std::size_t bytes) {
          self->buffer_.commit(bytes);
          if (failed == asio::error::eof && self->parser_->got_some()) {
            self->take_request(http::error::partial_message);
          } else if (!failed && system_clock().monotonic() < self->deadline_) {
            self->parse();
          }  // else the client is gone or too slow: the last reference goes
        });
  }

  void take_request(const ErrorCode& failed) {
    if (failed == http::error::header_limit) {
      write(failure(http::status::request_header_fields_too_large,
                    fmt::format("request line and headers are limited to {} bytes",
                                shared_.options.request_bytes_max)),
            false, false);
    } else if (failed) {
      write(failure(http::status::bad_request, "invalid HTTP request: " + failed.message()), false,
            false);
    } else {
      answer(parser_->get());
    }
  }

  void answer(const http::request<http::empty_body>& request) {
    const bool is_head = request.method() == http::verb::head;
    if (!is_head && request.method() != http::verb::get) {
      write(failure(http::status::method_not_allowed, "only GET and HEAD are supported"), false,
            false);
    } else if (!parser_->is_done()) {
      write(failure(http::status::payload_too_large, "a request must have no body"), false,
            is_head);
    } else {
      write(shared_.answer(request), request.keep_alive(), is_head);
    }
  }

  void write(HttpAnswer answer, bool keeps_open, bool is_head) {
    response_ = {};
    response_.result(static_cast<unsigned>(answer.status));
    response_.set(http::field::content_type, answer.content_type);
    response_.set(http::field::date, http_date(system_clock().now()));
    response_.set(http::field::cache_control, "no-store");
    response_.set("X-Content-Type-Options", "nosniff");
    if (answer.status == static_cast<int>(http::status::method_not_allowed)) {
      response_.set(http::field::allow, "GET, HEAD");
    }
    response_.version(parser_->get().version());  // 1.0 is told what 1.1 takes for granted
    response_.keep_alive(keeps_open);
    response_.content_length(answer.body.size());
    if (!is_head) {
      response_.body() = std::move(answer.body);
    }
    begin(shared_.options.timeout);
    shared_.make_room_for_answer(*this);
    serializer_.emplace(response_);
    http::async_write(
        stream_, *serializer_,
        [self = shared_from_this(), keeps_open](const ErrorCode& failed, std::size_t) {
          self->serializer_.reset();
          self->response_ = {};
          if (!failed && keeps_open) {
            self->read();
          } else if (!failed) {
            self->linger();
          }
        });
  }

  void linger() {
    ErrorCode ignored;
    stream_.socket().shutdown(tcp::socket::shutdown_send, ignored);
    begin(kLingerTime);
    discard(0);
  }
  void discard(std::size_t so_far) {
    stream_.async_read_some(asio::buffer(scrap_), [self = shared_from_this(), so_far](
                                                      const ErrorCode& failed, std::size_t bytes) {
      if (!failed && so_far + bytes < kLingerBytesMax) {
        self->discard(so_far + bytes);
      }
    });
  }

  Shared& shared_;
  beast::tcp_stream stream_;
  beast::flat_buffer buffer_;
  std::optional<http::request_parser<http::empty_body>> parser_;
  std::size_t parsed_bytes_ = 0;  // of the request; with buffer_ at most request_bytes_max
  http::response<http::string_body> response_;
  std::optional<http::response_serializer<http::string_body>> serializer_;
  std::array<char, 4096> scrap_{};
  MonotonicTime deadline_{};
};

bool is_longer_waited_for(const Connection* a, const Connection* b) {
  return a->deadline() < b->deadline();
}

void Shared::make_room_for_one() {
  if (open.size() >= std::max<std::size_t>(1, options.connections_max)) {
    (*std::min_element(open.begin(), open.end(), is_longer_waited_for))->close();
  }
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

class BeastEndpoint final : public HttpEndpoint {
 public:
  BeastEndpoint(const HttpEndpointOptions& options, HttpPages pages)
      : shared_{.options = options, .pages = std::move(pages), .open = {}},
        io_(1),
        acceptor_(io_),
        accept_again_(io_) {}

  ~BeastEndpoint() override {
    io_.stop();
    if (thread_.joinable()) {
      thread_.join();
    }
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
    shared_.is_loopback = host.is_loopback();
    address_ = address_text(acceptor_.local_endpoint());
    accept();
    thread_ = std::thread([this] { run(); });
    return {};
  }

  std::string address() const override { return address_; }

 private:
  // What nobody foresaw, as that there is no memory, costs the connection that it happened to.
  void run() {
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
        failed =
            adopt_descriptor(socket, protocol_,
                             ::accept4(acceptor_.native_handle(), nullptr, nullptr, SOCK_CLOEXEC));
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
      shared_.make_room_for_one();
      std::make_shared<Connection>(shared_, std::move(socket))->read();
    });
  }

  Shared shared_;  // before io_: connections go with their operations
  asio::io_context io_;
  tcp protocol_ = tcp::v4();
  tcp::acceptor acceptor_;
  asio::steady_timer accept_again_;
  std::string address_;
  std::thread thread_;
};

}  // namespace
}  // namespace internal

Result<std::unique_ptr<HttpEndpoint>> HttpEndpoint::open(const HttpEndpointOptions& options,
                                                         HttpPages pages) {
  auto endpoint = std::make_unique<internal::BeastEndpoint>(options, std::move(pages));
  WEIR_TRY(endpoint->listen());
  return std::unique_ptr<HttpEndpoint>(std::move(endpoint));
}

Result<HttpAnswer> http_get(const std::string& address, const std::string& target, Duration timeout,
                            std::size_t bytes_max) {
  using internal::ErrorCode;
  namespace http = internal::http;
  WEIR_TRY_ASSIGN(const HttpEndpointOptions to, HttpEndpointOptions::parse(address));
  ErrorCode failed;
  const auto host = internal::asio::ip::make_address(to.host, failed);
  if (failed) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("\"{}\" is not a numeric address such as 127.0.0.1:8080", address));
  }
  const internal::tcp::endpoint endpoint(host, to.port);
  internal::asio::io_context io(1);
  internal::beast::tcp_stream stream(io);
  failed = internal::open_socket(stream.socket(), endpoint.protocol());
  if (failed) {
    return Error(Errc::kIo, fmt::format("cannot create a socket for http://{}: {}", address,
                                        failed.message()));
  }
  http::request<http::empty_body> request(http::verb::get, target, 11);
  request.set(http::field::host, internal::address_text(endpoint));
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
