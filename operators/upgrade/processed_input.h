#pragma once

#include "operators/plan/recorded_plan.h"

#include <weir/runtime/backend.h>

#include <string>

namespace weir::internal {

// The input that the state `name` of `after` would lack if it started empty, because `before` has
// processed it: "the records of PARTITION before offset N". Empty if there is none.
// Errors: the log's.
Result<std::string> find_processed_input(Admin& admin, const RecordedPlan& before,
                                         const RecordedPlan& after, const std::string& name);

}  // namespace weir::internal
