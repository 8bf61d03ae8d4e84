#pragma once

#include "operators/upgrade/migration_planner.h"

#include <string>
#include <vector>

// Some operators divide their state among stores that refer to each other: distinct counts and
// their values, collections and their indexes, rolling frames, and the keys, records and expiry times of a join.

namespace weir::internal {

struct SeparatedStore {
  Migration::State state;
  std::string conflict;
};

// The stores whose entries `migration` would keep, but not together with those of a companion.
// Errors: the log's.
Result<std::vector<SeparatedStore>> find_separated_stores(Backend& log, const Plan& plan,
                                                          const PlanChanges& changes,
                                                          const Migration& migration);

}  // namespace weir::internal
