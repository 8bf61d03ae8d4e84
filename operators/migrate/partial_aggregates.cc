#include "operators/migrate/partial_aggregates.h"

#include "operators/plan/graph.h"
#include "operators/plan/order_plan.h"

#include <weir/operators/internal/window_plan.h>

#include <algorithm>

namespace weir::internal {
namespace {

// Other operators before the topic may move timestamps, and those behind it may see its records or
// the time of its task.
bool is_only_stateful_step(const Plan& plan, NodeId window) {
  std::vector<NodeId> others = upstream(plan, window, kAcrossTasks);
  for (const SubTopology& part : plan.sub_topologies) {
    if (std::ranges::count(part.nodes, window) > 0) {
      others.insert(others.end(), part.nodes.begin(), part.nodes.end());
    }
  }
  return std::ranges::all_of(
      others, [&](NodeId id) { return id == window || plan.nodes[id].is_stateless(); });
}

bool wants_partials(const Plan& plan, NodeId window, const RecordedPlan& recorded,
                    const RecordedPlan::Repartition& topic) {
  const RecordedPlan::Repartition* const before = recorded.find_repartition(topic.topic);
  // A window that is closed by a record instead of a stamp passes on the headers of that record.
  return before != nullptr && before->value_layout.starts_with("partial<") && topic.is_ordered &&
         plan_order(plan).nodes[window].role == ReleaseRole::kFollowsStamps &&
         is_only_stateful_step(plan, window);
}

}  // namespace

NodeFactories choose_pre_aggregations(const Plan& plan, const RecordedPlan& recorded,
                                      RecordedPlan& next) {
  NodeFactories chosen;
  for (NodeId window = 0; window < plan.nodes.size(); ++window) {
    const PlanNode& node = plan.nodes[window];
    if (node.op != Operator::kWindow || !plan.pre_aggregations.contains(node.stores.front())) {
      continue;
    }
    const auto& offer = plan.pre_aggregations.at(node.stores.front());
    const NodeId source = node.parents.front();
    const PlanNode& reader = plan.nodes[source];
    if (!reader.is_internal || reader.children.size() != 1) {
      continue;
    }
    const auto topic = std::ranges::find(
        next.repartitions, internal_topic_name(next.application_id, reader.topics.front()),
        &RecordedPlan::Repartition::topic);
    if (topic == next.repartitions.end() || !wants_partials(plan, window, recorded, *topic)) {
      continue;
    }
    topic->value_layout = offer->ends.layout.value;
    chosen[predecessors(plan, source, kAcrossTasks).front()] =
        offer->ends.make_sink(reader.topics.front());
    chosen[source] = offer->ends.source;
    chosen[window] = offer->windows;
  }
  return chosen;
}

}  // namespace weir::internal
