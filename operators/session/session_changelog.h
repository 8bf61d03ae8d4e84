#pragma once

#include <weir/operators/session.h>
#include <weir/runtime/backend.h>

// Keeps the state of a session processor in the partitions that receive its sessions' records.

namespace weir::internal {

// At start: creates the changelog of `input`, or moves its sessions if `input` has grown.
// Errors: kInvalidConfig if a session would lose its state (nothing was changed); the log's.
Status prepare_session_changelog(Backend& log, const SessionProcessorOptions& options,
                                 const TopicDescription& input);

// At an assignment, when state is in use and cannot move.
// Errors: kInvalidConfig if `input` has grown and there is state; the log's.
Status check_session_changelog(Backend& log, const SessionProcessorOptions& options,
                               const TopicDescription& input);

}  // namespace weir::internal
