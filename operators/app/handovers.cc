#include "operators/plan/plan.h"
#include "operators/plan/record_path.h"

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

// A store of timers is not keyed by record.
bool has_timers(const Plan& plan, const PlanNode& node) {
  return node.is_keyed_function && !std::ranges::all_of(node.stores, [&](const std::string& store) {
           return plan.store(store).is_keyed_by_record;
         });
}

// Whether the node gets its records at once, and with the timestamps of the input unless `reader`
// only counts them.
bool follows_input(const Plan& plan, NodeId id, const PlanNode& reader) {
  for (; plan.nodes[id].kind != NodeKind::kSource; id = plan.nodes[id].parents.front()) {
    const PlanNode& node = plan.nodes[id];
    if (node.is_keyed_function ? has_timers(plan, node) || !feeds_plain_count(plan, reader)
                               : !node.stores.empty() || node.deferred_store.has_value()) {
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

// Behind a topic, all operators that withhold results follow that time, whatever reaches them.
bool withholds_later(const Plan& plan, NodeId reader) {
  const std::vector<bool> follows = nodes_from(plan, reader);
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    const PlanNode& node = plan.nodes[id];
    if (follows[id] && node.factory->result_delay_ms() > 0 && node.parents != std::vector{reader}) {
      return true;
    }
  }
  return false;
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
  const bool keeps_time =
      is_sorted || (receives_all_times(plan, topic, sink) && !withholds_later(plan, ends.back()));
  if (!follows_input(plan, ends.front(), source) || source.factory->timestamp_extractor() ||
      !keeps_time) {
    return false;
  }
  make_operator(sink, topic.handover);
  make_operator(source, std::make_shared<const PassFactory>());
  sink.assumes_partitioned = true;
  sink.children = {ends.back()};
  sink.child_names = {source.name};
  source.parents = {ends.front()};
  return true;
}

bool allows_handovers(const Plan& plan, const std::string& input) {
  const auto has_count = [](const RepartitionTopic& topic) { return topic.partitions != 0; };
  return reads_only(plan, input) && std::ranges::none_of(plan.nodes, depends_on_task) &&
         !shares_a_store(plan) && std::ranges::none_of(plan.repartition_topics, has_count);
}

// Whether the topic is written with the key of `selector`, through a filter that does nothing else.
bool takes_key_of(const Plan& plan, const RepartitionTopic& topic, NodeId selector) {
  const PlanNode& filter =
      plan.nodes[plan.nodes[ends_of(plan, topic.name).front()].parents.front()];
  return filter.parents == std::vector{selector} && filter.children.size() == 1 &&
         dynamic_cast<const PassFactory*>(filter.factory.get()) != nullptr;
}

}  // namespace

std::optional<Topology> with_handovers(const Topology& topology, const std::string& input,
                                       bool is_sorted) {
  const Plan& given = topology.plan();
  if (!allows_handovers(given, input)) {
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
  plan->needs_single_tasks = true;
  plan->sub_topologies = cut_into_sub_topologies(*plan);
  return Topology(std::move(plan));
}

bool repartitions_only_to_count(const Topology& topology) {
  const Plan& plan = topology.plan();
  return std::ranges::all_of(plan.nodes, [&](const PlanNode& node) {
    return node.kind != NodeKind::kSource || !node.is_internal || feeds_plain_count(plan, node);
  });
}

std::optional<KeyedInput> with_keyed_input(const Topology& topology, const std::string& input) {
  const Plan& given = topology.plan();
  if (!allows_handovers(given, input) ||
      std::ranges::any_of(given.nodes,
                          [&](const PlanNode& node) { return has_timers(given, node); })) {
    return std::nullopt;
  }
  const PlanNode& source = given.nodes[ends_of(given, input).front()];
  const TimestampExtractor time = source.factory->timestamp_extractor();
  if (source.children.size() != 1 || (time && !time.is_member)) {
    return std::nullopt;
  }
  const NodeId selector = source.children.front();
  auto plan = std::make_shared<Plan>(given);
  plan->repartition_topics.clear();
  std::size_t calls = 0;
  for (const RepartitionTopic& topic : given.repartition_topics) {
    if (takes_key_of(given, topic, selector) && hand_over(*plan, topic, true)) {
      ++calls;
    } else if (feeds_plain_count(given, given.nodes[ends_of(given, topic.name).back()])) {
      plan->repartition_topics.push_back(topic);
    } else {
      return std::nullopt;
    }
  }
  KeyWriter key_of = given.nodes[selector].factory->member_key();
  if (!key_of || calls != given.nodes[selector].children.size()) {
    return std::nullopt;
  }
  plan->sub_topologies = cut_into_sub_topologies(*plan);
  return KeyedInput{Topology(std::move(plan)), std::move(key_of)};
}

}  // namespace weir::internal
