#include "log/cluster/replica/leader_state.h"

#include <weir/runtime/assert.h>

#include <utility>

namespace weir::log {
namespace {

// Lag is measured by acknowledgements, so a follower that fetches but cannot sync falls behind.
void track_lag(LeaderState::Follower& follower, Offset log_end, MonotonicTime last_heard,
               MonotonicTime now) {
  const bool is_at_end = follower.acknowledged() >= log_end;
  if (is_at_end || follower.was_at_end) {
    // While the partition is idle, any contact with the node counts.
    follower.caught_up = std::max(follower.caught_up, last_heard);
  } else if (follower.acknowledged() >= follower.target) {
    follower.caught_up = std::max(follower.caught_up, follower.target_time);
  } else {
    return;
  }
  follower.was_at_end = is_at_end;
  follower.target = log_end;
  follower.target_time = now;
}

}  // namespace

LeaderState::LeaderState(Settings settings, PartitionImage state, std::size_t min_isr,
                         Offset epoch_start, MonotonicTime now)
    : settings_(settings), epoch_start_(epoch_start) {
  set_metadata(std::move(state), min_isr, now);
}

void LeaderState::set_metadata(PartitionImage state, std::size_t min_isr, MonotonicTime now) {
  if (state.partition_epoch != state_.partition_epoch) {
    // The proposal is committed, or it never will be. A refusal also raises the partition epoch.
    const bool was_refused = pending_ && state.isr == state_.isr;
    next_proposal_ = was_refused ? now + settings_.retry_backoff : kLongAgo;
    pending_.reset();
  }
  state_ = std::move(state);
  min_isr_ = min_isr;
  std::erase_if(followers_, [this](const Follower& follower) {
    return !has_node(state_.replicas, follower.id);
  });
  for (const NodeId node : state_.replicas) {
    if (node != settings_.self && find(node) == nullptr) {
      followers_.push_back(fresh_follower(node, now));
    }
  }
}

LeaderState::Follower* LeaderState::find(NodeId node) {
  const auto found = std::ranges::find(followers_, node, &Follower::id);
  return found == followers_.end() ? nullptr : &*found;
}

LeaderState::Follower LeaderState::fresh_follower(NodeId node, MonotonicTime now) const {
  return {.id = node, .caught_up = has_node(state_.isr, node) ? now : kLongAgo};
}

void LeaderState::on_fetch(NodeId node, std::int64_t broker_epoch, const Progress& progress) {
  Follower* const follower = find(node);
  if (follower == nullptr || broker_epoch < follower->broker_epoch) {
    return;
  }
  if (broker_epoch > follower->broker_epoch) {
    *follower = {.id = node, .broker_epoch = broker_epoch, .caught_up = follower->caught_up};
  }
  follower->log_start = std::max(follower->log_start, progress.log_start);
  follower->validated_end = std::max(follower->validated_end, progress.log_end);
  follower->durable_end =
      std::max(follower->durable_end, std::min(progress.durable_end, progress.log_end));
}

void LeaderState::on_ack(NodeId node, std::int64_t broker_epoch, Offset durable_end) {
  Follower* const follower = find(node);
  if (follower != nullptr && broker_epoch >= 0 && follower->broker_epoch == broker_epoch) {
    follower->durable_end = std::max(follower->durable_end, durable_end);
  }
}

void LeaderState::on_reply(std::int32_t partition_epoch, std::int16_t code, MonotonicTime now) {
  if (!pending_ || partition_epoch != state_.partition_epoch) {
    return;
  }
  next_proposal_ = now + settings_.retry_backoff;
  if (code == protocol::error::kIneligibleReplica) {
    pending_.reset();
  } else {
    // No other answer proves that the change is not committed, and it may come from a deposed
    // controller (KAFKA-14154). It is repeated until the metadata decides.
    pending_->is_in_flight = false;
  }
}

LeaderState::Decision LeaderState::review(const Progress& own, const PeerTable& peers,
                                          MonotonicTime now) {
  for (Follower& follower : followers_) {
    const PeerTable::State peer = peers.state(follower.id);
    if (follower.broker_epoch >= 0 && follower.broker_epoch != peer.broker_epoch) {
      follower = fresh_follower(follower.id, now);
    }
    follower.has_full_disk = now < peer.disk_full_until;
    track_lag(follower, own.log_end, peer.last_heard, now);
  }
  Decision decision{.high_watermark = high_watermark(own, peers, now)};
  if (now < next_proposal_ || (pending_ && pending_->is_in_flight)) {
    return decision;
  }
  decision.proposal = pending_ ? pending_->isr : wanted_isr(decision.high_watermark, peers, now);
  if (decision.proposal) {
    WEIR_ASSERT(decision.proposal->front().id == settings_.self);
    pending_ = Pending{.isr = *decision.proposal};
  }
  return decision;
}

bool LeaderState::is_in_maximal_isr(NodeId node) const {
  return has_node(state_.isr, node) ||
         (pending_ &&
          std::ranges::find(pending_->isr, node, &IsrChange::Member::id) != pending_->isr.end());
}

bool LeaderState::is_lagging(const Follower& follower, MonotonicTime now) const {
  return now - follower.caught_up > settings_.lag_max;
}

bool LeaderState::may_join(const Follower& follower, const PeerTable& peers,
                           MonotonicTime now) const {
  if (follower.broker_epoch < 0 || is_lagging(follower, now) ||
      (follower.has_full_disk && state_.isr.size() >= min_isr_)) {
    return false;
  }
  const PeerTable::State peer = peers.state(follower.id);
  return peer.is_active && now - peer.last_heard <= settings_.session_timeout;
}

// A member with a full disk would delay all commits until it lags. It stays if min ISR needs it,
// because internal topics can still use its disk reserve.
NodeIds LeaderState::leaving_members(MonotonicTime now) const {
  NodeIds leaving;
  for (const Follower& follower : followers_) {
    if (has_node(state_.isr, follower.id) && is_lagging(follower, now)) {
      leaving.push_back(follower.id);
    }
  }
  for (const Follower& follower : followers_) {
    if (follower.has_full_disk && has_node(state_.isr, follower.id) &&
        !has_node(leaving, follower.id) && state_.isr.size() > min_isr_ + leaving.size()) {
      leaving.push_back(follower.id);
    }
  }
  return leaving;
}

// A replica that leaves an ISR which is then below min ISR becomes eligible for leadership
// (KIP-966). That is safe only because nothing is committed from that moment on.
Offset LeaderState::high_watermark(const Progress& own, const PeerTable& peers,
                                   MonotonicTime now) const {
  if (state_.isr.size() < min_isr_ || (pending_ && pending_->isr.size() < min_isr_)) {
    return own.high_watermark;
  }
  Offset end = own.durable_end;
  for (const Follower& follower : followers_) {
    // Unless commits wait for a follower that is about to join, it may never reach the watermark.
    const bool is_close = now - follower.caught_up <= settings_.session_timeout / 2;
    if (is_in_maximal_isr(follower.id) || (is_close && may_join(follower, peers, now))) {
      end = std::min(end, follower.acknowledged());
    }
  }
  return std::max(end, own.high_watermark);
}

// A proposal either adds or removes replicas; it adds first, so that writes stay possible.
std::optional<std::vector<IsrChange::Member>> LeaderState::wanted_isr(Offset committed_end,
                                                                      const PeerTable& peers,
                                                                      MonotonicTime now) const {
  const auto is_member = [this](const Follower& one) { return has_node(state_.isr, one.id); };
  const auto joins = [&](const Follower& one) {
    return !is_member(one) && one.acknowledged() >= committed_bound(committed_end) &&
           may_join(one, peers, now);
  };
  const NodeIds leaving = leaving_members(now);
  const bool expands = std::ranges::any_of(followers_, joins);
  if (!expands && leaving.empty()) {
    return std::nullopt;
  }
  std::vector<IsrChange::Member> isr = {{settings_.self, peers.state(settings_.self).broker_epoch}};
  for (const Follower& follower : followers_) {
    if (is_member(follower) ? expands || !has_node(leaving, follower.id) : joins(follower)) {
      isr.push_back({follower.id, follower.broker_epoch});
    }
  }
  return isr;
}

// Below min ISR, the members of the ELR can be elected too.
Offset LeaderState::replicated_end(Offset high_watermark) const {
  Offset end = state_.isr.size() < min_isr_ ? kNoOffset : high_watermark;
  for (const Follower& follower : followers_) {
    if (may_be_elected(follower.id)) {
      end = std::min(end, follower.acknowledged());
    }
  }
  return end;
}

bool LeaderState::is_needed_below(Offset end) const {
  return std::ranges::any_of(followers_, [end](const Follower& follower) {
    return follower.broker_epoch >= 0 && follower.validated_end < end;
  });
}

}  // namespace weir::log
