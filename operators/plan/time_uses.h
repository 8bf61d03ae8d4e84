#pragma once

#include "operators/plan/plan.h"

#include <string>
#include <vector>

namespace weir::internal {

// The operators whose results depend on the event times of a source.
struct TimeUsers {
  // A window, a join by time or an operator with timers, as operator_text(); empty if there is none.
  std::string any;
  // They compare times that are cut to milliseconds, by themselves or by an operator upstream.
  std::vector<NodeId> of_milliseconds;
};

TimeUsers time_users_of(const Plan& plan, const PlanNode& source);

// Whether the records of a topic have a header with their fraction of a millisecond.
bool carries_fractions(const Plan& plan, const std::string& topic);

}  // namespace weir::internal
