#include "operators/plan/release_isolation.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

namespace weir::internal {
namespace {

// The nodes that can be reached from `reached` along `edges`, including those.
std::set<NodeId> reachable_nodes(const Plan& plan, std::set<NodeId> reached,
                                 std::vector<NodeId> PlanNode::* edges) {
  for (std::vector<NodeId> open(reached.begin(), reached.end()); !open.empty();) {
    const PlanNode& node = plan.nodes[open.back()];
    open.pop_back();
    for (const NodeId next : node.*edges) {
      if (reached.insert(next).second) {
        open.push_back(next);
      }
    }
  }
  return reached;
}

bool have_common_name(const std::vector<std::string>& a, const std::vector<std::string>& b) {
  return std::ranges::find_first_of(a, b) != a.end();
}

// A sink without a topic may write to any.
bool share_a_topic(const PlanNode& a, const PlanNode& b) {
  return a.kind == NodeKind::kSink && b.kind == NodeKind::kSink &&
         (a.topics.empty() || b.topics.empty() || have_common_name(a.topics, b.topics));
}

bool share_a_store(const PlanNode& a, const PlanNode& b) {
  return have_common_name(a.stores, b.stores) || have_common_name(a.stores, b.read_stores) ||
         have_common_name(a.read_stores, b.stores);
}

}  // namespace

bool has_isolated_results(const Plan& plan, NodeId node) {
  const PlanNode& self = plan.nodes[node];
  std::set<NodeId> downstream = reachable_nodes(plan, {node}, &PlanNode::children);
  std::set<NodeId> others =
      reachable_nodes(plan, reachable_nodes(plan, {node}, &PlanNode::parents), &PlanNode::children);
  std::erase_if(others, [&](NodeId id) { return downstream.contains(id); });
  downstream.erase(node);
  const auto meets = [&](NodeId id) {
    const PlanNode& later = plan.nodes[id];
    return share_a_store(later, self) || std::ranges::any_of(others, [&](NodeId other) {
             return std::ranges::count(later.parents, other) != 0 ||
                    share_a_store(later, plan.nodes[other]) ||
                    share_a_topic(later, plan.nodes[other]);
           });
  };
  const auto writes_joined_table = [&](NodeId other) {
    return have_common_name(self.read_stores, plan.nodes[other].stores);
  };
  return std::ranges::none_of(downstream, meets) &&
         std::ranges::none_of(others, writes_joined_table);
}

}  // namespace weir::internal
