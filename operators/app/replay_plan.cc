#include "operators/calendar/window_shape.h"
#include "operators/plan/graph.h"
#include "operators/plan/order_plan.h"
#include "operators/plan/ordered_stages.h"
#include "operators/plan/table_updates.h"
#include "operators/plan/time_plan.h"
#include "operators/upgrade/plan_registry.h"

#include <weir/operators/internal/replay_plan.h>
#include <weir/operators/internal/window_node.h>
#include <weir/operators/lanes.h>

#include <fmt/format.h>

#include <algorithm>
#include <functional>

namespace weir::internal {
namespace {

// How far before a result the records lie that the node has combined into it.
std::optional<std::int64_t> lookback_of(const PlanNode& node) {
  if (node.windows != nullptr) {
    const WindowShape& shape = *node.windows->shape;
    const bool has_size = shape.kind == WindowKind::kHopping || shape.kind == WindowKind::kCalendar;
    return has_size && !shape.is_processing_time ? std::optional(shape.size_ms + 1) : std::nullopt;
  }
  const bool is_stateless =
      node.is_stateless() && !node.input.loads_first && !node.factory->timestamp_extractor();
  return is_stateless ? std::optional<std::int64_t>(0) : std::nullopt;
}

// Whether a later record can still change the sink's row of a window that has closed.
bool may_revise_windows(const Plan& plan, NodeId sink) {
  const auto is_window = [](const PlanNode& node) { return node.windows != nullptr; };
  return any_node(plan, upstream(plan, sink, kWithinTask, is_window), [&](const PlanNode& node) {
    const bool keeps_rows = !node.is_stateless() && !node.withholds_results();
    return !is_window(node) && (keeps_rows || node.parents.empty() || !node.join_inputs.empty());
  });
}

// How far after a result the records lie that can still change it or make the node release it.
std::optional<std::int64_t> lookahead_of(const Plan& plan, NodeId id) {
  const PlanNode& node = plan.nodes[id];
  const bool has_windowed_rows =
      node.output.writes_table && node.layout.key.find("windowed<") != std::string::npos;
  const bool rereads_output = !node.is_internal && node.kind == NodeKind::kSource &&
                              !predecessors(plan, id, kAcrossTopics).empty();
  // A record that moves to another rank is emitted again with its own timestamp.
  const bool keeps_ranks =
      node.op == Operator::kAggregate && plan.store(node.stores.front()).has_paired_keys;
  if (node.traits.changes_times || rereads_output || keeps_ranks ||
      (has_windowed_rows && may_revise_windows(plan, id))) {
    return std::nullopt;
  }
  if (node.windows == nullptr) {
    return node.traits.delay_ms;
  }
  const WindowShape& shape = *node.windows->shape;
  return shape.kind == WindowKind::kUnlimited
             ? std::nullopt
             : std::optional(add_or_max(std::max(shape.size_ms, node.traits.delay_ms), 1));
}

// nullopt if any node has no bound.
std::optional<std::int64_t> total_of(
    const Plan& plan, const std::function<std::optional<std::int64_t>(NodeId)>& bound_of) {
  std::int64_t total = 0;
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    const std::optional<std::int64_t> own = bound_of(id);
    if (!own.has_value()) {
      return std::nullopt;
    }
    total = add_or_max(total, *own);
  }
  return total;
}

bool forwards_cached_updates(const Plan& plan, NodeId id) {
  return plan.nodes[id].op == Operator::kToStream && may_merge_updates(plan, id);
}

// Whether something other than the table of an output topic takes such updates from the node.
bool exposes_cached_updates(const Plan& plan, NodeId id) {
  return forwards_cached_updates(plan, id) &&
         any_node(plan, downstream(plan, id, kWithinTask), [](const PlanNode& node) {
           return node.op != Operator::kToStream && node.op != Operator::kMapValues &&
                  !node.output.writes_table;
         });
}

// Whether the sink writes those updates as separate events.
bool writes_table_updates(const Plan& plan, NodeId sink) {
  return !plan.nodes[sink].output.writes_table &&
         std::ranges::any_of(upstream(plan, sink, kAcrossTopics),
                             [&plan](NodeId id) { return forwards_cached_updates(plan, id); });
}

std::string timing_cause_of(const Plan& plan, NodeId id) {
  const PlanNode& node = plan.nodes[id];
  if (node.lanes != nullptr) {
    return fmt::format("the handler of lanes '{}' is called again", node.name);
  }
  if (node.input.loads_first) {
    return fmt::format("topic {} is loaded completely before the other input", node.topics.front());
  }
  if (node.uses_processing_time()) {
    return fmt::format("operator {} uses processing time", node.name);
  }
  if (node.op == Operator::kProcessor) {
    return fmt::format("processor {} may use the clock, or punctuate after each restart",
                       node.name);
  }
  if (node.op == Operator::kRegroup && may_merge_updates(plan, id)) {
    return fmt::format(
        "a group after {} keeps a row once it has had a member, unless the record cache merges "
        "its arrival and its departure",
        node.name);
  }
  const bool is_output = node.kind == NodeKind::kSink && !node.is_internal && !node.topics.empty();
  if (is_output && writes_table_updates(plan, id)) {
    return fmt::format(
        "topic {} gets the intermediate updates of a table, which the record cache and "
        "pre_aggregate() merge until each commit",
        node.topics.front());
  }
  return {};
}

std::vector<std::string> timing_causes_of(const Plan& plan, const OrderPlan& order,
                                          const AppOptions& options) {
  std::vector<std::string> causes;
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    if (std::string cause = timing_cause_of(plan, id); !cause.empty()) {
      causes.push_back(std::move(cause));
    }
  }
  for (const PlanGlobalTable& table : plan.global_tables) {
    causes.push_back(
        fmt::format("global table {} is loaded completely before the other input", table.topic));
  }
  for (const auto& [topic, reason] : order.unordered) {
    causes.push_back(fmt::format("topic {} is read in order of arrival", topic));
  }
  for (const auto& [id, inexact] : order.inexact) {
    causes.push_back(
        fmt::format("operator {} is not exact: {}", plan.nodes[id].name, inexact.reason));
  }
  if (options.idle_advance_ms > 0) {
    causes.emplace_back("weir.idle.advance.ms advances event time only in a live run");
  }
  if (options.repartition_order == "arrival" || options.max_task_idle_ms < 0) {
    causes.emplace_back("the settings turn event-time order off");
  }
  if (options.processing_guarantee == "at_least_once") {
    causes.emplace_back("at_least_once keeps the output of a crashed run");
  }
  return causes;
}

}  // namespace

ReplayPlan plan_replay(const Topology& topology, const AppOptions& options) {
  const Topology staged = with_ordered_stages(topology, options);
  const Plan& plan = staged.plan();
  const OrderPlan order = plan_order(plan);
  ReplayPlan replay;
  replay.lookback_ms = total_of(plan, [&plan](NodeId id) { return lookback_of(plan.nodes[id]); });
  if (order.unordered.empty()) {
    replay.lookahead_ms = total_of(plan, [&plan](NodeId id) { return lookahead_of(plan, id); });
  }
  replay.merges_by_time =
      order.is_needed() || std::ranges::any_of(plan.sub_topologies, [](const SubTopology& part) {
        return part.source_topics.size() > 1 && !part.stores.empty();
      });
  replay.may_repeat_output = options.processing_guarantee == "at_least_once";
  replay.timing_causes = timing_causes_of(plan, order, options);
  for (const PlanStore& store : plan.all_stores()) {
    replay.stores[store.name] = {store.layout.key, store.layout.value, store.schema.kind};
  }
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    const PlanNode& node = plan.nodes[id];
    replay.has_lanes = replay.has_lanes || node.lanes != nullptr;
    if (node.lanes != nullptr && !node.lanes->state_serde.empty()) {
      replay.stores[node.name] = {node.lanes->session_layout, node.lanes->state_layout};
    }
    replay.uses_cached_updates = replay.uses_cached_updates || exposes_cached_updates(plan, id);
    replay.regroups_tables =
        replay.regroups_tables || (node.op == Operator::kRegroup && may_merge_updates(plan, id));
  }
  return replay;
}

Status copy_partition_history(Backend& stored, Backend& trial,
                              const std::vector<std::string>& inputs) {
  PlanRegistry plans(stored);
  plans.load().ignore("a replay needs only its inputs, and reports a key in two tasks");
  for (const std::string& name : inputs) {
    WEIR_TRY_ASSIGN(const TopicDescription topic, trial.admin().describe_topic(name));
    if (plans.has_grown(topic)) {
      WEIR_TRY(PlanRegistry(trial).note_input({name, topic.id, plans.partitions_min(topic)}));
    }
  }
  return {};
}

}  // namespace weir::internal
