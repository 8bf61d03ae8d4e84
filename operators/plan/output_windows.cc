#include "operators/plan/output_windows.h"

#include <weir/operators/internal/window_node.h>

#include <algorithm>
#include <array>
#include <set>

namespace weir::internal {
namespace {

// It can give a record any window, as the last step of top_per_window() does.
bool may_change_keys(const PlanNode& node) {
  const auto is_named = [&](std::string_view prefix) { return node.name.starts_with(prefix); };
  return node.is_keyed_function || node.order_use == OrderUse::kProcessor ||
         std::ranges::any_of(std::array{"KSTREAM-MAP-", "KSTREAM-FLATMAP-", "KSTREAM-KEY-SELECT-"},
                             is_named);
}

}  // namespace

std::vector<NodeId> nodes_that_feed(const Plan& plan, const PlanNode& node) {
  std::vector<NodeId> feeders = node.parents;
  for (NodeId id = 0; node.kind == NodeKind::kSource && id < plan.nodes.size(); ++id) {
    const PlanNode& other = plan.nodes[id];
    if (other.kind == NodeKind::kSink && !other.topics.empty() &&
        std::ranges::count(node.topics, other.topics.front()) > 0) {
      feeders.push_back(id);
    }
  }
  return feeders;
}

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
    if (const auto* windows = dynamic_cast<const WindowFactoryBase*>(node.factory.get())) {
      found.push_back(windows->options().shape);
      continue;
    }
    if (node.ranked_windows != nullptr && ranked == RankedWindows::kKnown) {
      found.push_back(node.ranked_windows);
      continue;
    }
    const std::vector<NodeId> feeders = nodes_that_feed(plan, node);
    if (may_change_keys(node) || (feeders.empty() && has_time_windows(node))) {
      return {};  // a function or another program has chosen them
    }
    pending.insert(pending.end(), feeders.begin(), feeders.end());
  }
  return found;
}

}  // namespace weir::internal
