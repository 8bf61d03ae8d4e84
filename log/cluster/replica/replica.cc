#include "log/cluster/replica/replica.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <utility>

namespace weir::log {

void Replica::set_metadata(const MetadataDelta::Changed& metadata, MonotonicTime now) {
  WEIR_ASSERT(view_ == nullptr || metadata.state.leader_epoch == epoch());
  metadata_ = metadata;
  if (leader_) {
    leader_->set_metadata(metadata.state, metadata.min_isr, now);
    view_->set_in_sync(*leader_);
  }
}

Status Replica::take_role(std::shared_ptr<ReplicaLog> log, std::shared_ptr<DeletionGuard> guard,
                          std::shared_ptr<const RemoteExtent> remote, const EpochView::Node& node,
                          const LeaderState::Settings& settings) {
  WEIR_ASSERT(view_ == nullptr);
  WEIR_ASSERT(!leader_);
  WEIR_ASSERT(!follower_);
  const bool leads = state().leader == node.id;
  if (leads) {
    WEIR_TRY(log->set_leader_epoch(epoch()));
  }
  log_ = std::move(log);
  guard_ = std::move(guard);
  remote_ = std::move(remote);
  if (refused_ == nullptr) {
    refused_ = std::make_shared<RefusedBatches>(node.clock);
  }
  view_ = std::make_shared<EpochView>(node, key_, log_, epoch(),
                                      leads ? EpochView::Role::kLeader : EpochView::Role::kFollower,
                                      refused_);
  if (leads) {
    reviewed_high_watermark_ = Offset(0);
    leader_.emplace(settings, state(), metadata_.min_isr, log_->offsets().log_end,
                    node.clock.monotonic());
    view_->set_in_sync(*leader_);
  } else {
    follower_ = FollowerState();
  }
  return {};
}

bool Replica::extend_leadership(const MetadataDelta::Changed& metadata, MonotonicTime now) {
  const PartitionImage& next = metadata.state;
  // Only a growth raises the epoch like this. A coordinator relies on the end of its view.
  if (!leader_ || next.leader != state().leader || next.leader_epoch != epoch().next() ||
      next.replicas != state().replicas || next.isr != state().isr || log_->options().internal ||
      !view_->extend_leadership(next.leader_epoch).ok()) {
    return false;
  }
  metadata_ = metadata;
  leader_ =
      LeaderState(leader_->settings(), state(), metadata_.min_isr, log_->offsets().log_end, now);
  view_->set_in_sync(*leader_);
  return true;
}

void Replica::end_role() {
  if (view_ != nullptr) {
    view_->end();
    guard_->release_all();
  }
  view_.reset();
  guard_.reset();
  remote_.reset();
  log_.reset();
  leader_.reset();
  follower_.reset();
}

std::optional<IsrChange> Replica::review(const PeerTable& peers, MonotonicTime now,
                                         Watermark watermark) {
  WEIR_ASSERT(leader_.has_value());
  const PartitionOffsets offsets = log_->offsets();
  WEIR_ASSERT(offsets.log_start <= offsets.high_watermark &&
              offsets.high_watermark <= offsets.log_end);
  WEIR_ASSERT(offsets.last_stable <= offsets.high_watermark);
  WEIR_ASSERT(offsets.high_watermark >= reviewed_high_watermark_);
  reviewed_high_watermark_ = offsets.high_watermark;
  LeaderState::Decision decision = leader_->review(
      {offsets.log_start, offsets.high_watermark, log_->durable_end(), offsets.log_end}, peers,
      now);
  WEIR_ASSERT(decision.high_watermark >= offsets.high_watermark);
  view_->set_in_sync(*leader_);
  if (decision.high_watermark > offsets.high_watermark && watermark == Watermark::kAdvance) {
    WEIR_ASSERT(decision.high_watermark <= log_->durable_end());
    WEIR_ASSERT(leader_->committed().isr.size() >= leader_->min_isr());
    log_->advance_high_watermark(decision.high_watermark);
  }
  if (!decision.proposal) {
    return std::nullopt;
  }
  return IsrChange{key_.topic_id, name().partition, epoch(), state().partition_epoch,
                   *std::move(decision.proposal)};
}

// The horizon is too high after an unclean election, or if its file was damaged. That must not empty
// a replica that the ISR counts on, or that can join it.
bool Replica::admit_follower(NodeId node, const FetchPosition& position, Duration patience) {
  WEIR_ASSERT(leader_.has_value());
  const Offset end(position.log_end);
  return guard_->admit(
      {.id = node,
       .durable_end = Offset(position.durable_end),
       .log_end = end,
       .is_empty = position.last_epoch < 0 && position.log_start >= position.log_end,
       .has_all_committed = leader_->may_be_elected(node) ||
                            end >= leader_->committed_bound(log_->offsets().high_watermark)},
      patience);
}

Offset Replica::deletion_horizon() const {
  WEIR_ASSERT(leader_.has_value());
  return std::min(guard_->horizon(), leader_->committed_bound(log_->offsets().high_watermark));
}

Status Replica::renew_view(const EpochView::Node& node, const std::function<Status()>& change) {
  WEIR_ASSERT(follower_.has_value());
  WEIR_ASSERT(!leader_);
  view_->end();
  Status changed = change();
  view_ =
      std::make_shared<EpochView>(node, key_, log_, epoch(), EpochView::Role::kFollower, refused_);
  return changed;
}

}  // namespace weir::log
