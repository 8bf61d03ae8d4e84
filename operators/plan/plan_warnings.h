#pragma once

#include "operators/plan/order_plan.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

// Describes the parts of a valid plan that probably give wrong results, each with its remedy.
// `task_counts` is by sub-topology. Pure.
std::vector<std::string> plan_warnings(const Plan& plan, const OrderPlan& order,
                                       std::span<const std::int32_t> task_counts);

}  // namespace weir::internal
