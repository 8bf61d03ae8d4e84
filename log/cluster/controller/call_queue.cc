#include "log/cluster/controller/call_queue.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace weir::log::control {
namespace {

constexpr Duration kCallTimerPeriod = std::chrono::milliseconds(50);

protocol::ControllerAnswer timeout_answer(std::string message) {
  protocol::ControllerAnswer answer;
  answer.code = protocol::error::kRequestTimedOut;
  answer.message = std::move(message);
  return answer;
}

std::string why_no_leader(NodeId self, const QuorumStatus& status) {
  if (!status.obstacle.empty()) {
    return fmt::format("the metadata quorum has no leader, as node {} reports: {}", self,
                       status.obstacle);
  }
  if (std::ranges::all_of(status.members, &Uuid::is_zero, &QuorumStatus::Member::directory)) {
    return fmt::format(
        "the cluster has not formed yet: node {} waits for the voters [{}]; start all voters with "
        "the same cluster id and voter list",
        self, fmt::join(status.waiting_for, ","));
  }
  return fmt::format(
      "the metadata quorum has no leader: node {} cannot reach the voters [{}]; start them or "
      "check the network",
      self, fmt::join(status.waiting_for, ","));
}

}  // namespace

CallQueue::CallQueue(NodeContext& context, Quorum& quorum)
    : context_(context),
      quorum_(quorum),
      rng_(~context.seed ^ (static_cast<std::uint64_t>(context.id()) << 32U)) {
  context.messenger.on<protocol::ControllerAnswer>(
      context.control, [this](const Peer& /*from*/, protocol::ControllerAnswer answer) {
        receive(std::move(answer));
      });
}

void CallQueue::on_applied() {
  is_registered_ = context_.directory.metadata().read([this](const MetadataImage& image) {
    const BrokerImage* own = image.broker(context_.id());
    return own != nullptr && own->incarnation_id == context_.messenger.self().incarnation;
  });
  advance();
}

void CallQueue::on_leadership() {
  leader_ = quorum_.leader();
  advance();
}

Uuid CallQueue::new_topic_id() {
  const MutexLock lock(rng_mutex_);
  return rng_.uuid();
}

void CallQueue::post(Pending pending) {
  context_.control.post([this, kept = std::move(pending)]() mutable { add(std::move(kept)); });
}

void CallQueue::add(Pending pending) {
  if (!pending_.empty() && next_id_ - pending_.begin()->first >= kCallsPendingMax) {
    pending.done(timeout_answer(fmt::format(
        "node {} has too many requests waiting for the controller; try again", context_.id())));
    return;
  }
  const std::int64_t id = next_id_++;
  pending.call.id = id;
  send_if_due(pending_.emplace(id, std::move(pending)).first->second);
  arm_timer();
}

void CallQueue::send_if_due(Pending& pending) {
  constexpr int kBackoffSteps = 3;
  const MonotonicTime now = context_.clock.monotonic();
  if (pending.answer || !is_registered_ || quorum_.leader() == kNoNode ||
      (pending.sent_in == quorum_.epoch() && now < pending.next_attempt)) {
    return;
  }
  if (pending.sent_in && pending.sent_in != quorum_.epoch()) {
    pending.call.is_repeated = true;
    pending.unanswered = 0;
  }
  pending.sent_in = quorum_.epoch();
  pending.next_attempt = now + context_.config.heartbeat_interval *
                                   (1 << std::min(pending.unanswered++, kBackoffSteps));
  pending.call.epoch = quorum_.epoch().value();
  pending.call.oldest_id = pending_.begin()->first;
  pending.call.may_wait = pending.deadline - now > 10 * kCallTimerPeriod;
  context_.messenger.send(quorum_.leader(), pending.call);
}

void CallQueue::receive(protocol::ControllerAnswer answer) {
  const auto found = pending_.find(answer.id);
  if (answer.incarnation != context_.messenger.self().incarnation || found == pending_.end() ||
      found->second.answer) {
    return;
  }
  Pending& pending = found->second;
  if (answer.is_deferred) {
    pending.deferred_for = std::move(answer.message);
    // Of the calls that are deferred, only this one has an effect before its last attempt.
    pending.call.is_repeated |= pending.call.type == protocol::UnregisterNodeCall::kInfo.key;
    pending.unanswered = 0;
    pending.next_attempt = context_.clock.monotonic() + kCallTimerPeriod / 2;
    return;
  }
  pending.answer = std::move(answer);
  if (complete_if_due(pending)) {
    pending_.erase(found);
  }
}

// Callbacks cannot change `pending_`, because new calls are posted.
bool CallQueue::complete_if_due(Pending& pending) {
  if (pending.answer && Offset(pending.answer->metadata_offset) <= quorum_.applied_offset()) {
    pending.done(std::move(*pending.answer));
    return true;
  }
  if (context_.clock.monotonic() >= pending.deadline) {
    pending.done(timeout_answer(cause_of_timeout(pending)));
    return true;
  }
  return false;
}

void CallQueue::advance() {
  for (auto next = pending_.begin(); next != pending_.end();) {
    if (complete_if_due(next->second)) {
      next = pending_.erase(next);
    } else {
      send_if_due(next->second);
      ++next;
    }
  }
}

void CallQueue::arm_timer() {
  if (!pending_.empty() && !std::exchange(is_timer_armed_, true)) {
    context_.control.post_after(kCallTimerPeriod, [this] {
      is_timer_armed_ = false;
      advance();
      arm_timer();
    });
  }
}

std::string CallQueue::cause_of_timeout(const Pending& pending) const {
  if (pending.answer) {
    return fmt::format(
        "the controller has answered, but the metadata of node {} lags behind; check its disk",
        context_.id());
  }
  if (quorum_.leader() == kNoNode) {
    return why_no_leader(context_.id(), quorum_.status());
  }
  if (!is_registered_) {
    return fmt::format("node {} has not registered with the controller yet; see its log",
                       context_.id());
  }
  if (!pending.deferred_for.empty()) {
    return fmt::format("{}; try again", pending.deferred_for);
  }
  return fmt::format(
      "the controller, node {}, did not answer in time; the change may still take effect",
      quorum_.leader());
}

}  // namespace weir::log::control
