#pragma once

#include "operators/plan/order_plan.h"

namespace weir::internal {

// Decides whose time follows the stamps: sets OrderPlan::nodes, inexact and Part::releases.
// Requires: the ordered topics and the components are known.
void plan_releases(const Plan& plan, OrderPlan& order);

}  // namespace weir::internal
