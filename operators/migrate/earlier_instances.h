#pragma once

#include "operators/plan/order_plan.h"
#include "operators/plan/recorded_plan.h"

#include <weir/runtime/result.h>

#include <string>

// Instances of version 0.6 or earlier must stop before a later one starts. None of them can start
// afterwards, because they refuse the format of the recorded plan.

namespace weir::internal {

// Members do not announce their version, so this judges by the plan that they have recorded.
// `program` describes the program that starts, and `order` how it will order its records. Returns
// false if versions 0.6 and 0.7 record the same plan and write the same repartition records.
bool may_be_of_earlier_release(const RecordedPlan& recorded, const RecordedPlan& program,
                               const OrderPlan& order);

// `member` is the client id of the running instance.
Error earlier_release_error(const std::string& application_id, const std::string& member);

}  // namespace weir::internal
