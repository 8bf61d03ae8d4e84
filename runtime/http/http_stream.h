#pragma once

#include <weir/runtime/http_endpoint.h>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <span>

namespace weir::internal {

// A client's socket, with or without TLS, which is closed at a deadline. It has one operation at a
// time, and never calls back from within the call that started it.
// Threading: confined to the socket's thread. Ownership: shared with its pending operation.
class HttpStream : public std::enable_shared_from_this<HttpStream> {
 public:
  // 0: the client has ended. nullopt: a failure, or the deadline.
  using OnRead = std::function<void(std::optional<std::size_t> bytes)>;
  using OnWritten = std::function<void(bool is_sent)>;

  // `socket` is non-blocking. `tls` may be null.
  HttpStream(boost::asio::ip::tcp::socket socket, std::unique_ptr<HttpTlsSession> tls)
      : socket_(std::move(socket)), timer_(socket_.get_executor()), tls_(std::move(tls)) {}

  // One deadline for all that follows, however slowly it trickles.
  void expire_after(Duration time);
  void expire_never();
  MonotonicTime deadline() const { return deadline_; }

  // The bytes must stay valid until the callback.
  void read_some(std::span<char> out, OnRead done);
  void write(std::string_view bytes, OnWritten done);
  // Later reads are not decrypted.
  void end_sending();
  void close();

  Result<std::vector<std::string>> peer_principals() const;

 private:
  using Progress = HttpTlsSession::Progress;

  Result<Progress> try_read(std::span<char> out);
  Result<Progress> try_write(std::string_view bytes);
  void continue_read(std::span<char> out, OnRead done);
  void continue_write(std::string_view bytes, OnWritten done);
  void await(const Progress& progress, std::function<void()> retry);

  boost::asio::ip::tcp::socket socket_;
  boost::asio::steady_timer timer_;
  std::unique_ptr<HttpTlsSession> tls_;  // destroyed while the socket is open
  MonotonicTime deadline_{};
};

}  // namespace weir::internal
