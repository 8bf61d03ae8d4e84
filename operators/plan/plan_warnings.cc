#include "operators/plan/plan_warnings.h"

#include "operators/plan/record_path.h"
#include "operators/window/suppress_plan.h"

#include <weir/operators/internal/window_node.h>

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace weir::internal {
namespace {

// The parents of a node, or the sinks that write its repartition topic.
std::vector<NodeId> inputs_of(const Plan& plan, const PlanNode& node) {
  std::vector<NodeId> inputs = node.parents;
  for (NodeId id = 0; node.kind == NodeKind::kSource && id < plan.nodes.size(); ++id) {
    const PlanNode& sink = plan.nodes[id];
    if (sink.kind == NodeKind::kSink && sink.is_internal && sink.topics == node.topics) {
      inputs.push_back(id);
    }
  }
  return inputs;
}

// Whether each row of the table is written once.
bool has_final_rows(const Plan& plan, NodeId table) {
  const PlanNode& node = plan.nodes[table];
  if (const auto* windows = dynamic_cast<const WindowFactoryBase*>(node.factory.get())) {
    return windows->options().emit == Emit::kOnClose;
  }
  return is_final_suppress(node) ||
         (!node.stores_input_bytes && !node.takes_events && !node.parents.empty() &&
          std::ranges::all_of(node.parents, [&](NodeId id) { return has_final_rows(plan, id); }));
}

// Whether the updates of a table reach the node as a stream. A keyed function in between can
// compare them with its state, and emits events of its own.
bool receives_updates(const Plan& plan, const PlanNode& node, std::set<NodeId>& visited) {
  return std::ranges::any_of(inputs_of(plan, node), [&](NodeId id) {
    const PlanNode& input = plan.nodes[id];
    if (input.forwards_changes) {
      return !input.changes_are_events && !has_final_rows(plan, input.parents.front());
    }
    return !input.takes_events && !input.is_keyed_function && visited.insert(id).second &&
           receives_updates(plan, input, visited);
  });
}

}  // namespace

std::vector<std::string> plan_warnings(const Plan& plan,
                                       std::span<const std::int32_t> task_counts) {
  std::vector<std::string> warnings;
  for (std::size_t part = 0; part < task_counts.size(); ++part) {
    for (const NodeId id : plan.sub_topologies[part].nodes) {
      const PlanNode& node = plan.nodes[id];
      if (!node.warning.empty()) {
        warnings.push_back(fmt::format("operator '{}': {}", node.name, node.warning));
      }
      if (node.follows_key_change && task_counts[part] > 1) {
        warnings.push_back(fmt::format(
            "{} follows a change of the key, so the state of a key can be split over {} "
            "partitions; use group_by_key().process(), or call repartition() or "
            "assume_partitioned() before the processor",
            operator_text(node), task_counts[part]));
      }
      if (std::set<NodeId> visited; node.takes_events && receives_updates(plan, node, visited)) {
        warnings.push_back(fmt::format(
            "{} takes each update of a table as a new event, so its results include outdated "
            "values; call top(), group_by() or join() on the table itself, or declare the intent "
            "with to_stream(weir::kUpdatesAsEvents)",
            operator_text(node)));
      }
    }
  }
  return warnings;
}

}  // namespace weir::internal
