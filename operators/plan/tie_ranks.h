#pragma once

#include "operators/plan/plan.h"

#include <cstddef>
#include <map>
#include <string>

namespace weir::internal {

// The order of all source topics between records of equal time. The topics of a joined table, or of
// the first input of connect(), precede those that look it up. Otherwise, such topics come first,
// and then the names decide.
std::map<std::string, std::size_t> tie_ranks(const Plan& plan);

}  // namespace weir::internal
