#pragma once

#include "operators/plan/plan.h"

#include <vector>

namespace weir::internal {

// The nodes of its task that get a tombstone which node `from` cannot forward as a value: the
// tables that follow it through operators which keep the key and have no state, and the sinks of
// topics that hold or lead to such a table.
std::vector<NodeId> tombstone_receivers(const Plan& plan, NodeId from);

}  // namespace weir::internal
