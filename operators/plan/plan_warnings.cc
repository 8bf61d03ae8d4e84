#include "operators/plan/plan_warnings.h"

#include "operators/plan/record_path.h"

#include <fmt/format.h>

namespace weir::internal {
namespace {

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
  if (node.follows_key_change && tasks > 1) {
    warnings.push_back(
        fmt::format("{} follows a change of the key, so the state of a key can be split over {} "
                    "partitions; use group_by_key().process(), or call repartition() or "
                    "assume_partitioned() before the processor",
                    operator_text(node), tasks));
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
