#pragma once

#include <weir/operators/internal/flow.h>
#include <weir/runtime/metrics.h>

#include <string>
#include <vector>

namespace weir::internal {

// Registers the counters of a task's dropped and late records.
void register_drop_metrics(MetricsRegistry& registry, const std::string& labels,
                           const TaskContext& task, std::vector<MetricsRegistry::Handle>& handles);

}  // namespace weir::internal
