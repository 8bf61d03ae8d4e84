#pragma once

#include "log/client/kafka/deadline.h"
#include "log/server/security/descriptor.h"
#include "log/server/security/tls.h"

#include <memory>
#include <span>
#include <string>

namespace weir::log::admin {

using kafka::Deadline;

// A TCP connection, optionally with TLS, whose calls block until a deadline.
// Threading: confined to one thread at a time.
// Errors: kUnavailable, kTimedOut; kUnauthorized if the TLS handshake fails.
class Channel {
 public:
  static constexpr std::string_view kUnixPrefix = "unix:/";
  // `address` is "HOST:PORT", or kUnixPrefix and the path of a socket, which never has TLS. `tls`
  // may be null; otherwise it outlives the channel.
  static Result<std::unique_ptr<Channel>> connect(const std::string& address, const TlsContext* tls,
                                                  const Deadline& deadline);
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;
  ~Channel();

  Status write(ByteView bytes, const Deadline& deadline);
  Status read(std::span<char> out, const Deadline& deadline);

 private:
  explicit Channel(Descriptor socket) : socket_(std::move(socket)) {}
  // Repeats `attempt` until it makes progress, and returns how much.
  template <class Attempt>
  Result<std::size_t> retry(const Deadline& deadline, const Attempt& attempt);

  const Descriptor socket_;
  std::unique_ptr<TlsSession> tls_;
};

}  // namespace weir::log::admin
