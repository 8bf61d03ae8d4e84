#pragma once

#include <weir/runtime/backend.h>

#include <string>

// What a tool must respect when it moves the offsets of session processors or lanes.

namespace weir::internal {

// Checks that the group may read `topic` again: it has no session state for it, or every session
// with state has a mark of `skips_applied`. Reads the changelog.
// Errors: kInvalidArgument, with the remedies; the log's.
Status check_sessions_may_replay(Backend& log, const std::string& group, const std::string& topic);

// The metadata to commit with `next` in place of `current`. It keeps the fencing token and, unless
// the move is backward, the finished records from `next` on. Empty for other kinds of group.
Result<std::string> session_metadata_at(Backend& log, const std::string& group,
                                        const PartitionOffset& current, Offset next);

}  // namespace weir::internal
