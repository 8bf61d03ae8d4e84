#include "operators/commit/log_scan.h"
#include "operators/commit/schema_archive.h"
#include "operators/plan/plan.h"
#include "operators/plan/recorded_plan.h"
#include "operators/window/window_shape.h"

#include <weir/operators/internal/output_types.h>
#include <weir/operators/internal/window_node.h>
#include <weir/operators/topology.h>

#include <algorithm>
#include <array>
#include <set>
#include <vector>

namespace weir::internal {
namespace {

bool has_time_windows(const PlanNode& node) {
  return node.layout.key.starts_with("windowed<");
}

OutputType::Windows recorded_windows(const WindowShape& shape) {
  if (shape.calendar.has_value()) {
    return {.calendar_unit = static_cast<std::uint32_t>(shape.calendar->unit()),
            .time_zone = shape.calendar->zone_name()};
  }
  const bool has_size = shape.kind == WindowKind::kHopping || shape.kind == WindowKind::kSliding;
  return {.size_ms = has_size ? shape.size_ms : 0};
}

// The parents of a node, and the sinks of the topics that it reads.
std::vector<NodeId> nodes_that_feed(const Plan& plan, const PlanNode& node) {
  std::vector<NodeId> feeders = node.parents;
  for (NodeId id = 0; node.kind == NodeKind::kSource && id < plan.nodes.size(); ++id) {
    const PlanNode& other = plan.nodes[id];
    if (other.kind == NodeKind::kSink && !other.topics.empty() &&
        std::ranges::count(node.topics, other.topics.front()) > 0) {
      feeders.push_back(id);
    }
  }
  return feeders;
}

// It can give a record any window, as the last step of top_per_window() does.
bool may_change_keys(const PlanNode& node) {
  const auto is_named = [&](std::string_view prefix) { return node.name.starts_with(prefix); };
  return node.is_keyed_function || node.order_use == OrderUse::kProcessor ||
         std::ranges::any_of(std::array{"KSTREAM-MAP-", "KSTREAM-FLATMAP-", "KSTREAM-KEY-SELECT-"},
                             is_named);
}

OutputType::Windows windows_before(const Plan& plan, const PlanNode& sink) {
  std::vector<OutputType::Windows> found;
  std::set<NodeId> seen;
  for (std::vector<NodeId> pending = sink.parents; !pending.empty();) {
    const NodeId id = pending.back();
    pending.pop_back();
    if (!seen.insert(id).second) {
      continue;
    }
    const PlanNode& node = plan.nodes[id];
    if (const auto* windows = dynamic_cast<const WindowFactoryBase*>(node.factory.get())) {
      found.push_back(recorded_windows(*windows->options().shape));
      continue;
    }
    const std::vector<NodeId> feeders = nodes_that_feed(plan, node);
    if (may_change_keys(node) || (feeders.empty() && has_time_windows(node))) {
      return {};  // a function or another program has chosen them
    }
    pending.insert(pending.end(), feeders.begin(), feeders.end());
  }
  const bool agree =
      !found.empty() && std::ranges::count(found, found.front()) == std::ssize(found);
  return agree ? found.front() : OutputType::Windows();
}

void add_output_type(const std::string& topic, const OutputType& type, OutputTypes& types) {
  OutputType& known = types.emplace(topic, type).first->second;
  if (known.key_layout != type.key_layout) {
    known.key_layout.clear();
  }
  if (known.value_layout != type.value_layout) {
    known.value_layout.clear();
  }
  if (known.windows != type.windows) {
    known.windows = {};
  }
}

}  // namespace

OutputTypes output_types(const Plan& plan) {
  OutputTypes types;
  for (const PlanNode& node : plan.nodes) {
    if (node.kind == NodeKind::kSink && !node.topics.empty() &&
        !plan.is_repartition_topic(node.topics.front())) {
      add_output_type(node.topics.front(),
                      {node.layout.key, node.layout.value,
                       has_time_windows(node) ? windows_before(plan, node) : OutputType::Windows()},
                      types);
    }
  }
  return types;
}

OutputTypes output_types(const Topology& topology) {
  return output_types(topology.plan());
}

// Unlike PlanRegistry, it reads the topic only once, because commands wait for it.
Result<OutputTypes> read_output_types(Backend& log) {
  std::map<std::string, std::string> plans;
  const auto keep = [&plans](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
    if (record.key.view_or_empty().starts_with("plan/")) {
      plans[std::string(record.key.view())] = record.value.view_or_empty();
    } else if (!record.key.is_null() && !record.value.is_null()) {
      add_archived_schema(record);
    }
    return true;
  };
  WEIR_TRY(scan_committed(log, {kPlansTopic, PartitionId(0)}, Offset(0), keep).status());
  OutputTypes types;
  for (const auto& [key, bytes] : plans) {
    if (const Result<RecordedPlan> plan = decode_recorded_plan(bytes); plan.ok()) {
      for (const auto& [topic, type] : plan->outputs) {
        add_output_type(topic, type, types);
      }
    }
  }
  return types;
}

}  // namespace weir::internal
