#pragma once

#include "operators/plan/plan.h"

#include <cstdint>
#include <vector>

namespace weir::internal {

// a + b for b >= 0, at most INT64_MAX.
inline std::int64_t add_or_max(std::int64_t a, std::int64_t b) {
  return a > INT64_MAX - b ? INT64_MAX : a + b;
}

// How a node's time relates to that of the operators upstream of it.
struct NodeTiming {
  // Topics between the application's input and the node, on the longest path. At the end of the
  // input, the stages close their windows in ascending order.
  std::uint32_t stage = 0;
  // How long upstream operators may withhold a record. Idle time reaches the node this much later.
  std::int64_t lag_ms = 0;
};

// Indexed by NodeId. Each topic between two sub-topologies adds `topic_lag_ms`.
std::vector<NodeTiming> plan_timing(const Plan& plan, std::int64_t topic_lag_ms = 0);
// The highest stage.
std::uint32_t last_time_stage(const Plan& plan);

}  // namespace weir::internal
