#pragma once

#include "operators/app/topic_plan.h"
#include "operators/upgrade/plan_registry.h"

#include <set>
#include <string>

namespace weir::internal {

// Sets KnownTopic::families of the inputs that others write (ADR 0046).
//
// An input keeps the count of its state, or else the recorded one, while it is a multiple of that.
// Otherwise it gets family_count(), or fewer if its records reveal a growth that `registry` has seen. Joined inputs that once had equally many partitions get a common
// divisor. The inputs in `split`, and those joined with them, get as many families as they can have.
// Errors: the log's.
Status choose_families(const Plan& plan, const RecordedPlan& recorded, const PlanRegistry& registry,
                       const std::set<std::string>& split, Backend& log, KnownTopics& known);

}  // namespace weir::internal
