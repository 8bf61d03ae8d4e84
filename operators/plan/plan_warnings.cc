#include "operators/plan/plan_warnings.h"

#include "operators/plan/graph.h"
#include "operators/plan/record_path.h"
#include "operators/plan/table_updates.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

// Whether the updates of a table reach the node as a stream. A keyed function in between can
// compare them with its state, and emits events of its own.
bool receives_updates(const Plan& plan, NodeId id) {
  const auto ends = [](const PlanNode& node) {
    return node.op == Operator::kToStream || node.traits.takes_events ||
           node.op == Operator::kKeyedFunction;
  };
  return any_node(plan, upstream(plan, id, kAcrossTasks, ends), [&](const PlanNode& node) {
    return node.op == Operator::kToStream && !node.table.changes_are_events &&
           !has_final_rows(plan, node.parents.front());
  });
}

// Empty unless an operator behind the stream of a table's changes depends on each of them.
std::string missed_updates_warning(const Plan& plan, NodeId stream) {
  const PlanNode& updates = plan.nodes[stream];
  if (!may_merge_updates(plan, stream)) {
    return {};
  }
  const auto keeps_last = [](const PlanNode& node) {
    return node.op == Operator::kTable || node.traits.takes_events;
  };
  for (const NodeId id : downstream(plan, stream, kAcrossTasks, keeps_last)) {
    const Traits& traits = plan.nodes[id].traits;
    if (traits.inspects_records || (traits.takes_events && updates.table.changes_are_events)) {
      return fmt::format(
          "{} receives only some updates of {}, because the record cache merges those of a key "
          "until each commit; call every_update() on the table, or filter the table itself if only "
          "its current rows matter",
          operator_text(plan.nodes[id]), operator_text(plan.nodes[updates.parents.front()]));
    }
  }
  return {};
}

void add_node_warnings(const Plan& plan, const OrderPlan& order, NodeId id, std::int32_t tasks,
                       std::vector<std::string>& warnings) {
  const PlanNode& node = plan.nodes[id];
  if (!node.warning.empty()) {
    warnings.push_back(fmt::format("operator '{}': {}", node.name, node.warning));
  }
  if (const auto inexact = order.inexact.find(id);
      inexact != order.inexact.end() && (tasks > 1 || !inexact->second.needs_several_tasks)) {
    warnings.push_back(fmt::format("the results of {} can differ between runs: {}",
                                   operator_text(node), inexact->second.reason));
  }
  if (std::string missed = node.op == Operator::kToStream ? missed_updates_warning(plan, id) : "";
      !missed.empty()) {
    warnings.push_back(std::move(missed));
  }
  if (node.follows_key_change && tasks > 1) {
    warnings.push_back(
        fmt::format("{} follows a change of the key, so the state of a key can be split over {} "
                    "partitions; use group_by_key().process(), or call repartition() or "
                    "assume_partitioned() before the processor",
                    operator_text(node), tasks));
  }
  if (node.traits.takes_events && receives_updates(plan, id)) {
    warnings.push_back(fmt::format(
        "{} takes each update of a table as a new event, so its results include outdated "
        "values; call top(), group_by() or join() on the table itself, or declare the intent "
        "with to_stream(weir::kUpdatesAsEvents)",
        operator_text(node)));
  }
}

}  // namespace

std::vector<std::string> plan_warnings(const Plan& plan, const OrderPlan& order,
                                       std::span<const std::int32_t> task_counts) {
  std::vector<std::string> warnings;
  for (std::size_t part = 0; part < task_counts.size(); ++part) {
    for (const NodeId id : plan.sub_topologies[part].nodes) {
      add_node_warnings(plan, order, id, task_counts[part], warnings);
    }
  }
  return warnings;
}

}  // namespace weir::internal
