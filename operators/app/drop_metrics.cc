#include "operators/app/drop_metrics.h"

#include <fmt/format.h>

namespace weir::internal {

void register_drop_metrics(MetricsRegistry& registry, const std::string& labels,
                           const TaskContext& task, std::vector<MetricsRegistry::Handle>& handles) {
  handles.push_back(registry.add("weir_task_dropped_records_total", labels, task.dropped_counter(),
                                 "Records that a task has dropped."));
  handles.push_back(registry.add("weir_task_late_records_total", labels,
                                 task.late_records().late_counter(),
                                 "Records that arrived after a grace period or retention."));
  handles.push_back(registry.add("weir_task_unordered_records_total", labels,
                                 task.late_records().unordered_counter(),
                                 "Records that arrived too late to be ordered by event time."));
  handles.push_back(registry.add("weir_task_future_records_total", labels, task.future().counter(),
                                 "Records that were too far in the future to advance event time."));
  handles.push_back(registry.add("weir_task_join_misses_total", labels, task.join_misses(),
                                 "Stream records for which a joined table had no row."));
  for (std::size_t i = 0; i < kDropReasons; ++i) {
    const auto reason = static_cast<DropReason>(i);
    handles.push_back(
        registry.add("weir_task_dropped_records_by_reason_total",
                     fmt::format("{},reason=\"{}\"", labels, drop_reason_name(reason)),
                     task.dropped_counter(reason), "Records that a task has dropped, by reason."));
  }
}

}  // namespace weir::internal
