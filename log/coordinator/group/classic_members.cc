#include "log/coordinator/group/classic_members.h"

#include "log/coordinator/group/group_migration.h"
#include "log/coordinator/group/member_heartbeats.h"
#include "log/coordinator/group/reconciliation.h"

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

JoinGroupAnswer refused_join(GroupError error, const std::string& member_id) {
  JoinGroupAnswer answer;
  answer.error = error;
  answer.member_id = member_id;
  return answer;
}

// The subscription under the first protocol that all classic members support.
std::optional<ConsumerSubscription> supported_subscription(const ModernGroup& group,
                                                           const JoinGroupRequest& request) {
  const auto offered = std::ranges::find_if(request.protocols, [&group](const GroupProtocol& one) {
    return group.all_support(one.name);
  });
  if (request.protocol_type != kConsumerProtocolType || offered == request.protocols.end()) {
    return std::nullopt;
  }
  Result<ConsumerSubscription> subscription = decode_subscription(offered->metadata);
  if (!subscription.ok() || needs_client_assignor(offered->name, *subscription)) {
    return std::nullopt;
  }
  return std::move(*subscription);
}

// `replaced` receives the id of a static member whose place the new one takes.
GroupError admit_classic_member(GroupUpdate& update, const JoinGroupRequest& request,
                                const std::string& member_id, std::string& replaced) {
  const ModernGroup& group = update.group();
  if (request.instance_id && !request.member_id.empty()) {
    return group.check_member(member_id, request.instance_id);
  }
  if (const std::string* holder =
          request.instance_id ? group.static_member(*request.instance_id) : nullptr) {
    replaced = *holder;
    update.rename_member(replaced, member_id);
  }
  if (group.members().contains(member_id)) {
    return GroupError::kNone;
  }
  if (update.groups().config().modern.migration_policy == "disabled") {
    return GroupError::kInconsistentGroupProtocol;
  }
  if (const GroupStatus room = update.groups().check_room(group); !room.ok()) {
    return room.error;
  }
  return request.member_id.empty() && !request.instance_id && request.requires_known_id
             ? GroupError::kMemberIdRequired
             : GroupError::kNone;
}

MemberMetadata classic_metadata(const JoinGroupRequest& request,
                                const ConsumerSubscription& subscription) {
  return {.instance_id = request.instance_id,
          .rack = subscription.rack,
          .client_id = request.client_id,
          .client_host = request.client_host,
          .topics = {subscription.topics.begin(), subscription.topics.end()},
          .rebalance_timeout_ms = request.rebalance_timeout_ms < 0 ? request.session_timeout_ms
                                                                   : request.rebalance_timeout_ms,
          .session_timeout_ms = request.session_timeout_ms,
          .protocols = request.protocols};
}

GroupError check_classic_member(const ModernGroup& group, const GroupIdentity& who) {
  if (const GroupError error = group.check_member(who.member_id, who.instance_id);
      error != GroupError::kNone) {
    return error;
  }
  if (!group.get<MemberMetadata>(who.member_id).is_classic()) {
    return GroupError::kUnknownMemberId;
  }
  return who.generation == group.get<MemberAssignment>(who.member_id).epoch
             ? GroupError::kNone
             : GroupError::kIllegalGeneration;
}

bool must_rejoin(const ModernGroup& group, const std::string& member_id) {
  const MemberAssignment& current = group.get<MemberAssignment>(member_id);
  if (current.epoch < group.epoch() || current.state == MemberState::kRevoking) {
    return true;
  }
  return current.state == MemberState::kWaiting &&
         std::ranges::none_of(
             group.get<MemberTarget>(member_id).partitions, [&](const TopicIdPartition& partition) {
               return !current.assigned.contains(partition) && group.is_held(partition);
             });
}

GroupError ask_to_rejoin(ModernGroups& groups, const ModernGroup& group,
                         const std::string& member_id, GroupTime now) {
  if (!groups.timers().is_set({group.id(), member_id, MemberTimer::Kind::kRebalance})) {
    groups.start_rebalance_timer(group, member_id, now);
  }
  return GroupError::kRebalanceInProgress;
}

}  // namespace

JoinGroupAnswer join_consumer_group(ModernGroups& groups, const JoinGroupRequest& request,
                                    GroupTime now, GroupEffects& out) {
  if (request.session_timeout_ms < groups.config().session_timeout_min_ms ||
      request.session_timeout_ms > groups.config().session_timeout_max_ms) {
    return refused_join(GroupError::kInvalidSessionTimeout, request.member_id);
  }
  GroupUpdate update(groups, request.group, GroupType::kConsumer, now);
  const ModernGroup& group = update.group();
  const std::optional<ConsumerSubscription> subscription = supported_subscription(group, request);
  if (!subscription) {
    return refused_join(GroupError::kInconsistentGroupProtocol, request.member_id);
  }
  const std::string member_id =
      request.member_id.empty() ? groups.new_member_id(group) : request.member_id;
  std::string replaced;
  if (const GroupError error = admit_classic_member(update, request, member_id, replaced);
      error != GroupError::kNone) {
    return refused_join(error,
                        error == GroupError::kMemberIdRequired ? member_id : request.member_id);
  }
  const GroupSettings settings = groups.settings_of(request.group);
  reconcile_member(update, member_id, classic_metadata(request, *subscription),
                   with_topic_ids(subscription->owned, groups.host()), settings);
  JoinGroupAnswer answer;
  answer.generation = group.get<MemberAssignment>(member_id).epoch;
  answer.protocol_type = kConsumerProtocolType;
  answer.protocol = request.protocols.front().name;
  answer.member_id = member_id;
  const bool is_downgrade = !replaced.empty() && should_downgrade(update);
  const GroupStatus status =
      is_downgrade ? commit_downgrade(update, replaced, out) : update.commit();
  if (!status.ok()) {
    return refused_join(status.error, request.member_id);
  }
  if (!is_downgrade) {  // otherwise its sync tells it to join the classic group's rebalance
    groups.restart_session(group, member_id, settings, now);
    groups.start_rebalance_timer(group, member_id, now);
  }
  return answer;
}

SyncGroupAnswer sync_consumer_group(ModernGroups& groups, const SyncGroupRequest& request,
                                    GroupTime now) {
  const ModernGroup& group = *groups.find(request.group);
  const std::string& member_id = request.member_id;
  if (const GroupError error = check_classic_member(
          group, {request.group, request.generation, member_id, request.instance_id});
      error != GroupError::kNone) {
    return {error, {}, {}, {}};
  }
  const MemberMetadata& member = group.get<MemberMetadata>(member_id);
  const std::string protocol = request.protocol.value_or(member.protocols.front().name);
  if ((request.protocol_type && *request.protocol_type != kConsumerProtocolType) ||
      member.protocol(protocol) == nullptr) {
    return {GroupError::kInconsistentGroupProtocol, {}, {}, {}};
  }
  // A member that is revoking has to learn what it keeps.
  if (const MemberAssignment& current = group.get<MemberAssignment>(member_id);
      current.epoch < group.get<TargetEpoch>().epoch && current.state != MemberState::kRevoking) {
    return {ask_to_rejoin(groups, group, member_id, now), {}, {}, {}};
  }
  groups.cancel_rebalance_timer(group, member_id);
  groups.restart_session(group, member_id, {}, now);
  return {GroupError::kNone, std::string(kConsumerProtocolType), protocol,
          classic_assignment_of(group, member_id, groups.host())};
}

GroupError heartbeat_consumer_group(ModernGroups& groups, const GroupIdentity& who, GroupTime now) {
  const ModernGroup& group = *groups.find(who.group);
  if (const GroupError error = check_classic_member(group, who); error != GroupError::kNone) {
    return error;
  }
  groups.restart_session(group, who.member_id, {}, now);
  {
    // No leader watches the topics. After a failure, the next heartbeat tries again.
    GroupUpdate update(groups, who.group, GroupType::kConsumer, now);
    update_group_epoch(update, EpochChange::kIfTopicsChanged);
    update.commit();
  }
  return must_rejoin(group, who.member_id) ? ask_to_rejoin(groups, group, who.member_id, now)
                                           : GroupError::kNone;
}

std::vector<GroupError> leave_consumer_group(ModernGroups& groups, const std::string& id,
                                             std::span<const LeavingMember> members, GroupTime now,
                                             GroupEffects& out) {
  const ModernGroup& group = *groups.find(id);
  std::vector<GroupError> answers;
  std::set<std::string> leaving;
  for (const LeavingMember& member : members) {
    const std::string* holder = member.member_id.empty() && member.instance_id
                                    ? group.static_member(*member.instance_id)
                                    : nullptr;
    const std::string& member_id = holder != nullptr ? *holder : member.member_id;
    answers.push_back(group.check_member(member_id, member.instance_id));
    if (answers.back() == GroupError::kNone) {
      leaving.insert(member_id);
    }
  }
  if (!leaving.empty()) {
    const std::vector<std::string> ids(leaving.begin(), leaving.end());
    std::ranges::replace(answers, GroupError::kNone,
                         remove_members(groups, id, ids, "it left", now, out).error);
  }
  return answers;
}

}  // namespace weir::log
