#pragma once

#include "operators/commit/committer.h"
#include "operators/plan/plan.h"

#include <weir/operators/app.h>

// How processing.guarantee and isolation.level configure the clients of an application.

namespace weir::internal {

// The user has asked for it by name, which also covers lanes.
inline bool is_exactly_once(const AppOptions& options) {
  return options.processing_guarantee == "exactly_once_v2";
}
// Whether the output of tasks joins their transaction, if the log has transactions.
inline bool commits_output(const AppOptions& options) {
  return options.processing_guarantee != "at_least_once";
}
// For input topics. Internal topics are always read committed.
inline bool reads_committed(const AppOptions& options) {
  return is_exactly_once(options) || options.isolation_level == "read_committed";
}

// A log without transactions hides no records, and need not know a last stable offset.
void adapt_to_log(AppOptions& options, Backend& backend);

// Whether the stream threads commit before the interval ends when they have caught up.
bool threads_commit_early(const Plan& plan, const AppOptions& options);
// Whether lanes may do the same.
bool lanes_commit_early(const AppOptions& options);

Committer::Options committer_options(const Plan& plan, const AppOptions& options,
                                     const std::string& transactional_id, bool is_shared_log);

}  // namespace weir::internal
