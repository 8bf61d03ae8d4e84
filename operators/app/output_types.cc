#include "operators/calendar/window_shape.h"
#include "operators/commit/log_scan.h"
#include "operators/commit/schema_archive.h"
#include "operators/plan/output_windows.h"
#include "operators/plan/plan.h"
#include "operators/plan/recorded_plan.h"

#include <weir/operators/internal/output_types.h>
#include <weir/operators/internal/plan_topics.h>
#include <weir/operators/internal/window_node.h>
#include <weir/operators/topology.h>

#include <algorithm>
#include <vector>

namespace weir::internal {
namespace {

OutputType::Windows recorded_windows(const WindowShape& shape) {
  if (shape.calendar.has_value()) {
    return {.calendar_unit = static_cast<std::uint32_t>(shape.calendar->unit()),
            .time_zone = shape.calendar->zone_name(),
            .calendar_offset_ms = shape.offset_ms};
  }
  const bool has_size = shape.kind == WindowKind::kHopping || shape.kind == WindowKind::kSliding;
  return {.size_ms = has_size ? shape.size_ms : 0};
}

OutputType::Windows windows_before(const Plan& plan, const PlanNode& sink, RankedWindows ranked) {
  std::vector<OutputType::Windows> found;
  for (const WindowShapePtr& shape : output_windows(plan, sink, ranked)) {
    found.push_back(recorded_windows(*shape));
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

OutputTypes types_of_sinks(const Plan& plan, RankedWindows ranked) {
  OutputTypes types;
  for (const PlanNode& node : plan.nodes) {
    if (node.kind == NodeKind::kSink && !node.topics.empty() &&
        !plan.is_repartition_topic(node.topics.front())) {
      add_output_type(
          node.topics.front(),
          {node.layout.key, node.layout.value,
           has_time_windows(node) ? windows_before(plan, node, ranked) : OutputType::Windows()},
          types);
    }
  }
  return types;
}

}  // namespace

OutputType::Windows shown_topic_windows(const Topology& topology, const std::string& topic) {
  return types_of_sinks(topology.plan(), RankedWindows::kKnown)[topic].windows;
}

OutputType::Windows shown_store_windows(const Topology& topology, const std::string& store) {
  for (const PlanNode& node : topology.plan().nodes) {
    if (node.windows != nullptr && std::ranges::count(node.stores, store) > 0) {
      return recorded_windows(*node.windows->shape);
    }
  }
  return {};
}

OutputTypes output_types(const Plan& plan) {
  return types_of_sinks(plan, RankedWindows::kUnknown);
}

OutputTypes output_types(const Topology& topology) {
  return output_types(topology.plan());
}

Result<OutputTypes> read_output_types(Backend& log) {
  WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics, list_plans_topics(log.admin()));
  return read_output_types_in(log, topics);
}

// Unlike PlanRegistry, it reads each topic only once, because commands wait for it.
Result<OutputTypes> read_output_types_in(Backend& log,
                                         const std::vector<TopicDescription>& topics) {
  std::map<std::string, std::string> plans;
  const auto keep = [&plans](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
    if (record.key.view_or_empty().starts_with("plan/")) {
      plans[std::string(record.key.view())] = record.value.view_or_empty();
    } else if (!record.key.is_null() && !record.value.is_null()) {
      add_archived_schema(record);
    }
    return true;
  };
  WEIR_TRY(scan_all_plans(log, topics, PlansScan::kAllRecords, keep));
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
