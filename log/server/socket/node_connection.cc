#include "log/server/socket/node_connection.h"

#include <weir/runtime/endian.h>

#include <utility>

namespace weir::log {
namespace {

constexpr std::size_t kFrameTypeBytes = sizeof(std::int16_t);
// After this many reads or writes, the other connections get a turn.
constexpr int kNodeTransfersPerTurn = 32;

}  // namespace

std::size_t bytes_in_slices(const std::vector<SharedSlice>& slices) {
  std::size_t bytes = 0;
  for (const SharedSlice& slice : slices) {
    bytes += slice.bytes.size();
  }
  return bytes;
}

void NodeConnection::open(std::unique_ptr<WatchedSocket> socket, std::unique_ptr<TlsSession> tls) {
  opened_ = last_received_ = last_sent_ = context_.clock.monotonic();
  stream_.emplace(std::move(socket), std::move(tls), [this] { shared_from_this()->advance(); });
  advance_later();
}

void NodeConnection::send(std::int16_t type, std::vector<SharedSlice> body) {
  if (output_.empty()) {
    last_sent_ = context_.clock.monotonic();
  }
  const std::size_t size = kFrameTypeBytes + bytes_in_slices(body);
  std::array<char, sizeof(std::uint32_t) + kFrameTypeBytes> header{};
  store_be(header.data(), static_cast<std::uint32_t>(size));
  store_be(header.data() + sizeof(std::uint32_t), type);
  const SharedBytes owner = SharedBytes::copy_of(ByteView(header.data(), header.size()));
  output_.push_back({owner, owner.view()});
  for (SharedSlice& piece : body) {
    if (!piece.bytes.empty()) {
      output_.push_back(std::move(piece));
    }
  }
  queued_bytes_ += sizeof(std::uint32_t) + size;
  advance_later();  // frames that are already posted to the loop share a write
}

void NodeConnection::close(const Error& cause) {
  if (is_closed()) {
    return;
  }
  const std::shared_ptr<NodeConnection> self = shared_from_this();  // its owner releases it
  stream_.reset();
  on_closed(cause);
}

void NodeConnection::tick(MonotonicTime now) {
  if (!remote_) {
    if (now - opened_ > context_.handshake_timeout) {
      close(Error(Errc::kTimedOut, "no handshake within weir.authentication.timeout.ms"));
    }
  } else if (now - last_received_ > context_.session_timeout) {
    close(Error(Errc::kTimedOut, "nothing was received for broker.session.timeout.ms"));
  } else if (output_.empty()) {
    if (now - last_sent_ >= context_.ping_interval() / 2) {
      send(node_frame::kPing, {});
    }
  } else if (now - last_sent_ > context_.session_timeout) {
    close(Error(Errc::kTimedOut, "nothing could be sent for broker.session.timeout.ms"));
  }
}

bool NodeConnection::is_talking() const {
  return context_.clock.monotonic() - last_received_ <= context_.session_timeout / 2;
}

void NodeConnection::accept_messages() {
  frame_bytes_max_ = kFrameTypeBytes + kNodeMessageBytesMax;
  input_.trust_sizes();
}

void NodeConnection::advance() {
  if (is_closed()) {
    return;
  }
  const Status done = transfer();
  if (!done.ok() && done.error().code() != Errc::kClosed) {
    close(done.error());
  } else if (!done.ok() || (is_finishing_ && output_.empty())) {
    close(Error(Errc::kClosed, "the connection was closed"));
  }
}

void NodeConnection::advance_later() {
  if (std::exchange(is_scheduled_, true)) {
    return;
  }
  context_.loop.post([weak = weak_from_this()] {
    if (const std::shared_ptr<NodeConnection> self = weak.lock()) {
      self->is_scheduled_ = false;
      self->advance();
    }
  });
}

Status NodeConnection::transfer() {
  if (!has_shaken_hands_) {
    WEIR_TRY_ASSIGN(has_shaken_hands_, stream_->handshake());
    if (!has_shaken_hands_) {
      return {};
    }
    WEIR_TRY(on_open(stream_->tls()));
  }
  WEIR_TRY(write());
  return read();
}

Status NodeConnection::write() {
  for (int turn = 0; turn < kNodeTransfersPerTurn; ++turn) {
    if (output_.empty()) {
      return {};
    }
    WEIR_TRY_ASSIGN(std::size_t sent, stream_->write(output_));
    if (sent == 0) {
      return {};
    }
    last_sent_ = context_.clock.monotonic();
    queued_bytes_ -= sent;
    for (; sent > 0 && output_.front().bytes.size() <= sent; output_.pop_front()) {
      sent -= output_.front().bytes.size();
    }
    if (sent > 0) {
      output_.front().bytes.remove_prefix(sent);
    }
  }
  advance_later();
  return {};
}

Status NodeConnection::read() {
  for (int turn = 0; turn < kNodeTransfersPerTurn; ++turn) {
    if (is_closed() || is_finishing_) {
      return {};
    }
    WEIR_TRY_ASSIGN(const std::size_t count, stream_->read(input_.space()));
    if (count == 0) {
      return {};
    }
    last_received_ = context_.clock.monotonic();
    WEIR_TRY(input_.commit(count, frame_bytes_max_, "the limit between nodes"));
    if (input_.is_complete()) {
      WEIR_TRY(dispatch(input_.take()));
    }
  }
  advance_later();
  return {};
}

Status NodeConnection::dispatch(SharedSlice frame) {
  if (frame.bytes.size() < kFrameTypeBytes) {
    return Error(Errc::kCorrupt, "a frame has no type");
  }
  const auto type = load_be<std::int16_t>(frame.bytes.data());
  frame.bytes.remove_prefix(kFrameTypeBytes);
  return remote_ && type == node_frame::kPing ? Status() : on_frame(type, std::move(frame));
}

}  // namespace weir::log
