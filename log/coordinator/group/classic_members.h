#pragma once

#include "log/coordinator/group/modern_groups.h"

#include <span>
#include <string>
#include <vector>

// Serves the classic protocol in a consumer group. There is no leader and no barrier: a join is one
// step of the member's reconciliation, its generation is the member epoch, and a heartbeat tells it
// when to take the next step.
//
// All functions require that the group exists and is a consumer group.

namespace weir::log {

JoinGroupAnswer join_consumer_group(ModernGroups& groups, const JoinGroupRequest& request,
                                    GroupTime now, GroupEffects& out);
SyncGroupAnswer sync_consumer_group(ModernGroups& groups, const SyncGroupRequest& request,
                                    GroupTime now);
GroupError heartbeat_consumer_group(ModernGroups& groups, const GroupIdentity& who, GroupTime now);
// Tools also remove members of the consumer protocol in this way.
std::vector<GroupError> leave_consumer_group(ModernGroups& groups, const std::string& id,
                                             std::span<const LeavingMember> members, GroupTime now,
                                             GroupEffects& out);

}  // namespace weir::log
