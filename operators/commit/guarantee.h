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
                                     const std::string& transactional_id, bool is_shared_log);

}  // namespace weir::internal
