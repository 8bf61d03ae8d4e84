#pragma once

#include "operators/plan/plan.h"
#include "operators/plan/recorded_plan.h"

#include <weir/runtime/backend.h>

#include <string>

// What the recorded plans of earlier releases lack (docs/internals/formats/recorded_plan.md):
//
//   up to 0.1  the repartition topics, and all layouts, which stay empty
//   up to 0.5  the members of columns, which stay empty
//   up to 0.6  when windows emit, which stays RecordedEmit::kUnknown

namespace weir::internal {

// Adds the repartition topics that the plan does not list: those that only the application writes.
// Errors: the log's.
Status complete_plan(Admin& admin, RecordedPlan& plan);

// Whether a type of which only the serde's name was recorded is the program's type.
bool matches_serde_name(const std::string& recorded, const std::string& serde,
                        const std::string& layout);

// A store of windows that a program continues.
struct ContinuedWindows {
  std::string recorded_changelog;
  state::StoreSchema recorded_schema;
  std::string store;                           // its name in the program
  RecordedEmit emit = RecordedEmit::kUnknown;  // in the program
};
// When those windows emitted before, as far as their data tells; otherwise kUnknown. It may read the
// whole changelog. Errors: the log's.
Result<RecordedEmit> infer_emit(Backend& log, const Plan& plan, const RecordedPlan& recorded,
                                const ContinuedWindows& windows);

}  // namespace weir::internal
