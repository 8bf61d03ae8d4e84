#pragma once

#include "operators/plan/plan.h"

namespace weir::internal {

// Whether the results of `node` never meet the other effects of a record that reaches it: in an
// operator, a store or a topic. Nothing can then tell which of the two came first.
bool has_isolated_results(const Plan& plan, NodeId node);

}  // namespace weir::internal
