#include "operators/calendar/window_shape.h"
#include "operators/plan/graph.h"
#include "operators/plan/order_plan.h"
#include "operators/plan/ordered_stages.h"
#include "operators/plan/plan.h"
#include "operators/plan/time_uses.h"

#include <weir/operators/app.h>
#include <weir/operators/internal/user_topics.h>
#include <weir/operators/internal/window_node.h>
#include <weir/operators/timer_store.h>

#include <algorithm>

namespace weir::internal {
namespace {

// A generated name says little, so the nearest topic of the other side follows it.
std::string lookup_join_text(const Plan& plan, const PlanNode& join) {
  const NodeId right = join.join_inputs.empty() ? join.parents.back() : join.join_inputs.back();
  for (const NodeId id : upstream(plan, right, kAcrossTasks)) {
    if (const PlanNode& node = plan.nodes[id];
        node.kind == NodeKind::kSource && !node.is_internal && !node.topics.empty()) {
      return "'" + join.name + "' with topic " + node.topics.front();
    }
  }
  return "'" + join.name + "'";
}

void add_user_topics(const Plan& plan, const PlanNode& node, UserTopics& topics) {
  const bool is_sink = node.kind == NodeKind::kSink;
  const ContextSerdes serdes = is_sink ? node.output.context_serdes : node.input.context_serdes;
  if (is_sink && node.topics.empty()) {
    const UserTopic chosen{
        .key_layout = node.layout.key, .value_layout = node.layout.value, .context_serdes = serdes};
    const UserTopic known = topics.chosen_outputs.value_or(chosen);
    const bool agree =
        known.key_layout == chosen.key_layout && known.value_layout == chosen.value_layout;
    topics.chosen_outputs = agree ? chosen : UserTopic();
  }
  for (const std::string& name : node.topics) {
    if (plan.is_repartition_topic(name)) {
      continue;
    }
    const TimestampExtractor time =
        is_sink ? TimestampExtractor() : node.factory->timestamp_extractor();
    const UserTopic topic{
        .key_layout = node.layout.key,
        .value_layout = node.layout.value,
        .is_table = node.output.writes_table,
        .needs_keys =
            !is_sink && !node.children.empty() &&
            std::ranges::all_of(node.children,
                                [&](NodeId id) { return plan.nodes[id].op == Operator::kTable; }),
        .has_payload_time = time && !node.input.loads_first,
        .probe = node.input.probe,
        .has_own_time_function = time && !time.is_member,
        .is_untimed = node.input.loads_first,
        .context_serdes = serdes,
        .has_timed_tombstones = time.takes_null_value,
        .row_type = node.input.row_type,
        .row_time = time,
        .has_packed_rows = node.input.has_packed_rows};
    UserTopic& known =
        (is_sink ? topics.outputs : topics.inputs).emplace(name, topic).first->second;
    known.is_table = known.is_table && topic.is_table;
    if (!is_sink && !node.input.loads_first && known.time_user.empty()) {
      known.time_user = time_users_of(plan, node).any;
    }
  }
}

// A join keeps such a store for its own use.
void add_timer_stores(const Plan& plan, const PlanNode& node, UserTopics& topics) {
  for (const std::string& name : node.stores) {
    const std::string& kind = plan.store(name).schema.parameters;
    if (node.join_inputs.empty() && (kind == timer_schema(TimerClock::kEventTime).parameters ||
                                     kind == timer_schema(TimerClock::kWallClock).parameters)) {
      topics.timer_stores.push_back(name);
    }
  }
}

void add_order(const Plan& plan, const OrderPlan& order, UserTopics& topics) {
  for (auto& [name, input] : topics.inputs) {
    input.tie_rank = order.ranks.at(name);
    for (std::size_t i = 0; i < order.parts.size(); ++i) {
      const SubTopology& part = plan.sub_topologies[i];
      if (std::ranges::count(part.source_topics, name) == 0) {
        continue;
      }
      input.merges_partitions = input.merges_partitions || order.parts[i].is_ordered();
      input.merges_topics =
          input.merges_topics || input.merges_partitions || part.source_topics.size() > 1;
      input.feeds_lanes = input.feeds_lanes || part.lanes.has_value();
    }
  }
}

RecordProbe global_table_probe(SerdeFactory values) {
  return [values](const RecordView& record, const TopicPartition& partition,
                  const SerdeEnvironment* serdes) -> Result<ExactTime> {
    SerdeContexts contexts(serdes);
    const std::unique_ptr<ErasedSerde> serde = values();
    SerdeContext* const context = serdes != nullptr && serde->has_context()
                                      ? &contexts.find(partition.topic, RecordSide::kValue, nullptr)
                                      : nullptr;
    WEIR_TRY(serde->read(record.value.view(), context).status());
    return ExactTime{record.timestamp};
  };
}

UserTopic global_input(const PlanGlobalTable& table) {
  const auto if_has_context = [](SerdeFactory serde) {
    return serde != nullptr && serde()->has_context() ? serde : nullptr;
  };
  return {.key_layout = table.store.layout.key,
          .value_layout = table.store.layout.value,
          .is_global = true,
          .needs_keys = true,
          .probe = global_table_probe(table.value),
          .is_untimed = true,
          .context_serdes = {if_has_context(table.key), if_has_context(table.value)}};
}

}  // namespace

UserTopics user_topics(const Topology& topology) {
  const Plan& plan = topology.plan();
  UserTopics topics;
  topics.has_stores = !plan.stores.empty();
  const Topology staged = with_ordered_stages(topology, {});
  const OrderPlan order = plan_order(staged.plan());
  topics.has_rejoining_branches = !order.branches.empty();
  topics.has_ordered_topics = !order.topics.empty();
  topics.merges_partitions =
      (topics.has_ordered_topics ||
       std::ranges::count(plan.nodes, Operator::kLimitedAggregate, &PlanNode::op) > 0) &&
      std::ranges::all_of(plan.repartition_topics,
                          [](const RepartitionTopic& topic) { return topic.partitions == 0; });
  for (const PlanNode& node : plan.nodes) {
    add_user_topics(plan, node, topics);
    add_timer_stores(plan, node, topics);
    if (node.op == Operator::kTableLookup || node.op == Operator::kAsofJoin) {
      topics.lookup_joins.push_back(lookup_join_text(plan, node));
    }
    if (node.windows != nullptr && node.windows->shape->calendar.has_value()) {
      topics.time_zones.emplace(node.windows->shape->calendar->zone_name());
    }
  }
  add_order(staged.plan(), order, topics);
  topics.has_lanes = std::ranges::count(plan.nodes, NodeKind::kLanes, &PlanNode::kind) > 0;
  topics.has_indirect_lanes =
      std::ranges::any_of(plan.sub_topologies, [&](const SubTopology& part) {
        return part.lanes.has_value() && (plan.is_repartition_topic(part.source_topics.front()) ||
                                          topics.outputs.contains(part.source_topics.front()));
      });
  for (const PlanGlobalTable& table : plan.global_tables) {
    topics.inputs.emplace(table.topic, global_input(table));
  }
  topics.reads_own_topics = !plan.repartition_topics.empty() ||
                            std::ranges::any_of(topics.inputs, [&](const auto& input) {
                              return topics.outputs.contains(input.first);
                            });
  return topics;
}

std::map<std::string, std::int32_t> copartitioned_inputs(const Topology& topology) {
  const Plan& plan = topology.plan();
  std::map<std::string, std::int32_t> counts;
  for (const SubTopology& part : plan.sub_topologies) {
    const auto sized =
        std::ranges::find_if(plan.repartition_topics, [&](const RepartitionTopic& topic) {
          return topic.partitions > 0 && std::ranges::count(part.source_topics, topic.name) > 0;
        });
    for (const std::string& topic : part.source_topics) {
      if (sized != plan.repartition_topics.end() && !plan.is_repartition_topic(topic)) {
        counts.emplace(topic, sized->partitions);
      }
    }
  }
  return counts;
}

}  // namespace weir::internal
