#pragma once

#include "operators/plan/plan.h"
#include "operators/plan/recorded_plan.h"

#include <weir/operators/internal/passes.h>

namespace weir::internal {

// Decides which offers of a pre-aggregation the application takes, and gives their topics in `next`
// the layout of partial aggregates. A topic that `recorded` has keeps its kind of records
// (docs/adr/0068-aggregates-as-objects.md).
NodeFactories choose_pre_aggregations(const Plan& plan, const RecordedPlan& recorded,
                                      RecordedPlan& next, PassSet passes);

}  // namespace weir::internal
