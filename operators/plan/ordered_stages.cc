#include "operators/plan/ordered_stages.h"

#include "operators/calendar/window_shape.h"
#include "operators/plan/branch_cuts.h"
#include "operators/plan/graph.h"
#include "operators/plan/order_plan.h"
#include "operators/plan/table_updates.h"
#include "operators/plan/time_plan.h"

#include <weir/operators/app.h>
#include <weir/operators/internal/window_node.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

namespace weir::internal {
namespace {

// A generated name in it would look like one that has shifted.
std::string topic_beside(const Plan& plan, std::string_view other, std::string_view purpose) {
  const std::string_view stem = other.find("-0000") == std::string_view::npos
                                    ? other.substr(0, other.rfind("-repartition"))
                                    : "unnamed";
  std::string name = fmt::format("{}-{}-repartition", stem, purpose);
  for (int number = 2; plan.is_repartition_topic(name); ++number) {
    name = fmt::format("{}-{}-{}-repartition", stem, purpose, number);
  }
  return name;
}

// The node that does the work of a join reads the parents of its steps directly.
void redirect_join_input(Plan& plan, NodeId reader, NodeId from, NodeId to) {
  while (plan.nodes[reader].op == Operator::kJoinStep) {
    reader = plan.nodes[reader].children.front();
  }
  std::vector<NodeId>& inputs = plan.nodes[reader].join_inputs;
  if (const auto input = std::ranges::find(inputs, from); input != inputs.end()) {
    *input = to;
  }
}

// Puts the topic between a node and its child, and returns its source. The two new nodes take the
// child's place, because parents come first, and a node knows its children by their order.
NodeId insert_topic(Plan& plan, NodeId parent, NodeId child, const RepartitionTopic& topic) {
  const NodeId sink = child;
  const NodeId source = child + 1;
  for (PlanNode& node : plan.nodes) {
    for (std::vector<NodeId>* ids : {&node.parents, &node.children, &node.join_inputs}) {
      std::ranges::for_each(*ids, [sink](NodeId& id) { id += id >= sink ? 2 : 0; });
    }
  }
  child += 2;
  plan.nodes.insert(plan.nodes.begin() + sink,
                    {{Operator::kSink, topic.name + "-sink", topic.ends.make_sink(topic.name)},
                     {Operator::kSource, topic.name + "-source", topic.ends.source}});
  for (const NodeId end : {sink, source}) {
    plan.nodes[end].topics = {topic.name};
    plan.nodes[end].is_internal = true;
  }
  plan.nodes[sink].parents = {parent};
  plan.nodes[sink].keeps_null_keys = true;
  plan.nodes[source].children = {child};
  plan.nodes[source].child_names = {plan.nodes[child].name};
  std::ranges::replace(plan.nodes[parent].children, child, sink);
  std::ranges::replace(plan.nodes[child].parents, parent, source);
  redirect_join_input(plan, child, parent, source);
  plan.repartition_topics.push_back(topic);
  return source;
}

void cut_branch(Plan& plan, const BranchCut& cut) {
  const PlanNode& child = plan.nodes[cut.child];
  const bool wins_ties = child.input.feeds_joined_table ||
                         (child.op == Operator::kKeyedFunction &&
                          std::ranges::find(child.parents, cut.parent) + 1 != child.parents.end());
  const RepartitionFactories ends = *plan.nodes[cut.parent].crossing;
  const NodeId source = insert_topic(plan, cut.parent, cut.child,
                                     {.name = topic_beside(plan, cut.bypassed, "bypass"),
                                      .layout = ends.layout,
                                      .accepts_any_time = true,
                                      .ends = ends,
                                      .is_bypass = true});
  plan.nodes[source].input.feeds_joined_table = wins_ties;
}

// A plan whose topics need no order, or whose cycles remain, is left as it is.
void cut_rejoining_branches(Plan& plan) {
  const std::size_t unordered = plan_order(plan).unordered.size();
  std::vector<BranchCut> cuts = unordered == 0 ? std::vector<BranchCut>() : find_branch_cuts(plan);
  Plan cut_plan = plan;
  for (const BranchCut& cut : cuts) {
    const NodeId inserted_at = cut.child;
    cut_branch(cut_plan, cut);
    for (BranchCut& later : cuts) {
      later.parent += later.parent >= inserted_at ? 2 : 0;
      later.child += later.child >= inserted_at ? 2 : 0;
    }
  }
  cut_plan.sub_topologies = cut_into_sub_topologies(cut_plan);
  if (!cuts.empty() && plan_order(cut_plan).unordered.size() < unordered) {
    plan = std::move(cut_plan);
  }
}

// Lanes take a partition as it is. The task that is put before it has the same keys, so it is the
// only writer of each session.
void sort_inputs_of_lanes(Plan& plan) {
  std::set<std::string> topics;
  for (PlanNode& node : plan.nodes) {
    if (node.op == Operator::kLanes &&
        std::exchange(node.traits.order, OrderUse::kNone) == OrderUse::kAlways) {
      topics.insert(plan.nodes[node.parents.front()].topics.front());
    }
  }
  for (const std::string& name : topics) {
    RepartitionTopic topic =
        *std::ranges::find(plan.repartition_topics, name, &RepartitionTopic::name);
    topic.name = topic_beside(plan, name, "unsorted");
    const NodeId sink = topic_ends(plan, name, NodeKind::kSink).front();
    const NodeId source = insert_topic(plan, plan.nodes[sink].parents.front(), sink, topic);
    plan.nodes[source].traits.order = OrderUse::kAlways;
  }
  plan.sub_topologies = cut_into_sub_topologies(plan);
}

// A store expires its rows by the latest one, which can be ahead of its operator's time by the lag.
// Kafka Streams' retention of a stream join or a sliding window omits its last millisecond.
void extend_retention(Plan& plan) {
  const std::vector<NodeTiming> timings = plan_timing(plan);
  std::map<std::string, std::int64_t> lags;
  std::map<std::string, std::int64_t> extra;
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    const PlanNode& node = plan.nodes[id];
    const std::int64_t lag_ms = node.op == Operator::kProcessor ? 0 : timings[id].lag_ms;
    for (const std::string& store : node.read_stores) {
      lags[store] = std::max(lags[store], lag_ms);
    }
    for (const std::string& store : node.stores) {
      lags[store] = std::max(lags[store], lag_ms);
      if (node.op == Operator::kJoinStep ||
          (node.windows != nullptr && node.windows->shape->kind == WindowKind::kSliding)) {
        extra[store] = 1;
      }
    }
  }
  for (PlanStore& store : plan.stores) {
    store.schema.retention_ms =
        add_or_max(store.schema.retention_ms, add_or_max(lags[store.name], extra[store.name]));
  }
}

}  // namespace

Topology with_ordered_stages(const Topology& topology, const AppOptions& options) {
  if (!topology.status().ok()) {
    return topology;
  }
  auto plan = std::make_shared<Plan>(topology.plan());
  for (PlanNode& node : plan->nodes) {
    node.table.bypasses_cache |= options.statestore_cache_max_bytes == 0;
  }
  bypass_caches_before_inspections(*plan);
  if (options.repartition_order != "arrival") {
    bypass_caches_before_timed_readers(*plan);
    sort_inputs_of_lanes(*plan);
    cut_rejoining_branches(*plan);
    extend_retention(*plan);
  }
  return Topology(std::move(plan));
}

}  // namespace weir::internal
