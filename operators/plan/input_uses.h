#pragma once

#include "operators/plan/plan.h"

#include <weir/operators/input_use.h>

#include <map>
#include <string>

namespace weir::internal {

// By input topic, without those of global tables.
std::map<std::string, InputUse> input_uses(const Plan& plan);

}  // namespace weir::internal
