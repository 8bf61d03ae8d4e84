#pragma once

#include "log/server/security/tls.h"
#include "log/server/socket/event_loop.h"

#include <weir/runtime/bytes.h>

#include <array>
#include <deque>
#include <memory>
#include <span>

namespace weir::log {

// The bytes of one connection, with or without TLS. No call blocks: one that can make no progress
// returns 0 or false, and `on_ready` runs when it is worth repeating.
// Threading: used on the loop's thread. Any task that takes turns with it may create or destroy it.
// Errors: kClosed if the peer is gone, otherwise kIo.
class SocketStream {
 public:
  // `tls` may be null. `on_ready` is not called after the stream is destroyed.
  SocketStream(std::unique_ptr<WatchedSocket> socket, std::unique_ptr<TlsSession> tls,
               std::function<void()> on_ready);

  // True when read() and write() may be used.
  Result<bool> handshake();
  // Requires: `out` is not empty.
  Result<std::size_t> read(std::span<char> out);
  // Writes a prefix of `pieces`, whose first is not empty. Unwritten bytes must be passed again.
  Result<std::size_t> write(const std::deque<SharedSlice>& pieces);
  // The peer reads what was written, and then the end of the stream.
  void end_output();
  const TlsSession* tls() const { return tls_.get(); }

 private:
  struct Waits {
    std::function<void()> on_ready;
    bool readable = false;
    bool writable = false;
    bool& of(Readiness readiness) {
      return readiness == Readiness::kReadable ? readable : writable;
    }
  };

  Result<std::size_t> receive(std::span<char> out);
  Result<std::size_t> write_encrypted(const std::deque<SharedSlice>& pieces);
  Result<std::size_t> after_tls(const Result<TlsSession::Progress>& progress);
  Result<std::size_t> after_failure(Readiness readiness);
  void wait_until(Readiness readiness);

  const std::unique_ptr<WatchedSocket> socket_;
  const std::unique_ptr<TlsSession> tls_;
  const std::shared_ptr<Waits> waits_;  // the loop's tasks hold it weakly
  // Lets a small request arrive with its size in one system call.
  std::array<char, 1024> read_ahead_{};
  ByteView unread_;  // in read_ahead_
};

}  // namespace weir::log
