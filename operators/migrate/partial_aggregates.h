#pragma once

#include "operators/plan/plan.h"
#include "operators/plan/recorded_plan.h"

namespace weir::internal {

// Version 0.6 chose partial aggregates for some windows (docs/adr/0068-aggregates-as-objects.md).
// Returns the nodes that continue those of `recorded`, and gives their topics in `next` that layout.
NodeFactories choose_pre_aggregations(const Plan& plan, const RecordedPlan& recorded,
                                      RecordedPlan& next);

}  // namespace weir::internal
