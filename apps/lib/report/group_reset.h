#pragma once

#include "apps/lib/report/group_lookup.h"

#include <optional>
#include <string>
#include <vector>

namespace weir::report {

// Describes the members of a group on a cluster, where an application's instances may run on other
// machines. Nullopt if it has none, or if the log is a data directory.
Result<std::optional<std::string>> remote_members(const LogAccess& log, const std::string& group);

// Whether a tool may delete or overwrite the group's offsets: not if an application of that name
// runs, or if stores or session state would no longer match them. Errors: kLocked, kInvalidArgument,
// both with the next step; kCorrupt (its plan).
Status check_group_may_move(const LogAccess& log, const std::string& group);

// Errors: kLocked.
Status check_no_members(const GroupDescription& group);

struct GroupReset {
  std::string group = {};
  std::vector<TopicPartition> partitions = {};
  OffsetTarget target = {};
  bool execute = false;
  bool creates_share_group = false;  // if the group does not exist
};

// Plans the moves, and carries them out if `reset.execute`. `found` is what `groups` has found.
// The offsets of a group with session state may only move forward.
// Errors: as check_group_may_move() and plan_offset_moves().
Result<std::vector<OffsetMove>> reset_group(const LogAccess& log, GroupLookup& groups,
                                            const std::optional<FoundGroup>& found,
                                            const GroupReset& reset);

}  // namespace weir::report
