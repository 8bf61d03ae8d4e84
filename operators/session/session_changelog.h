#pragma once

#include "operators/session/family_group.h"
#include "operators/session/session_host.h"

#include <weir/operators/session.h>
#include <weir/runtime/backend.h>

// Keeps the state of a session processor with the families that receive its sessions' records.

namespace weir::internal {

// At start: returns the number of families of `input`, and creates the changelog. Sessions move only
// if that number must change: on request, or because `input` has grown to no multiple of it.
// An application chooses it with `host.families`. For a processor without a store, both
// functions return FamilyLayout::grown_from instead, and refuse no growth.
// Errors: kInvalidConfig if a session would lose its state or order (nothing was changed); the log's.
Result<std::int32_t> prepare_session_families(Backend& log, const SessionProcessorOptions& options,
                                              const TopicDescription& input,
                                              const SessionHost& host);

// As FamilyGroup::Refit, when the state of a standalone processor is in use and cannot move.
// Errors: kInvalidConfig unless there is nothing to lose or the loss is accepted; the log's.
Result<std::int32_t> refit_session_families(Backend& log, const SessionProcessorOptions& options,
                                            const TopicDescription& input,
                                            const FamilyLayout& layout);

}  // namespace weir::internal
