#pragma once

#include "operators/plan/plan.h"

#include <weir/operators/windows.h>

#include <vector>

namespace weir::internal {

inline bool has_time_windows(const PlanNode& node) {
  return node.layout.key.starts_with("windowed<");
}

// Whether the results of top_per_window() have the windows that it ranks.
enum class RankedWindows { kUnknown, kKnown };

// The windows of the nearest aggregation on each path to the sink. Empty if its keys may have others.
std::vector<WindowShapePtr> output_windows(const Plan& plan, const PlanNode& sink,
                                           RankedWindows ranked = RankedWindows::kUnknown);

}  // namespace weir::internal
