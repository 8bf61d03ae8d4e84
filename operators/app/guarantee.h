#pragma once

#include "operators/commit/committer.h"
#include "operators/plan/plan.h"

#include <weir/operators/app.h>

// How processing.guarantee and isolation.level configure the clients of an application.

namespace weir::internal {

inline bool is_exactly_once(const AppOptions& options) {
  return options.processing_guarantee == "exactly_once_v2";
}
// For input topics. Internal topics are always read committed.
inline bool reads_committed(const AppOptions& options) {
  return is_exactly_once(options) || options.isolation_level == "read_committed";
}

Committer::Options committer_options(const Plan& plan, const AppOptions& options,
                                     std::size_t thread);

// Fences all stream threads of earlier runs, however many there were, and aborts their open
// transactions. Call it before reading changelogs or committed offsets.
Status fence_earlier_runs(Backend& backend, const std::string& application_id);

}  // namespace weir::internal
