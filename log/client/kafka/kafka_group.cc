#include "log/client/kafka/kafka_group.h"

#include <weir/runtime/logger.h>

namespace weir::log::kafka {
namespace {

// An eager member that would rather be cooperative offers this before range. The group selects it
// only if every member offers it, which tells all of them at once that they can switch.
constexpr const char* kUpgradeAssignor = "roundrobin";
// How long a member that has switched waits for the others to leave the eager group.
constexpr Duration kUpgradeWait = std::chrono::seconds(30);
constexpr int kUpgradesMax = 3;
// The group can change its protocol while a member is switching to it.
constexpr int kCooperativeSwitchesMax = 4;
// Time for the other members to begin the second round of a cooperative rebalance.
constexpr Duration kSecondRoundWait = std::chrono::seconds(2);

}  // namespace

Status KafkaGroup::join(std::vector<std::string> topics, std::string user_data,
                        GroupListener& listener) {
  if (!user_data.empty()) {
    return Error(Errc::kUnsupported, "cannot join group " + id_ +
                                         ": librdkafka cannot send user data with a subscription");
  }
  const bool drops_topic =
      !std::ranges::all_of(std::exchange(subscription_, std::move(topics)),
                           [this](const std::string& topic) { return subscribes_to(topic); });
  if (member_) {
    needs_new_member_ |= drops_topic && is_replaceable();
    WEIR_TRY(needs_new_member_ ? Status() : member_->subscription().set(subscription_));
  } else {
    WEIR_TRY(prefers_cooperative() ? start_member({"cooperative-sticky"})
                                   : start_member(options_.assignors));
  }
  listener_ = &listener;
  return {};
}

Status KafkaGroup::start_member(std::vector<std::string> assignors) {
  GroupOptions options = options_;
  options.assignors = std::move(assignors);
  WEIR_TRY_ASSIGN(auto member, GroupMember::create(context_, id_, options, waker_));
  WEIR_TRY(member->subscription().set(subscription_));
  forget_membership();
  offers_upgrade_ = prefers_cooperative() && options.assignors.front() == kUpgradeAssignor;
  member_ = std::move(member);
  last_member_id_.clear();
  needs_new_member_ = false;
  assignors_ = std::move(options.assignors);
  return {};
}

// A librdkafka client cannot offer an eager and a cooperative assignor together.
Status KafkaGroup::switch_assignor(Error refusal) {
  if (!upgrade_ends_.expired()) {
    return {};  // librdkafka joins again
  }
  if (!options_.assignors.empty() ||
      switches_ >= (prefers_cooperative() ? kCooperativeSwitchesMax : 1)) {
    return refusal;
  }
  ++switches_;
  if (!member_->is_cooperative()) {
    return start_member({"cooperative-sticky"});
  }
  if (!prefers_cooperative()) {
    return start_member({"range"});
  }
  WEIR_INFO("other members rebalance eagerly, so every rebalance pauses all partitions group={}",
            id_);
  // A static member stays in the eager group after it has closed, and would keep the others out.
  return upgrades_tried_ >= kUpgradesMax || !options_.instance_id.empty()
             ? start_member({"range"})
             : start_member({kUpgradeAssignor, "range"});
}

bool KafkaGroup::may_become_cooperative() {
  if (!offers_upgrade_) {
    return false;
  }
  const Result<GroupDescription> group = coordinators_.describe(id_);
  return group.ok() && group->assignor == kUpgradeAssignor;
}

// Requires: the listener has no partitions, as before each assignment of an eager member.
Status KafkaGroup::become_cooperative() {
  WEIR_INFO("all members can rebalance cooperatively; rejoining group={}", id_);
  member_.reset();
  ++upgrades_tried_;
  switches_ = 0;
  upgrade_ends_ = Deadline(kUpgradeWait);
  return start_member({"cooperative-sticky"});
}

Status KafkaGroup::poll() {
  while (member_) {
    Result<std::optional<Rebalance>> next = member_->next_rebalance();
    if (!next.ok() && member_->has_wrong_assignor()) {
      return switch_assignor(std::move(next).error());
    }
    if (!next.ok() && next.error().code() == Errc::kFenced && !last_member_id_.empty()) {
      return restart_unless_replaced(std::move(next).error());
    }
    WEIR_TRY_ASSIGN(const std::optional<Rebalance> rebalance, std::move(next));
    if (!rebalance) {
      break;
    }
    if (rebalance->kind == Rebalance::Kind::kAssigned && may_become_cooperative()) {
      return become_cooperative();
    }
    WEIR_TRY(deliver(*rebalance));
  }
  check_inherited_assignment();
  WEIR_TRY(member_ && !needs_new_member_ && member_->subscription().poll() ? follow_topics()
                                                                           : Status());
  return member_ && needs_new_member_ ? replace_member() : Status();
}

Status KafkaGroup::follow_topics() {
  Subscription& subscription = member_->subscription();
  const auto is_gone = [&](const TopicPartition& partition) {
    return subscription.was_deleted(partition.topic);
  };
  std::vector<TopicPartition> lost;
  std::ranges::copy_if(owned_, std::back_inserter(lost), is_gone);
  if (lost.empty()) {
    // A member without an id is joining anyway, and a subscription can then fail an assertion.
    return member_->has_id() ? subscription.renew() : Status();
  }
  std::erase_if(owned_, is_gone);
  needs_new_member_ = true;  // this one would keep them, and not report them if the topic returns
  listener_->on_lost(lost);
  return {};
}

Result<bool> KafkaGroup::has_ownerless_partitions() {
  WEIR_TRY_ASSIGN(const GroupDescription group, coordinators_.describe(id_));
  std::int64_t ownerless = 0;
  for (const std::string& name : subscription_) {
    WEIR_TRY_ASSIGN(const TopicInfo topic, topics_.find(name));
    ownerless += topic.description.partitions;
    for (const GroupMemberDescription& member : group.members) {
      ownerless -= std::ranges::count(member.partitions, name, &TopicPartition::topic);
    }
  }
  return group.state == "Stable" && ownerless > 0;
}

// A cooperative member that gives up partitions must join again, so that they get a new owner. If a
// static one restarts before that, it inherits the smaller assignment without a rebalance.
void KafkaGroup::check_inherited_assignment() {
  if (!inheritance_check_.has_value() || !inheritance_check_->expired()) {
    return;
  }
  inheritance_check_.reset();
  const Result<bool> is_incomplete = has_ownerless_partitions();
  if (!is_incomplete.ok() && is_retriable(is_incomplete.error().code())) {
    inheritance_check_.emplace(kSecondRoundWait);
  } else if (is_incomplete.ok() && *is_incomplete) {
    WEIR_INFO("a restart interrupted a rebalance, and partitions have no owner; rejoining group={}",
              id_);
    needs_new_member_ = true;
  }
}

// A cooperative librdkafka member that drops a topic can report its partitions as lost, and sometimes
// never joins again while its heartbeats continue.
Status KafkaGroup::replace_member() {
  if (!owned_.empty()) {
    listener_->on_revoked(std::vector<TopicPartition>(owned_.begin(), owned_.end()));
  }
  forget_membership();
  member_->give_up_instance();  // its successor would get the same assignment
  member_.reset();
  return start_member(assignors_);
}

// If a JoinGroup response says that the member is unknown, librdkafka joins under a new id and keeps
// the partitions of a static cooperative member, although others may have owned them meanwhile.
bool KafkaGroup::was_expelled(const GroupMetadata& member) const {
  return !owned_.empty() && member.member_id != assigned_member_id_;
}

// Only a new client forgets the partitions, and so reports them when they are assigned again.
Status KafkaGroup::restart_expelled() {
  const std::vector<TopicPartition> lost(owned_.begin(), owned_.end());
  forget_membership();
  if (!lost.empty()) {
    listener_->on_lost(lost);
  }
  member_.reset();
  return start_member(assignors_);
}

// After a timeout librdkafka forgets its member id, but sends heartbeats until the loss is
// acknowledged. A coordinator that still lists the static member takes them for a duplicate's.
Status KafkaGroup::restart_unless_replaced(Error fenced) {
  const Result<GroupDescription> group = coordinators_.describe(id_);
  if (!group.ok()) {
    return is_retriable(group.error().code()) ? group.status() : Status(std::move(fenced));
  }
  const bool is_replaced = std::ranges::any_of(group->members, [this](const auto& member) {
    return member.instance_id == options_.instance_id && member.member_id != last_member_id_;
  });
  return is_replaced ? std::move(fenced) : restart_expelled();
}

Status KafkaGroup::deliver(const Rebalance& rebalance) {
  const GroupMetadata member = member_->metadata();
  if (rebalance.kind != Rebalance::Kind::kLost && was_expelled(member)) {
    return restart_expelled();
  }
  inheritance_check_.reset();
  if (rebalance.kind == Rebalance::Kind::kAssigned) {
    if (std::exchange(may_inherit_, false) && member_->is_cooperative() &&
        !options_.instance_id.empty() && !rebalance.partitions.empty()) {
      inheritance_check_.emplace(kSecondRoundWait);
    }
    switches_ = 0;
    upgrade_ends_ = Deadline(Duration::zero());
    last_member_id_ = assigned_member_id_ = member.member_id;
    owned_.insert(rebalance.partitions.begin(), rebalance.partitions.end());
    // A broker gives a restarted static member its old assignment, whatever it subscribes to.
    needs_new_member_ |= is_replaceable() && !options_.instance_id.empty() &&
                         !std::ranges::all_of(owned_, [this](const TopicPartition& partition) {
                           return subscribes_to(partition.topic);
                         });
    listener_->on_assigned(rebalance.partitions);
    return {};
  }
  if (!rebalance.partitions.empty() && rebalance.kind == Rebalance::Kind::kRevoked) {
    listener_->on_revoked(rebalance.partitions);
  } else if (!rebalance.partitions.empty()) {
    listener_->on_lost(rebalance.partitions);
  }
  for (const TopicPartition& partition : rebalance.partitions) {
    owned_.erase(partition);
  }
  // If librdkafka notices the deletion of a topic first, only its partitions are lost.
  if (rebalance.kind == Rebalance::Kind::kLost && owned_.empty()) {
    forget_membership();
  }
  return {};
}

void KafkaGroup::forget_membership() {
  assigned_member_id_.clear();
  inheritance_check_.reset();
  owned_.clear();
  if (watch_) {
    watch_->forget();
  }
}

Status KafkaGroup::leave() {
  forget_membership();
  member_.reset();
  may_inherit_ = true;
  switches_ = 0;
  upgrade_ends_ = Deadline(Duration::zero());
  return {};
}

Status KafkaGroup::commit(std::span<const PartitionOffset> offsets) {
  if (offsets.empty()) {
    return {};
  }
  WEIR_TRY(topics_.check_commit(offsets));
  if (!member_) {
    return coordinators_.commit(id_, offsets);
  }
  WEIR_TRY(check_not_rejoining());
  if (was_expelled(member_->metadata())) {
    return Error(Errc::kFenced, "cannot commit the offsets of group " + id_ +
                                    ": this member was removed from it; poll to join it again");
  }
  return member_->commit(offsets);
}

// A cooperative member keeps working while it rejoins. librdkafka would queue its commit behind the
// JoinGroup request, with the old generation, and give up all partitions when that is rejected.
Status KafkaGroup::check_not_rejoining() {
  if (!options_.prefers_cooperative || !member_->is_cooperative() || member_->is_in_step()) {
    return {};
  }
  const Result<GroupDescription> group = coordinators_.describe(id_);
  if (!group.ok()) {
    return is_retriable(group.error().code()) ? group.status() : Status();
  }
  if (group->state.ends_with("Rebalance")) {
    return Error(Errc::kTimedOut, "cannot commit the offsets of group " + id_ +
                                      " while it rebalances; poll, then commit again");
  }
  return {};
}

Duration KafkaGroup::assured_time() {
  if (!member_ || assigned_member_id_.empty()) {
    return Duration::zero();
  }
  if (!watch_) {
    watch_ = std::make_unique<MembershipWatch>(coordinators_, id_);
  }
  return std::min(watch_->assured_time(assigned_member_id_, member_->listed_term()),
                  member_->time_without_poll());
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
  GroupMetadata member = member_ ? member_->metadata() : GroupMetadata{id_, -1, ""};
  if (was_expelled(member)) {
    member.generation = -1;
  }
  return member;
}

}  // namespace weir::log::kafka
