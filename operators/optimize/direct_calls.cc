#include "operators/optimize/direct_calls.h"

#include "operators/plan/graph.h"
#include "operators/plan/plan.h"
#include "operators/plan/record_path.h"

#include <weir/operators/internal/nodes.h>

#include <algorithm>
#include <memory>

namespace weir::internal {
namespace {

bool depends_on_task(const PlanNode& node) {
  return node.traits.depends_on_task || node.input.loads_first || node.keeps_null_keys;
}

bool reads_only(const Plan& plan, const std::string& topic) {
  return topic_ends(plan, topic, NodeKind::kSource).size() == 1 &&
         topic_ends(plan, topic, NodeKind::kSink).empty() &&
         std::ranges::all_of(plan.nodes, [&](const PlanNode& node) {
           return node.kind != NodeKind::kSource || node.is_internal ||
                  node.topics == std::vector{topic};
         });
}

// Only the keys of its timers and broadcasts do not begin with the key of a record.
bool has_timers(const Plan& plan, const PlanNode& node) {
  return node.op == Operator::kKeyedFunction &&
         !std::ranges::all_of(node.stores, [&](const std::string& store) {
           return plan.store(store).is_keyed_by_record || plan.store(store).has_paired_keys;
         });
}

// Whether the node gets its records at once, and with the timestamps of the input unless `reader`
// only counts them.
bool follows_input(const Plan& plan, NodeId id, const PlanNode& reader) {
  for (; plan.nodes[id].kind != NodeKind::kSource; id = plan.nodes[id].parents.front()) {
    const PlanNode& node = plan.nodes[id];
    if (node.op == Operator::kKeyedFunction
            ? has_timers(plan, node) || !feeds_plain_count(plan, reader)
            : !node.stores.empty() || node.table.deferred_store.has_value()) {
      return false;
    }
  }
  return !plan.nodes[id].is_internal;
}

// A reader follows the time of the records that never reach it, too. In unsorted input, those can
// make others late. A tombstone advances no time that comes from the payload.
bool receives_all_times(const Plan& plan, const RepartitionTopic& topic, const PlanNode& sink) {
  const PlanNode& filter = plan.nodes[sink.parents.front()];
  if (topic.ends.has_optional_field || filter.parents.empty()) {
    return false;
  }
  const PlanNode& selector = plan.nodes[filter.parents.front()];
  return selector.op == Operator::kSelectKey &&
         plan.nodes[selector.parents.front()].factory->timestamp_extractor();
}

// Behind a topic, all operators that withhold results follow that time, whatever reaches them.
bool withholds_later(const Plan& plan, NodeId reader) {
  return any_node(plan, downstream(plan, reader, kWithinTask), [&](const PlanNode& node) {
    return node.withholds_results() && node.parents != std::vector{reader};
  });
}

void make_operator(PlanNode& node, Operator op, FactoryPtr factory) {
  node.become(op, std::move(factory));
  node.topics.clear();
  node.is_internal = false;
}

// Joins the topic's sink to its source. Returns false if it cannot.
bool hand_over(Plan& plan, const RepartitionTopic& topic, bool is_sorted) {
  const std::vector<NodeId> readers = topic_ends(plan, topic.name, NodeKind::kSource);
  if (topic.ends.handover == nullptr || readers.size() != 1) {
    return false;
  }
  const NodeId reader = readers.front();
  const NodeId writer = topic_ends(plan, topic.name, NodeKind::kSink).front();
  PlanNode& sink = plan.nodes[writer];
  PlanNode& source = plan.nodes[reader];
  const bool keeps_time =
      is_sorted || (receives_all_times(plan, topic, sink) && !withholds_later(plan, reader));
  if (!follows_input(plan, writer, source) || source.factory->timestamp_extractor() ||
      !keeps_time) {
    return false;
  }
  make_operator(sink, Operator::kPartitionClaim, topic.ends.handover);
  make_operator(source, Operator::kPass, std::make_shared<const PassFactory>());
  sink.choices.is_direct_call = true;
  sink.children = {reader};
  sink.child_names = {source.name};
  source.parents = {writer};
  return true;
}

bool allows_handovers(const Plan& plan, const std::string& input) {
  const auto has_count = [](const RepartitionTopic& topic) { return topic.partitions != 0; };
  return reads_only(plan, input) && std::ranges::none_of(plan.nodes, depends_on_task) &&
         std::ranges::none_of(plan.repartition_topics, has_count);
}

// Whether the topic is written with the key of `selector`, through a filter that does nothing else.
bool takes_key_of(const Plan& plan, const RepartitionTopic& topic, NodeId selector) {
  const PlanNode& filter =
      plan.nodes[plan.nodes[topic_ends(plan, topic.name, NodeKind::kSink).front()].parents.front()];
  return filter.parents == std::vector{selector} && filter.children.size() == 1 &&
         filter.op == Operator::kPass;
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
  const PlanNode& source = given.nodes[topic_ends(given, input, NodeKind::kSource).front()];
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
    } else if (feeds_plain_count(
                   given, given.nodes[topic_ends(given, topic.name, NodeKind::kSource).back()])) {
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
