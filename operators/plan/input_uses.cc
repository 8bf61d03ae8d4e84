#include "operators/plan/input_uses.h"

#include "operators/plan/graph.h"

#include <weir/operators/lanes.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

namespace weir::internal {
namespace {

std::vector<std::string> states_of_node(const PlanNode& node) {
  const bool has_session_state = node.lanes != nullptr && !node.lanes->state_serde.empty();
  return has_session_state ? std::vector{node.name} : node.stores;
}

void follow_source(const Plan& plan, NodeId source, InputUse& use) {
  // A node, and whether its records have passed a table or other state.
  using Place = std::pair<NodeId, bool>;
  std::set<Place> seen{{source, false}};
  for (std::vector<Place> open{{source, false}}; !open.empty();) {
    const auto [id, follows_state] = open.back();
    open.pop_back();
    const PlanNode& node = plan.nodes[id];
    const std::vector<std::string> states = states_of_node(node);
    use.states.insert(states.begin(), states.end());
    const bool is_output = node.kind == NodeKind::kSink && !node.is_internal;
    if (is_output && follows_state) {
      use.outputs.insert(node.topics.begin(), node.topics.end());
    }
    const std::vector<NodeId> fed = successors(plan, id, kAllEdges);
    const bool takes_events = fed.empty() || is_output || !states.empty() ||
                              !node.join_inputs.empty() || node.kind == NodeKind::kLanes;
    if (takes_events && !follows_state && node.op != Operator::kTable) {
      use.is_table = false;
    }
    for (const NodeId next : fed) {
      const Place place{next, follows_state || !states.empty() || node.op == Operator::kTable};
      if (seen.insert(place).second) {
        open.push_back(place);
      }
    }
  }
}

}  // namespace

std::map<std::string, InputUse> input_uses(const Plan& plan) {
  std::map<std::string, InputUse> uses;
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    const PlanNode& node = plan.nodes[id];
    if (node.kind != NodeKind::kSource) {
      continue;
    }
    for (const std::string& topic : node.topics) {
      if (plan.is_repartition_topic(topic)) {
        continue;
      }
      InputUse& use = uses.try_emplace(topic, InputUse{.is_table = true}).first->second;
      follow_source(plan, id, use);
      use.is_table = use.is_table || node.input.loads_first;
      use.has_payload_time =
          use.has_payload_time || static_cast<bool>(node.factory->timestamp_extractor());
    }
  }
  return uses;
}

}  // namespace weir::internal
