#pragma once

#include "log/server/socket/frame_buffer.h"
#include "log/server/socket/node_handshake.h"
#include "log/server/socket/node_security.h"
#include "log/server/socket/socket_stream.h"

#include <weir/runtime/executor.h>

#include <deque>
#include <memory>
#include <optional>

namespace weir::log {

// What the connections of one transport share. It outlives them.
struct LinkContext {
  EventLoop& loop;
  const Clock& clock;
  NodeSecurity& security;
  Executor& authenticator;  // one thread for SASL, which reads a file and derives keys
  Executor& resolver;
  const Duration session_timeout;  // a connection that is silent or stalled this long is closed
  const Duration handshake_timeout;
  NodeHello self = {};

  Duration ping_interval() const { return session_timeout / 8; }
};

// Typed frames over one socket between nodes. Subclasses supply the two sides of the handshake.
// Threading: confined to the loop's thread. Callbacks hold it weakly.
// Bounds: a received frame has at most kHandshakeBytesMax until accept_messages(). The caller
// limits queued_bytes().
class NodeConnection : public std::enable_shared_from_this<NodeConnection> {
 public:
  virtual ~NodeConnection() = default;

  void open(std::unique_ptr<WatchedSocket> socket, std::unique_ptr<TlsSession> tls);
  // Queues a frame. Its body is referenced, not copied.
  void send(std::int16_t type, std::vector<SharedSlice> body);
  // Idempotent.
  void close(const Error& cause);
  // Sends a ping if one is due, and closes a dead connection.
  void tick(MonotonicTime now);

  // The other side's introduction; null until the handshake has succeeded.
  const NodeHello* remote() const { return remote_ ? &*remote_ : nullptr; }
  bool is_talking() const;
  bool is_closed() const { return !stream_; }
  std::size_t queued_bytes() const { return queued_bytes_; }

 protected:
  explicit NodeConnection(LinkContext& link) : context_(link) {}

  // `tls` is null without TLS. An error from either of these two closes the connection.
  virtual Status on_open(const TlsSession* tls) = 0;
  virtual Status on_frame(std::int16_t type, SharedSlice body) = 0;
  virtual void on_closed(const Error& cause) = 0;

  LinkContext& context() const { return context_; }
  void set_remote(NodeHello hello) { remote_ = std::move(hello); }
  void accept_messages();
  // Ignores further input, and closes the connection when its frames are sent.
  void finish() { is_finishing_ = true; }

  // Runs `work` on the authenticator, then passes its result to `done` on the loop. Neither runs
  // once the connection is gone.
  template <class Work, class Done>
  void authenticate(const Work& work, const Done& done) {
    context_.authenticator.post([loop = &context_.loop, weak = weak_from_this(), work, done] {
      if (weak.expired()) {
        return;
      }
      loop->post([weak, done, result = work()] {
        if (const std::shared_ptr<NodeConnection> self = weak.lock(); self && !self->is_closed()) {
          done(result);
        }
      });
    });
  }

 private:
  void advance();
  void advance_later();
  Status transfer();
  Status write();
  Status read();
  Status dispatch(SharedSlice frame);

  LinkContext& context_;
  std::optional<SocketStream> stream_;  // empty once closed
  std::optional<NodeHello> remote_;
  FrameBuffer input_;
  std::size_t frame_bytes_max_ = kHandshakeBytesMax;
  std::deque<SharedSlice> output_;  // no piece is empty
  std::size_t queued_bytes_ = 0;
  MonotonicTime opened_{};
  MonotonicTime last_received_{};
  MonotonicTime last_sent_{};  // or when the output became non-empty
  bool has_shaken_hands_ = false;
  bool is_finishing_ = false;
  bool is_scheduled_ = false;
};

std::size_t bytes_in_slices(const std::vector<SharedSlice>& slices);

}  // namespace weir::log
