#include "operators/plan/output_windows.h"

#include "operators/plan/graph.h"

#include <weir/operators/internal/window_node.h>

#include <set>

namespace weir::internal {

std::vector<WindowShapePtr> output_windows(const Plan& plan, const PlanNode& sink,
                                           RankedWindows ranked) {
  std::vector<WindowShapePtr> found;
  std::set<NodeId> seen;
  for (std::vector<NodeId> pending = sink.parents; !pending.empty();) {
    const NodeId id = pending.back();
    pending.pop_back();
    if (!seen.insert(id).second) {
      continue;
    }
    const PlanNode& node = plan.nodes[id];
    if (node.windows != nullptr) {
      found.push_back(node.windows->shape);
      continue;
    }
    if (node.ranked_windows != nullptr && ranked == RankedWindows::kKnown) {
      found.push_back(node.ranked_windows);
      continue;
    }
    const std::vector<NodeId> feeders = predecessors(plan, id, kAcrossTopics);
    if (node.traits.changes_keys || (feeders.empty() && has_time_windows(node))) {
      return {};  // a function or another program has chosen them
    }
    pending.insert(pending.end(), feeders.begin(), feeders.end());
  }
  return found;
}

}  // namespace weir::internal
