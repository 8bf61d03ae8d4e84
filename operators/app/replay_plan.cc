#include "operators/calendar/window_shape.h"
#include "operators/plan/graph.h"
#include "operators/plan/order_plan.h"
#include "operators/plan/ordered_stages.h"
#include "operators/plan/output_windows.h"
#include "operators/plan/time_plan.h"
#include "operators/upgrade/plan_registry.h"

#include <weir/operators/internal/replay_plan.h>
#include <weir/operators/internal/window_plan.h>
#include <weir/operators/lanes.h>
#include <weir/runtime/endian.h>

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>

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

std::optional<std::int64_t> total_lookback(const Plan& plan) {
  std::int64_t total = 0;
  for (const PlanNode& node : plan.nodes) {
    const std::optional<std::int64_t> own = lookback_of(node);
    if (!own.has_value()) {
      return std::nullopt;
    }
    total = add_or_max(total, *own);
  }
  return total;
}

// A key ends with the start of its window. A session has its end before that.
std::function<Timestamp(ByteView)> closing_time_of(const WindowShape& shape) {
  return [shape](ByteView key) {
    const std::size_t suffix = (shape.kind == WindowKind::kSession ? 2 : 1) * sizeof(Timestamp);
    if (key.size() < suffix || shape.kind == WindowKind::kUnlimited) {
      return kNoTimestamp;
    }
    const auto position = std::clamp<Timestamp>(
        load_be<Timestamp>(key.substr(key.size() - suffix).data()), 0, kWindowTimeMax);
    return shape.closes_at(position) - (shape.grace_ms > kWindowDurationMax ? shape.grace_ms : 0);
  };
}

// Whether the sink writes the updates of a table as separate events.
bool writes_table_updates(const Plan& plan, const PlanNode& sink) {
  std::set<NodeId> seen;
  for (std::vector<NodeId> open = sink.parents; !sink.output.writes_table && !open.empty();) {
    const PlanNode& node = plan.nodes[open.back()];
    const NodeId id = open.back();
    const bool is_new = seen.insert(id).second;
    open.pop_back();
    if (node.op == Operator::kToStream && !plan.nodes[node.parents.front()].withholds_results()) {
      return true;
    }
    if (is_new) {
      std::ranges::copy(predecessors(plan, id, kAcrossTopics), std::back_inserter(open));
    }
  }
  return false;
}

std::string timing_cause_of(const Plan& plan, const PlanNode& node) {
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
  const bool is_output = node.kind == NodeKind::kSink && !node.is_internal && !node.topics.empty();
  if (is_output && writes_table_updates(plan, node)) {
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
  for (const PlanNode& node : plan.nodes) {
    if (std::string cause = timing_cause_of(plan, node); !cause.empty()) {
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
  replay.lookback_ms = total_lookback(plan);
  replay.merges_by_time =
      order.is_needed() || std::ranges::any_of(plan.sub_topologies, [](const SubTopology& part) {
        return part.source_topics.size() > 1 && !part.stores.empty();
      });
  replay.may_repeat_output = options.processing_guarantee == "at_least_once";
  replay.timing_causes = timing_causes_of(plan, order, options);
  for (const PlanStore& store : plan.all_stores()) {
    replay.stores[store.name] = {store.layout.key, store.layout.value, store.schema.kind};
  }
  for (const PlanNode& node : plan.nodes) {
    replay.has_lanes = replay.has_lanes || node.lanes != nullptr;
    if (node.lanes != nullptr && !node.lanes->state_serde.empty()) {
      replay.stores[node.name] = {node.lanes->session_layout, node.lanes->state_layout};
    }
    if (const std::vector<WindowShapePtr> shapes =
            node.output.writes_table ? output_windows(plan, node) : std::vector<WindowShapePtr>();
        shapes.size() == 1 && node.layout.key.find("windowed<") != std::string::npos) {
      replay.closing_times[node.topics.front()] = closing_time_of(*shapes.front());
    }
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
