#include "log/client/kafka/kafka_group.h"

namespace weir::log::kafka {

Status KafkaGroup::join(std::vector<std::string> topics, std::string user_data,
                        GroupListener& listener) {
  if (!user_data.empty()) {
    return Error(Errc::kUnsupported, "cannot join group " + id_ +
                                         ": librdkafka cannot send user data with a subscription");
  }
  subscription_ = std::move(topics);
  WEIR_TRY(member_ ? member_->subscribe(subscription_) : start_member(options_));
  listener_ = &listener;
  return {};
}

Status KafkaGroup::start_member(const GroupOptions& options) {
  WEIR_TRY_ASSIGN(auto member, GroupMember::create(context_, id_, options, waker_));
  WEIR_TRY(member->subscribe(subscription_));
  member_ = std::move(member);
  return {};
}

// A librdkafka client cannot offer an eager and a cooperative assignor together.
Status KafkaGroup::switch_assignor() {
  GroupOptions options = options_;
  options.assignors = {member_->is_cooperative() ? "range" : "cooperative-sticky"};
  has_switched_ = true;
  return start_member(options);
}

Status KafkaGroup::poll() {
  while (member_) {
    Result<std::optional<Rebalance>> next = member_->next_rebalance();
    if (!next.ok() && member_->has_wrong_assignor() && options_.assignors.empty() &&
        !has_switched_) {
      return switch_assignor();
    }
    WEIR_TRY_ASSIGN(const std::optional<Rebalance> rebalance, std::move(next));
    if (!rebalance) {
      break;
    }
    if (rebalance->kind == Rebalance::Kind::kAssigned) {
      has_switched_ = false;
      listener_->on_assigned(rebalance->partitions);
    } else if (rebalance->partitions.empty()) {
      continue;
    } else if (rebalance->kind == Rebalance::Kind::kRevoked) {
      listener_->on_revoked(rebalance->partitions);
    } else {
      listener_->on_lost(rebalance->partitions);
    }
  }
  return {};
}

Status KafkaGroup::leave() {
  member_.reset();
  has_switched_ = false;
  return {};
}

Status KafkaGroup::commit(std::span<const PartitionOffset> offsets) {
  if (offsets.empty()) {
    return {};
  }
  WEIR_TRY(topics_.check_commit(offsets));
  return member_ ? member_->commit(offsets) : coordinators_.commit(id_, offsets);
}

// Not through the member, whose connection to the coordinator is blocked while it rejoins.
Result<std::vector<std::optional<CommittedOffset>>> KafkaGroup::read_offsets(
    std::span<const TopicPartition> partitions, PendingOffsets pending) {
  std::vector<std::optional<CommittedOffset>> offsets;
  if (partitions.empty()) {
    return offsets;
  }
  WEIR_TRY_ASSIGN(const auto stored, coordinators_.offsets(id_, partitions, pending));
  for (const TopicPartition& partition : partitions) {
    const auto found = stored.find(partition);
    offsets.push_back(found == stored.end() ? std::nullopt : std::optional(found->second));
  }
  return offsets;
}

GroupMetadata KafkaGroup::metadata() const {
  return member_ ? member_->metadata() : GroupMetadata{id_, -1, ""};
}

}  // namespace weir::log::kafka
