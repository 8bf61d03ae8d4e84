#include "operators/task/node_clock.h"

#include "operators/plan/record_path.h"

#include <weir/runtime/logger.h>

namespace weir::internal {

NodeClock::NodeClock(const PlanNode& node, const NodeRelease& plan, const Stamper& stamper,
                     OperatorTimes& times)
    : node_(&node), plan_(plan), stamper_(&stamper), closing_(&times.closing_span()) {
  if (plan.is_tentative) {
    is_detached_ =
        &times.declare((node.stores.empty() ? node.name : node.stores.front()) + ":own#");
  }
}

void NodeClock::check_distance(Timestamp timestamp) {
  const std::int64_t behind_ms = std::max<Timestamp>(0, now() - plan_.lag_ms) - timestamp;
  if (timestamp < 0 || behind_ms <= node_->traits.grace_ms || is_detached()) {
    return;
  }
  *is_detached_ = 1;
  if (plan_.role != ReleaseRole::kNone) {
    WEIR_WARN(
        "the results of {} can differ between runs: a record was {} ms behind the time of the "
        "input, as when a function moves timestamps back, so from now on this partition keeps its "
        "own time; keep the timestamps, or give the operator a grace period that covers this",
        operator_text(*node_), behind_ms);
  }
}

}  // namespace weir::internal
