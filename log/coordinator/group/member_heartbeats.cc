#include "log/coordinator/group/member_heartbeats.h"

#include "log/coordinator/group/group_migration.h"
#include "log/coordinator/group/reconciliation.h"
#include "log/coordinator/group/regex_subscriptions.h"
#include "log/coordinator/group/share_group_topics.h"
#include "log/coordinator/group/target_assignors.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::log {
namespace {

// Null if there is none.
const char* join_mistake(const MemberHeartbeat& request) {
  if (request.type == GroupType::kShare) {
    return !request.topics || request.topics->empty() ? "a joining member must name its topics"
                                                      : nullptr;
  }
  if (!request.rebalance_timeout_ms) {
    return "a joining member must send its rebalance timeout";
  }
  if (!request.owned || !request.owned->empty()) {
    return "a joining member must send an empty list of owned partitions";
  }
  return !request.topics && !request.regex
             ? "a joining member must send topic names or a regular expression"
             : nullptr;
}

const char* heartbeat_mistake(const MemberHeartbeat& request) {
  if (request.group.empty()) {
    return "the group id is empty";
  }
  if (request.instance_id == "" || request.rack == "") {
    return "the instance id and the rack must be null or not empty";
  }
  if (request.epoch == kJoinEpoch) {
    return join_mistake(request);
  }
  if (request.member_id.empty()) {
    return "the member id is empty";
  }
  if (request.epoch < (request.instance_id ? kStaticLeaveEpoch : kLeaveEpoch)) {
    return "the member epoch is invalid; the lowest is -1, or -2 for a static member";
  }
  return nullptr;
}

GroupStatus check_heartbeat(const ModernGroups& groups, const MemberHeartbeat& request) {
  if (const char* mistake = heartbeat_mistake(request)) {
    return {GroupError::kInvalidRequest, mistake};
  }
  if (request.assignor && !is_consumer_assignor(*request.assignor)) {
    return {GroupError::kUnsupportedAssignor,
            fmt::format("assignor {:.200} does not exist; set group.remote.assignor to uniform or "
                        "range",
                        *request.assignor)};
  }
  const bool may_create =
      request.epoch == kJoinEpoch && groups.find(request.group) == nullptr &&
      (request.type == GroupType::kConsumer || !groups.is_classic(request.group));
  return may_create ? GroupStatus() : groups.require(request.group, request.type);
}

GroupStatus check_heartbeat_member(const ModernGroup& group, const MemberHeartbeat& request) {
  const GroupError error = group.check_member(request.member_id, request.instance_id);
  if (error == GroupError::kNone) {
    return {};
  }
  return {error,
          fmt::format(fmt::runtime(error == GroupError::kFencedInstanceId
                                       ? "another member has taken the group.instance.id of "
                                         "member {:.200} in group {:.200}"
                                       : "member {:.200} is not in group {:.200}; join again"),
                      request.member_id, group.id())};
}

// The previous epoch is valid if the member has only missed the response that raised it.
GroupStatus check_member_epoch(const ModernGroup& group, const MemberHeartbeat& request) {
  const MemberAssignment& current = group.get<MemberAssignment>(request.member_id);
  const auto is_assigned = [&current](const TopicIdPartition& partition) {
    return current.assigned.contains(partition);
  };
  if (request.epoch == current.epoch ||
      (request.epoch < current.epoch && request.epoch == current.previous_epoch &&
       (group.type() == GroupType::kShare ||
        (request.owned && std::ranges::all_of(*request.owned, is_assigned))))) {
    return {};
  }
  return {GroupError::kFencedMemberEpoch,
          fmt::format("member {:.200} of group {:.200} sent epoch {}, but its epoch is {}; it must "
                      "give up its partitions and join again",
                      request.member_id, group.id(), request.epoch, current.epoch)};
}

GroupStatus admit_member(GroupUpdate& update, const MemberHeartbeat& request,
                         const std::string& member_id) {
  const ModernGroup& group = update.group();
  if (request.epoch != kJoinEpoch) {
    const GroupStatus known = check_heartbeat_member(group, request);
    return known.ok() ? check_member_epoch(group, request) : known;
  }
  const std::string* holder =
      request.instance_id ? group.static_member(*request.instance_id) : nullptr;
  if (holder == nullptr || *holder == member_id) {
    return group.members().contains(member_id) ? GroupStatus() : update.groups().check_room(group);
  }
  // A classic member does not announce its departure, so its successor fences it.
  if (group.members().contains(member_id) ||
      (group.get<MemberAssignment>(*holder).epoch != kStaticLeaveEpoch &&
       !group.get<MemberMetadata>(*holder).is_classic())) {
    return {GroupError::kUnreleasedInstanceId,
            fmt::format("group.instance.id {:.200} is in use by member {:.200} of group {:.200}; "
                        "close that consumer, or wait until its session has timed out",
                        *request.instance_id, *holder, group.id())};
  }
  update.rename_member(std::string(*holder), member_id);
  return {};
}

// A join replaces all that an earlier incarnation of the member has sent.
MemberMetadata updated_metadata(const MemberMetadata& old, const MemberHeartbeat& request) {
  MemberMetadata member = request.epoch == kJoinEpoch ? MemberMetadata() : old;
  const auto take = [](const auto& given, auto& field) {
    if (given) {
      field = *given;
    }
  };
  member.client_id = request.client_id;
  member.client_host = request.client_host;
  take(request.instance_id, member.instance_id);
  take(request.rack, member.rack);
  take(request.topics, member.topics);
  take(request.regex, member.regex);
  take(request.rebalance_timeout_ms, member.rebalance_timeout_ms);
  take(request.assignor, member.assignor);
  member.session_timeout_ms = 0;
  member.protocols.clear();
  return member;
}

// A client sends all fields after an error or a lost response.
bool is_full_heartbeat(const MemberHeartbeat& request) {
  return request.type == GroupType::kShare
             ? request.topics.has_value()
             : request.rebalance_timeout_ms && (request.topics || request.regex) && request.owned;
}

void finish_upgrade(ModernGroups& groups, const ModernGroup& group, const GroupSettings& settings,
                    GroupTime now, GroupEffects& out) {
  groups.classic().unload(group.id(), out);
  for (const auto& [member_id, member] : group.members()) {
    groups.restart_session(group, member_id, settings, now);
  }
  out.emplace_back(GroupNote{GroupNote::Kind::kMigrated, group.id(), group.epoch(), "", "consumer",
                             group.members().size()});
}

HeartbeatAnswer join_or_stay(ModernGroups& groups, const MemberHeartbeat& request, GroupTime now,
                             GroupEffects& out) {
  const bool is_upgrade = groups.classic().knows(request.group);
  GroupUpdate update(groups, request.group, request.type, now);
  ModernGroup& group = update.group();
  if (GroupStatus status = is_upgrade ? upgrade_classic_group(update) : GroupStatus();
      !status.ok()) {
    return {std::move(status)};
  }
  const std::string member_id =
      request.member_id.empty() ? groups.new_member_id(group) : request.member_id;
  if (GroupStatus status = admit_member(update, request, member_id); !status.ok()) {
    return {std::move(status)};
  }
  const GroupSettings settings = groups.settings_of(request.group);
  const MemberAssignment before = group.get<MemberAssignment>(member_id);
  reconcile_member(update, member_id,
                   updated_metadata(group.get<MemberMetadata>(member_id), request), request.owned,
                   settings);
  if (GroupStatus status = update.commit(); !status.ok()) {
    return {std::move(status)};
  }
  if (is_upgrade) {
    finish_upgrade(groups, group, settings, now, out);
  }
  const MemberAssignment& after = group.get<MemberAssignment>(member_id);
  groups.restart_session(group, member_id, settings, now);
  if (after.state != MemberState::kRevoking) {
    groups.cancel_rebalance_timer(group, member_id);
  } else if (after.revoking != before.revoking) {
    groups.start_rebalance_timer(group, member_id, now);
  }
  HeartbeatAnswer answer{
      .member_id = member_id,
      .epoch = after.epoch,
      .interval_ms = static_cast<std::int32_t>(request.type == GroupType::kShare
                                                   ? settings.share_heartbeat_interval_ms
                                                   : settings.consumer_heartbeat_interval_ms),
      .regex_query = due_regex(groups, group, member_id, now),
      .initialization = begin_share_initialization(groups, group, now)};
  if (is_full_heartbeat(request) || after.assigned != before.assigned) {
    answer.assignment = partitions_of(after.assigned);
  }
  return answer;
}

// The successor may commit with any epoch, since it has had the partitions from its start.
GroupStatus suspend_static_member(ModernGroups& groups, const MemberHeartbeat& request,
                                  GroupTime now) {
  GroupUpdate update(groups, request.group, GroupType::kConsumer, now);
  MemberAssignment away = update.group().get<MemberAssignment>(request.member_id);
  away.epoch = kStaticLeaveEpoch;
  away.state = MemberState::kStable;
  away.revoking.clear();
  for (auto& [partition, assigned_at] : away.assigned) {
    assigned_at = 0;
  }
  update.put(request.member_id, std::move(away));
  GroupStatus status = update.commit();
  if (status.ok()) {
    groups.cancel_rebalance_timer(update.group(), request.member_id);
    groups.restart_session(update.group(), request.member_id, groups.settings_of(request.group),
                           now);
  }
  return status;
}

}  // namespace

HeartbeatAnswer serve_heartbeat(ModernGroups& groups, const MemberHeartbeat& request, GroupTime now,
                                GroupEffects& out) {
  GroupStatus status = check_heartbeat(groups, request);
  if (status.ok() && request.epoch >= kJoinEpoch) {
    return join_or_stay(groups, request, now, out);
  }
  if (status.ok()) {
    status = check_heartbeat_member(*groups.find(request.group), request);
  }
  if (status.ok()) {
    status =
        request.epoch == kStaticLeaveEpoch
            ? suspend_static_member(groups, request, now)
            : remove_members(groups, request.group, {&request.member_id, 1}, "it left", now, out);
  }
  if (!status.ok()) {
    return {std::move(status)};
  }
  return {.member_id = request.member_id, .epoch = request.epoch};
}

GroupStatus remove_members(ModernGroups& groups, const std::string& id,
                           std::span<const std::string> member_ids, std::string_view why,
                           GroupTime now, GroupEffects& out) {
  const std::int32_t epoch = groups.find(id)->epoch();
  const std::size_t remaining = groups.find(id)->members().size() - member_ids.size();
  GroupStatus status;
  // A group whose downgrade does not fit into one batch stays a consumer group.
  for (const bool may_downgrade : {true, false}) {
    GroupUpdate update(groups, id, groups.find(id)->type(), now);
    for (const std::string& member_id : member_ids) {
      update.erase_member(member_id);
    }
    if (may_downgrade && should_downgrade(update)) {
      status = commit_downgrade(update, member_ids.front(), out);
    } else {
      update_group_epoch(update, EpochChange::kAlways);
      status = update.commit();
    }
    if (status.error != GroupError::kInvalidRequest) {
      break;
    }
  }
  if (status.ok()) {
    for (const std::string& member_id : member_ids) {
      out.emplace_back(
          GroupNote{GroupNote::Kind::kMemberRemoved, id, epoch, member_id, why, remaining});
    }
  }
  return status;
}

void expire_members(ModernGroups& groups, GroupTime now, GroupEffects& out) {
  constexpr auto kRetryDelay = std::chrono::milliseconds(500);
  while (const std::optional<MemberTimer> timer = groups.timers().take_due(now.monotonic)) {
    const std::string_view why = timer->kind == MemberTimer::Kind::kSession
                                     ? "its session timed out"
                                     : "it did not finish a rebalance within its rebalance timeout";
    if (!remove_members(groups, timer->group, {&timer->member_id, 1}, why, now, out).ok()) {
      groups.timers().set(*timer, now.monotonic + kRetryDelay);
    }
  }
}

}  // namespace weir::log
