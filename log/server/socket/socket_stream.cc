#include "log/server/socket/socket_stream.h"

#include <cerrno>
#include <sys/socket.h>
#include <sys/uio.h>
#include <utility>

namespace weir::log {
namespace {

constexpr std::size_t kPiecesPerWrite = 128;
constexpr std::size_t kTlsRecordBytes = 16U << 10U;

Error peer_is_gone() {
  return {Errc::kClosed, "the client disconnected"};
}

}  // namespace

SocketStream::SocketStream(std::unique_ptr<WatchedSocket> socket, std::unique_ptr<TlsSession> tls,
                           std::function<void()> on_ready)
    : socket_(std::move(socket)),
      tls_(std::move(tls)),
      waits_(std::make_shared<Waits>(Waits{.on_ready = std::move(on_ready)})) {}

Result<bool> SocketStream::handshake() {
  if (tls_ == nullptr) {
    return true;
  }
  WEIR_TRY_ASSIGN(const std::size_t done, after_tls(tls_->handshake()));
  return done > 0;
}

Result<std::size_t> SocketStream::read(std::span<char> out) {
  if (unread_.empty()) {
    if (out.size() >= read_ahead_.size()) {
      return receive(out);
    }
    WEIR_TRY_ASSIGN(const std::size_t received, receive(read_ahead_));
    unread_ = ByteView(read_ahead_.data(), received);
  }
  const std::size_t copied = unread_.copy(out.data(), out.size());
  unread_.remove_prefix(copied);
  return copied;
}

Result<std::size_t> SocketStream::receive(std::span<char> out) {
  if (tls_ != nullptr) {
    return after_tls(tls_->read(out));
  }
  if (waits_->readable) {
    return std::size_t{0};
  }
  const ssize_t received = ::recv(socket_->descriptor(), out.data(), out.size(), 0);
  if (received < 0) {
    return after_failure(Readiness::kReadable);
  }
  if (received == 0) {
    return peer_is_gone();
  }
  if (static_cast<std::size_t>(received) < out.size()) {
    wait_until(Readiness::kReadable);  // saves the call that would fail with EAGAIN
  }
  return static_cast<std::size_t>(received);
}

Result<std::size_t> SocketStream::write(const std::deque<SharedSlice>& pieces) {
  if (waits_->writable) {
    return std::size_t{0};
  }
  if (tls_ != nullptr) {
    return write_encrypted(pieces);
  }
  std::array<iovec, kPiecesPerWrite> parts{};
  msghdr message{};
  message.msg_iov = parts.data();
  message.msg_iovlen = std::min(pieces.size(), parts.size());
  for (std::size_t i = 0; i < message.msg_iovlen; ++i) {
    parts[i] = {const_cast<char*>(pieces[i].bytes.data()), pieces[i].bytes.size()};
  }
  const ssize_t sent = ::sendmsg(socket_->descriptor(), &message, MSG_NOSIGNAL);
  return sent < 0 ? after_failure(Readiness::kWritable) : static_cast<std::size_t>(sent);
}

void SocketStream::end_output() {
  ::shutdown(socket_->descriptor(), SHUT_WR);  // if the peer is gone, the next read says so
}

Result<std::size_t> SocketStream::write_encrypted(const std::deque<SharedSlice>& pieces) {
  if (pieces.front().bytes.size() >= kTlsRecordBytes) {
    return after_tls(tls_->write(pieces.front().bytes));
  }
  // Each write costs a TLS record and a system call, so small pieces are joined.
  std::string joined;
  for (auto piece = pieces.begin(); piece != pieces.end() && joined.size() < kTlsRecordBytes;
       ++piece) {
    joined += piece->bytes.substr(0, kTlsRecordBytes - joined.size());
  }
  return after_tls(tls_->write(joined));
}

Result<std::size_t> SocketStream::after_tls(const Result<TlsSession::Progress>& progress) {
  if (!progress.ok()) {
    return progress.error();
  }
  if (progress->bytes == 0) {
    wait_until(progress->awaits_write ? Readiness::kWritable : Readiness::kReadable);
  }
  return progress->bytes;
}

Result<std::size_t> SocketStream::after_failure(Readiness readiness) {
  if (errno != EAGAIN && errno != EINTR) {
    return peer_is_gone();
  }
  wait_until(readiness);
  return std::size_t{0};
}

void SocketStream::wait_until(Readiness readiness) {
  if (std::exchange(waits_->of(readiness), true)) {
    return;
  }
  socket_->when(readiness, [weak = std::weak_ptr(waits_), readiness] {
    if (const std::shared_ptr<Waits> waits = weak.lock()) {
      waits->of(readiness) = false;
      waits->on_ready();
    }
  });
}

}  // namespace weir::log
