#include "operators/plan/release_isolation.h"

#include "operators/plan/graph.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

namespace weir::internal {
namespace {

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
  std::vector<NodeId> later_nodes = downstream(plan, node, kWithinTask);
  std::set<NodeId> others;
  for (const NodeId before : upstream(plan, node, kWithinTask)) {
    const std::vector<NodeId> reached = downstream(plan, before, kWithinTask);
    others.insert(reached.begin(), reached.end());
  }
  std::erase_if(others, [&](NodeId id) { return contains(later_nodes, id); });
  std::erase(later_nodes, node);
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
  return std::ranges::none_of(later_nodes, meets) &&
         std::ranges::none_of(others, writes_joined_table);
}

}  // namespace weir::internal
