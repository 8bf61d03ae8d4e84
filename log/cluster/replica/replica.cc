#include "log/cluster/replica/replica.h"

#include <utility>

namespace weir::log {

void Replica::set_metadata(const MetadataDelta::Changed& metadata, MonotonicTime now) {
  metadata_ = metadata;
  if (leader_) {
    leader_->set_metadata(metadata.state, metadata.min_isr, now);
    view_->set_in_sync(*leader_);
  }
}

Status Replica::take_role(std::shared_ptr<ReplicaLog> log, const EpochView::Node& node,
                          const LeaderState::Settings& settings) {
  const bool leads = state().leader == node.id;
  if (leads) {
    WEIR_TRY(log->set_leader_epoch(epoch()));
  }
  log_ = std::move(log);
  view_ = std::make_shared<EpochView>(
      node, key_, log_, epoch(), leads ? EpochView::Role::kLeader : EpochView::Role::kFollower);
  if (leads) {
    leader_.emplace(settings, state(), metadata_.min_isr, log_->offsets().log_end,
                    node.clock.monotonic());
    view_->set_in_sync(*leader_);
  } else {
    follower_ = FollowerState();
  }
  return {};
}

void Replica::end_role() {
  if (view_ != nullptr) {
    view_->end();
  }
  view_.reset();
  log_.reset();
  leader_.reset();
  follower_.reset();
}

std::optional<IsrChange> Replica::review(const PeerTable& peers, MonotonicTime now) {
  const PartitionOffsets offsets = log_->offsets();
  LeaderState::Decision decision = leader_->review(
      {offsets.log_start, offsets.high_watermark, log_->durable_end(), offsets.log_end}, peers,
      now);
  view_->set_in_sync(*leader_);
  if (decision.high_watermark > offsets.high_watermark) {
    log_->advance_high_watermark(decision.high_watermark);
  }
  if (!decision.proposal) {
    return std::nullopt;
  }
  return IsrChange{key_.topic_id, name().partition, epoch(), state().partition_epoch,
                   *std::move(decision.proposal)};
}

Status Replica::renew_view(const EpochView::Node& node, const std::function<Status()>& change) {
  view_->end();
  Status changed = change();
  view_ = std::make_shared<EpochView>(node, key_, log_, epoch(), EpochView::Role::kFollower);
  return changed;
}

}  // namespace weir::log
