#pragma once

#include "operators/plan/plan.h"

#include <cstdint>

namespace weir::internal {

// How long after its time an operator deletes a row of the store. INT64_MAX if rows never expire and
// a tombstone in the input may not reach them. 0 if the schema has a retention, if rows follow
// tombstones or the rows of another store, or if the program deletes them.
std::int64_t row_lifetime_ms(const Plan& plan, const PlanStore& store);

}  // namespace weir::internal
