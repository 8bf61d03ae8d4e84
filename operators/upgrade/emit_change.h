#pragma once

#include "operators/plan/plan.h"
#include "operators/upgrade/plan_comparison.h"

#include <weir/runtime/backend.h>

#include <string>

namespace weir::internal {

RecordedEmit emit_of(const Plan& plan, const std::string& store);

// What adding or removing Emit::kOnClose does to the open windows of a store. Both texts are empty
// if they continue correctly.
struct EmitChange {
  std::string conflict = {};
  std::string warning = {};  // if the data of an older version does not tell
};

// `plan` is the program that has the store `after`. It only reads. Errors: the log's.
Result<EmitChange> check_emit_change(Backend& log, const Plan& plan, const RecordedPlan& recorded,
                                     const RecordedState& before, const RecordedState& after);

}  // namespace weir::internal
