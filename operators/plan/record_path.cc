#include "operators/plan/record_path.h"

#include "operators/plan/graph.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string_view>

namespace weir::internal {

bool has_only_counts_behind(const Plan& plan, const PlanNode& node) {
  return !node.children.empty() && std::ranges::all_of(node.children, [&](NodeId child) {
    return plan.nodes[child].factory->only_counts();
  });
}

bool feeds_final_suppress(const Plan& plan, NodeId id) {
  return any_node(plan, downstream(plan, id, kWithinTask),
                  [](const PlanNode& node) { return node.op == Operator::kFinalSuppress; });
}

std::set<std::string> stores_behind_claims(const Plan& plan) {
  std::set<std::string> stores;
  for (NodeId claim = 0; claim < plan.nodes.size(); ++claim) {
    if (plan.nodes[claim].op == Operator::kPartitionClaim) {
      for (const NodeId id : downstream(plan, claim, kWithinTask)) {
        stores.insert(plan.nodes[id].stores.begin(), plan.nodes[id].stores.end());
      }
    }
  }
  return stores;
}

bool is_only_counted(const Plan& plan, const PlanNode& source) {
  return source.is_internal && has_only_counts_behind(plan, source);
}

bool feeds_plain_count(const Plan& plan, const PlanNode& node) {
  if (node.children.size() != 1 || !has_only_counts_behind(plan, node)) {
    return false;
  }
  const std::vector<std::string>& stores = plan.nodes[node.children.front()].stores;
  return stores.size() == 1 && !plan.store(stores.front()).schema.is_timed();
}

bool meets_other_input(const Plan& plan, NodeId node) {
  const std::vector<NodeId> later = downstream(plan, node, kWithinTask);
  const auto follows = [&](NodeId id) { return contains(later, id); };
  std::set<std::string_view> own_stores;
  std::set<std::string_view> other_stores;
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    const PlanNode& other = plan.nodes[id];
    if (follows(id) && id != node && !std::ranges::all_of(other.parents, follows)) {
      return true;
    }
    std::set<std::string_view>& stores = follows(id) ? own_stores : other_stores;
    stores.insert(other.stores.begin(), other.stores.end());
    stores.insert(other.read_stores.begin(), other.read_stores.end());
  }
  return std::ranges::find_first_of(own_stores, other_stores) != own_stores.end();
}

std::string operator_text(const PlanNode& node) {
  return node.stores.empty() ? fmt::format("operator '{}'", node.name)
                             : fmt::format("the operator with store '{}'", node.stores.front());
}

}  // namespace weir::internal
