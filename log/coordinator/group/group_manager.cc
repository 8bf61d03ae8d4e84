#include "log/coordinator/group/group_manager.h"

#include "log/coordinator/group/classic_members.h"
#include "log/coordinator/group/group_migration.h"
#include "log/coordinator/group/member_heartbeats.h"
#include "log/coordinator/group/modern_group_views.h"
#include "log/coordinator/group/share_group_topics.h"

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

bool is_consumer_group(const ModernGroup* group) {
  return group != nullptr && group->type() == GroupType::kConsumer;
}

GroupError erase_modern_group(ModernGroups& groups, const ModernGroup& group) {
  GroupUpdate update(groups, group.id(), group.type(), {});
  update.erase_group();
  return update.commit().error;
}

// Whether the member has held all the partitions since `epoch` (KIP-1251).
bool has_held_since(const MemberAssignment& current, std::int32_t epoch,
                    std::span<const PartitionOffset> offsets, const GroupHost& host) {
  std::vector<TopicPartition> names;
  for (const PartitionOffset& offset : offsets) {
    names.push_back(offset.first);
  }
  return std::ranges::all_of(with_topic_ids(names, host), [&](const TopicIdPartition& partition) {
    const PartitionEpochs& held =
        current.assigned.contains(partition) ? current.assigned : current.revoking;
    const auto found = held.find(partition);
    return found != held.end() && found->second <= epoch;
  });
}

GroupError check_consumer_commit(const ModernGroup& group, const GroupIdentity& who,
                                 std::span<const PartitionOffset> offsets, bool transactional,
                                 const GroupHost& host) {
  const bool is_anonymous = who.member_id.empty() && !who.instance_id;
  if (who.generation < 0 && (group.members().empty() || (transactional && is_anonymous))) {
    return GroupError::kNone;
  }
  if (const GroupError error = group.check_member(who.member_id, who.instance_id);
      error != GroupError::kNone) {
    return error;
  }
  const bool is_classic = group.get<MemberMetadata>(who.member_id).is_classic();
  if (!transactional && !is_classic && !who.knows_member_epochs) {
    return GroupError::kUnsupportedVersion;
  }
  const MemberAssignment& current = group.get<MemberAssignment>(who.member_id);
  if (who.generation == current.epoch ||
      (who.generation < current.epoch && has_held_since(current, who.generation, offsets, host))) {
    return GroupError::kNone;
  }
  return is_classic || transactional ? GroupError::kIllegalGeneration
                                     : GroupError::kStaleMemberEpoch;
}

}  // namespace

GroupManager::GroupManager(const GroupConfig& config, GroupHost& host)
    : host_(host),
      classic_(config),
      modern_(std::make_unique<ModernGroups>(config, host, classic_)) {}

GroupManager::~GroupManager() = default;

// --- Loading

Status GroupManager::replay(const RecordView& record) {
  return modern_->replay(record);
}

void GroupManager::load(const std::string& group, const GroupValue& value, GroupTime now,
                        GroupEffects& out) {
  classic_.load(group, value, now, out);
}

void GroupManager::finish_loading(GroupTime now, GroupEffects& out) {
  modern_->finish_loading(now, out);
}

void GroupManager::unload(const std::string& group, GroupEffects& out) {
  classic_.unload(group, out);
  modern_->unload(group);
}

// --- Membership. A share group is unknown to the classic coordinator, which gives the right errors.

void GroupManager::join(const JoinGroupRequest& request, RequestToken token, GroupTime now,
                        GroupEffects& out) {
  const ModernGroup* group = modern_->find(request.group);
  if (is_consumer_group(group) && !group->members().empty()) {
    JoinGroupAnswer answer = join_consumer_group(*modern_, request, now, out);
    out.emplace_back(AnswerJoin{token, std::move(answer), true});
    return;
  }
  JoinGroupAnswer refusal;
  if (is_consumer_group(group)) {
    refusal.error = request.member_id.empty() ? erase_modern_group(*modern_, *group)
                                              : GroupError::kUnknownMemberId;
  } else if (group != nullptr) {
    refusal.error = GroupError::kInconsistentGroupProtocol;
  }
  if (refusal.error == GroupError::kNone) {
    classic_.join(request, token, now, out);
  } else {
    refusal.member_id = request.member_id;
    out.emplace_back(AnswerJoin{token, std::move(refusal)});
  }
}

void GroupManager::sync(const SyncGroupRequest& request, RequestToken token, GroupTime now,
                        GroupEffects& out) {
  if (is_consumer_group(modern_->find(request.group))) {
    out.emplace_back(AnswerSync{token, sync_consumer_group(*modern_, request, now), true});
  } else {
    classic_.sync(request, token, now, out);
  }
}

GroupError GroupManager::heartbeat(const GroupIdentity& who, GroupTime now) {
  return is_consumer_group(modern_->find(who.group)) ? heartbeat_consumer_group(*modern_, who, now)
                                                     : classic_.heartbeat(who, now);
}

std::vector<GroupError> GroupManager::leave(const std::string& group,
                                            std::span<const LeavingMember> members, GroupTime now,
                                            GroupEffects& out) {
  return is_consumer_group(modern_->find(group))
             ? leave_consumer_group(*modern_, group, members, now, out)
             : classic_.leave(group, members, now, out);
}

bool GroupManager::is_between_assignments(const GroupIdentity& who) const {
  return classic_.is_between_assignments(who);
}

HeartbeatAnswer GroupManager::heartbeat(const MemberHeartbeat& request, GroupTime now,
                                        GroupEffects& out) {
  return serve_heartbeat(*modern_, request, now, out);
}

// --- Offsets

GroupError GroupManager::commit(const GroupIdentity& who, std::span<const PartitionOffset> offsets,
                                bool transactional, GroupTime now) {
  const ModernGroup* group = modern_->find(who.group);
  if (group == nullptr) {
    return classic_.commit(who, transactional, now);
  }
  if (group->type() == GroupType::kShare) {
    return GroupError::kGroupIdNotFound;
  }
  return check_consumer_commit(*group, who, offsets, transactional, host_);
}

GroupError GroupManager::may_fetch_offsets(const GroupIdentity& who) const {
  const ModernGroup* group = modern_->find(who.group);
  if (!is_consumer_group(group) || (who.member_id.empty() && who.generation < 0)) {
    return GroupError::kNone;
  }
  const MemberMetadata* member = group->find<MemberMetadata>(who.member_id);
  if (member == nullptr) {
    return GroupError::kUnknownMemberId;
  }
  if (who.generation == group->get<MemberAssignment>(who.member_id).epoch) {
    return GroupError::kNone;
  }
  return member->is_classic() ? GroupError::kIllegalGeneration : GroupError::kStaleMemberEpoch;
}

GroupError GroupManager::may_delete_offsets(const std::string& group,
                                            const std::string& topic) const {
  const ModernGroup* modern = modern_->find(group);
  if (!is_consumer_group(modern)) {
    return classic_.may_delete_offsets(group, topic);
  }
  return modern->has_unresolved_regex() || modern->subscribes_to(topic)
             ? GroupError::kGroupSubscribedToTopic
             : GroupError::kNone;
}

GroupError GroupManager::remove(const std::string& group, GroupEffects& out) {
  const ModernGroup* modern = modern_->find(group);
  if (modern == nullptr) {
    return classic_.remove(group, out);
  }
  return !modern->members().empty() || has_share_state(*modern, host_)
             ? GroupError::kNonEmptyGroup
             : erase_modern_group(*modern_, *modern);
}

// --- Time

void GroupManager::appended(AppendId id, bool durable, GroupTime now, GroupEffects& out) {
  classic_.appended(id, durable, now, out);
}

// A downgrade can make a classic timer due, but no classic timer affects the other groups.
void GroupManager::tick(GroupTime now, GroupEffects& out) {
  expire_members(*modern_, now, out);
  classic_.tick(now, out);
}

std::optional<MonotonicTime> GroupManager::next_deadline() const {
  const std::optional<MonotonicTime> classic = classic_.next_deadline();
  const std::optional<MonotonicTime> modern = modern_->timers().next_deadline();
  return !classic || (modern && *modern < *classic) ? modern : classic;
}

// --- Descriptions

ModernGroupDescription GroupManager::describe(const std::string& group, GroupType type) const {
  GroupStatus status = modern_->require(group, type);
  return status.ok() ? description_of(*modern_->find(group), host_)
                     : ModernGroupDescription{.status = std::move(status)};
}

GroupSnapshot GroupManager::snapshot(const std::string& group) const {
  const ModernGroup* modern = modern_->find(group);
  return modern != nullptr ? snapshot_of(*modern, host_) : classic_.snapshot(group);
}

std::vector<std::string> GroupManager::groups() const {
  std::vector<std::string> ids = classic_.groups();
  for (const auto& [id, group] : modern_->all()) {
    ids.push_back(id);
  }
  std::ranges::sort(ids);
  return ids;
}

bool GroupManager::knows(const std::string& group) const {
  return classic_.knows(group) || modern_->find(group) != nullptr;
}

}  // namespace weir::log
