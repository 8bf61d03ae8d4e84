#pragma once

#include "operators/plan/plan.h"

#include <cstddef>
#include <map>
#include <set>
#include <string>

namespace weir::internal {

// The order of all source topics between records of equal time. The topics of a joined table, or of
// an earlier input of connect(), precede those that look it up. Otherwise, such topics come first,
// and then the names decide.
std::map<std::string, std::size_t> tie_ranks(const Plan& plan);

// Those of `topics` over which the results of one input record can rejoin in one task, with their
// order there: 0 for a joined table, and then the order in which one thread would write them.
std::map<std::string, std::size_t> branch_ranks(const Plan& plan,
                                                const std::set<std::string>& topics);

}  // namespace weir::internal
