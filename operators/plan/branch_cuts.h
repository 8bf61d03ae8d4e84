#pragma once

#include "operators/plan/plan.h"

#include <string>
#include <vector>

namespace weir::internal {

// An edge that must cross a repartition topic.
struct BranchCut {
  NodeId parent = 0;
  NodeId child = 0;
  std::string bypassed;  // a repartition topic on another path between the two
};

// Where one branch passes a repartition topic and another does not, the node at which they rejoin
// puts the topic's writer and reader into one sub-topology. That would have to wait for itself.
// Returns the edges, as far downstream as possible and in the order of their children, that leave
// only the cycles which no PlanNode::crossing can cut.
std::vector<BranchCut> find_branch_cuts(const Plan& plan);

}  // namespace weir::internal
