#pragma once

#include "log/coordinator/group/group_update.h"

#include <optional>
#include <string>

// The three steps by which consumer and share groups converge (KIP-848): the group epoch follows the
// subscriptions and topics, the target assignment follows the group epoch, and each member follows
// the target.

namespace weir::log {

enum class EpochChange { kIfTopicsChanged, kAlways };

// The first step. It also deletes the resolved expressions that no member uses.
void update_group_epoch(GroupUpdate& update, EpochChange change);

// Stores a member's metadata, and takes all three steps for it. `owned` is what the member reports;
// without it, the member is assumed to own all that it has been given.
void reconcile_member(GroupUpdate& update, const std::string& member_id, MemberMetadata member,
                      const std::optional<PartitionSet>& owned, const GroupSettings& settings);

}  // namespace weir::log
