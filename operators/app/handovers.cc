#include "operators/plan/plan.h"

#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/user_topics.h>

#include <algorithm>
#include <memory>
#include <set>

namespace weir::internal {
namespace {

// Whether the node's results can depend on more than the sequence of its own records: on the other
// keys of its task, on the task's time, or on when the records of another path arrive.
bool depends_on_task(const PlanNode& node) {
  if (node.is_keyed_function ? node.factory->result_delay_ms() > 0
                             : node.order_use == OrderUse::kProcessor) {
    return true;
  }
  return node.kind == NodeKind::kLanes || node.parents.size() > 1 || !node.join_inputs.empty() ||
         node.orders_records || node.limits_rate || node.assumes_partitioned || node.loads_first ||
         node.keeps_null_keys;
}

// expire_after() is a second node with the table's store. Its timer follows the task's time.
bool shares_a_store(const Plan& plan) {
  std::set<std::string> used;
  return std::ranges::any_of(plan.nodes, [&](const PlanNode& node) {
    return std::ranges::any_of(
        node.stores, [&](const std::string& store) { return !used.insert(store).second; });
  });
}

// The nodes that write or read the topic.
std::vector<NodeId> ends_of(const Plan& plan, const std::string& topic) {
  std::vector<NodeId> ends;
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    if (std::ranges::count(plan.nodes[id].topics, topic) > 0) {
      ends.push_back(id);
    }
  }
  return ends;
}

bool reads_only(const Plan& plan, const std::string& topic) {
  return ends_of(plan, topic).size() == 1 &&
         std::ranges::all_of(plan.nodes, [&](const PlanNode& node) {
           return node.kind != NodeKind::kSource || node.is_internal ||
                  node.topics == std::vector{topic};
         });
}

// Whether the node's records still have the order and the timestamps of the input.
bool follows_input(const Plan& plan, NodeId id) {
  for (; plan.nodes[id].kind != NodeKind::kSource; id = plan.nodes[id].parents.front()) {
    const PlanNode& node = plan.nodes[id];
    if (!node.stores.empty() || node.deferred_store.has_value() || node.is_keyed_function) {
      return false;
    }
  }
  return !plan.nodes[id].is_internal;
}

// A reader follows the time of the records that never reach it, too. In unsorted input, those can
// make others late. A tombstone advances no time that comes from the payload.
bool receives_all_times(const Plan& plan, const RepartitionTopic& topic, const PlanNode& sink) {
  const PlanNode& filter = plan.nodes[sink.parents.front()];
  if (topic.has_optional_field || filter.parents.empty()) {
    return false;
  }
  const PlanNode& selector = plan.nodes[filter.parents.front()];
  return selector.name.starts_with("KSTREAM-KEY-SELECT-") &&
         plan.nodes[selector.parents.front()].factory->timestamp_extractor();
}

void make_operator(PlanNode& node, FactoryPtr factory) {
  node.kind = NodeKind::kProcessor;
  node.topics.clear();
  node.is_internal = false;
  node.factory = std::move(factory);
}

// Joins the topic's sink to its source. Returns false if it cannot.
bool hand_over(Plan& plan, const RepartitionTopic& topic, bool is_sorted) {
  const std::vector<NodeId> ends = ends_of(plan, topic.name);
  if (topic.handover == nullptr || ends.size() != 2) {
    return false;
  }
  PlanNode& sink = plan.nodes[ends.front()];
  PlanNode& source = plan.nodes[ends.back()];
  if (!follows_input(plan, ends.front()) || source.factory->timestamp_extractor() ||
      !(is_sorted || receives_all_times(plan, topic, sink))) {
    return false;
  }
  make_operator(sink, topic.handover);
  make_operator(source, std::make_shared<const PassFactory>());
  sink.children = {ends.back()};
  sink.child_names = {source.name};
  source.parents = {ends.front()};
  return true;
}

}  // namespace

std::optional<Topology> with_handovers(const Topology& topology, const std::string& input,
                                       bool is_sorted) {
  const Plan& given = topology.plan();
  const auto has_count = [](const RepartitionTopic& topic) { return topic.partitions != 0; };
  if (!reads_only(given, input) || std::ranges::any_of(given.nodes, depends_on_task) ||
      shares_a_store(given) || std::ranges::any_of(given.repartition_topics, has_count)) {
    return std::nullopt;
  }
  auto plan = std::make_shared<Plan>(given);
  plan->repartition_topics.clear();
  for (const RepartitionTopic& topic : given.repartition_topics) {
    if (!hand_over(*plan, topic, is_sorted)) {
      plan->repartition_topics.push_back(topic);
    }
  }
  if (plan->repartition_topics.size() == given.repartition_topics.size()) {
    return std::nullopt;
  }
  plan->sub_topologies = cut_into_sub_topologies(*plan);
  return Topology(std::move(plan));
}

}  // namespace weir::internal
