#pragma once

#include "log/coordinator/group/group_coordinator.h"
#include "log/coordinator/group/group_host.h"
#include "log/coordinator/group/modern_group.h"

// What tools and the expiry of offsets see of a consumer or share group.

namespace weir::log {

GroupSnapshot snapshot_of(const ModernGroup& group, const GroupHost& host);
ModernGroupDescription description_of(const ModernGroup& group, const GroupHost& host);

}  // namespace weir::log
