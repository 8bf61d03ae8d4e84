#include "log/server/socket/node_link.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {
namespace {

constexpr Duration kReconnectBackoffMin = std::chrono::milliseconds(5);
constexpr Duration kReconnectBackoffMax = std::chrono::milliseconds(80);
constexpr Duration kRefusedBackoffMax = std::chrono::milliseconds(500);
// The connection of a crashed predecessor can outlive it by one session timeout.
constexpr int kSessionsUntilDuplicate = 3;
constexpr std::size_t kWaitingMessageOverhead = 64;

}  // namespace

void NodeLink::send(std::int16_t type, std::vector<SharedSlice> body) {
  if (connection() != nullptr) {
    if (connection_->queued_bytes() < queue_bytes_max_) {
      connection_->send(type, std::move(body));
    }
    return;
  }
  if (waiting_bytes_ < queue_bytes_max_) {
    waiting_bytes_ += kWaitingMessageOverhead + bytes_in_slices(body);
    waiting_.emplace_back(type, std::move(body));
  }
  dial();
}

void NodeLink::tick(MonotonicTime now) {
  if (connection_ != nullptr) {
    connection_->tick(now);
  }
}

void NodeLink::on_contact(const Peer& peer) {
  if (connection() != nullptr && connection_->remote()->peer.incarnation != peer.incarnation) {
    connection_.reset();
  }
  if (dialer_ != nullptr && dialer_->is_connecting() &&
      context_.clock.monotonic() - dialed_ > kRefusedBackoffMax) {
    dialer_.reset();  // TCP would repeat the lost request only after seconds
  }
  is_paused_ = false;
  dial();
}

const NodeConnection* NodeLink::connection() const {
  return connection_ != nullptr && connection_->remote() != nullptr ? connection_.get() : nullptr;
}

void NodeLink::dial() {
  if (waiting_.empty() || is_paused_ || dialer_ != nullptr || connection_ != nullptr) {
    return;
  }
  const std::optional<Endpoint> target = owner_.address_of(to_);
  if (!target) {
    waiting_.clear();
    waiting_bytes_ = 0;
    return;
  }
  target_ = *target;
  dialed_ = context_.clock.monotonic();
  dialer_ = std::make_shared<Dialer>(
      context_.loop,
      [this](Result<std::unique_ptr<WatchedSocket>> socket) { on_dialed(std::move(socket)); });
  dialer_->start(target_, context_.resolver, context_.session_timeout);
}

void NodeLink::on_dialed(Result<std::unique_ptr<WatchedSocket>> socket) {
  dialer_.reset();
  if (!socket.ok()) {
    on_outbound_closed(socket.error(), std::nullopt);
    return;
  }
  std::unique_ptr<TlsSession> session;
  if (const TlsContext* const tls = context_.security.dialing_tls()) {
    Result<std::unique_ptr<TlsSession>> started =
        tls->connect((*socket)->descriptor(), target_.host);
    if (!started.ok()) {
      on_outbound_closed(started.error(), std::nullopt);
      return;
    }
    session = std::move(*started);
  }
  OutboundConnection::Owner& self = *this;
  connection_ = std::make_shared<OutboundConnection>(context_, self, to_);
  connection_->open(std::move(*socket), std::move(session));
}

void NodeLink::on_welcome() {
  backoff_ = Duration::zero();
  duplicate_since_.reset();
  owner_.on_attempt(to_, "");
  waiting_bytes_ = 0;
  for (auto& [type, body] : std::exchange(waiting_, {})) {
    connection_->send(type, std::move(body));
  }
}

void NodeLink::on_outbound_closed(const Error& cause, const std::optional<NodeRefusal>& refusal) {
  connection_.reset();
  waiting_.clear();
  waiting_bytes_ = 0;
  const std::string problem =
      fmt::format("node {} at {} {}: {}", to_, target_.address(),
                  refusal ? "refuses this node" : "is unreachable", cause.message());
  const Errc code = cause.code();
  const bool is_outage =
      code == Errc::kUnavailable || code == Errc::kClosed || code == Errc::kTimedOut;
  if (!is_outage) {
    owner_.warn_once(problem);
  }
  owner_.on_attempt(to_, problem);
  back_off(is_outage ? kReconnectBackoffMax : kRefusedBackoffMax);
  if (!refusal || refusal->kind != NodeRefusal::kDuplicateId) {
    duplicate_since_.reset();
  }
  if (refusal) {
    on_refusal(*refusal, problem);
  }
}

void NodeLink::on_refusal(const NodeRefusal& refusal, const std::string& problem) {
  bool is_final = refusal.kind == NodeRefusal::kWrongCluster;
  if (refusal.kind == NodeRefusal::kDuplicateId) {
    const MonotonicTime now = context_.clock.monotonic();
    duplicate_since_ = duplicate_since_.value_or(now);
    is_final = now - *duplicate_since_ >= kSessionsUntilDuplicate * context_.session_timeout;
  }
  if (is_final && refusal.is_established) {
    owner_.on_rejected(Error(Errc::kInvalidConfig, problem));
  }
}

void NodeLink::back_off(Duration longest) {
  backoff_ = std::clamp(backoff_ * 2, kReconnectBackoffMin, longest);
  is_paused_ = true;
  context_.loop.post_after(backoff_, [this, pause = ++pauses_] {
    if (pause == pauses_) {
      is_paused_ = false;
      dial();
    }
  });
}

}  // namespace weir::log
