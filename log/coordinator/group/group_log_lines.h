#pragma once

#include "log/coordinator/group/group_messages.h"

// What the group coordinators of a directory and of a cluster write to the process's log.

namespace weir::log {

void log_group_note(const GroupNote& note);
// `stored` includes the expired offsets. Requires: `expired` is not empty.
void log_expired_offsets(const std::string& group, GroupState state,
                         const std::vector<TopicPartition>& expired, std::size_t stored,
                         std::int64_t retention_ms);

}  // namespace weir::log
