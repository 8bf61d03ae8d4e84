#pragma once

#include "log/coordinator/group/modern_groups.h"

#include <span>
#include <string>
#include <string_view>

// How members of consumer and share groups join, stay and leave.

namespace weir::log {

HeartbeatAnswer serve_heartbeat(ModernGroups& groups, const MemberHeartbeat& request, GroupTime now,
                                GroupEffects& out);

// The group may be a classic group afterwards. `why` is for the log and must be a literal.
// Requires: the members exist and are distinct, and there is at least one.
GroupStatus remove_members(ModernGroups& groups, const std::string& id,
                           std::span<const std::string> member_ids, std::string_view why,
                           GroupTime now, GroupEffects& out);

// Removes the members whose timers are due.
void expire_members(ModernGroups& groups, GroupTime now, GroupEffects& out);

}  // namespace weir::log
