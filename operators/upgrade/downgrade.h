#pragma once

#include "operators/upgrade/plan_registry.h"

// Returns an application to the recorded plan of format 1, which version 0.2 accepts.

namespace weir::internal {

// Earlier versions would run a task for each partition of a grown input, and ignore its cuts.
// Errors: kLocked if a task reads several partitions of an input.
Status check_no_families(Backend& log, const RecordedPlan& plan);
// Version 0.2 would pass on the stamps of unread repartition records, and process again those that
// lie above the committed offset but are finished.
// Errors: kLocked if there are any, or if a release is paused.
Status check_drained(Backend& log, const RecordedPlan& plan);
// Removes the ordering progress from the committed offsets, then lowers the format of the plan.
// Requires: check_drained(), and no instance is running.
Status downgrade_in_log(Backend& log, PlanRegistry& registry, RecordedPlan plan);

}  // namespace weir::internal
