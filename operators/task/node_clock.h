#pragma once

#include "operators/plan/order_plan.h"
#include "operators/task/operator_times.h"
#include "operators/task/stamper.h"
#include "operators/task/store_bounds.h"

#include <algorithm>

namespace weir::internal {

// Relates the time of one operator to the stamps of its task (NodeRelease).
//
// Operators upstream release their results late, and out of the order of their timestamps. A record
// therefore advances the operator only to a time before which nothing is still to come.
//
// Threading: confined to the task.
class NodeClock {
 public:
  // Of a task without stamps. Each record advances the operator to its timestamp.
  NodeClock() = default;
  // Borrows all.
  NodeClock(const PlanNode& node, const NodeRelease& plan, const Stamper& stamper,
            OperatorTimes& times);

  // Call for each record. Returns the time to which it advances the operator.
  Timestamp admit(Timestamp timestamp) {
    if (is_detached_ != nullptr) {
      check_distance(timestamp);
    }
    return limit(timestamp);
  }
  Timestamp limit(Timestamp time) const {
    return is_limited() ? std::min(time, std::max<Timestamp>(0, now() - *plan_.record_lag_ms))
                        : time;
  }
  // The same for the time of the task, which the results of windows that the end of the input has
  // closed can raise beyond that end.
  Timestamp limit_task_time(Timestamp time) const {
    const bool has_ended = closing_ != nullptr && closing_->until != kNoTimestamp &&
                           stamper_->current().stamp.time <= closing_->until;
    return limit(has_ended ? std::min(time, closing_->end) : time);
  }
  bool is_limited() const { return plan_.record_lag_ms.has_value(); }

  const NodeRelease& plan() const { return plan_; }
  bool withholds_results() const { return node_ != nullptr && node_->withholds_results(); }
  // A record has shown that the stamps are ahead of the operator's input.
  bool is_detached() const { return is_detached_ != nullptr && *is_detached_ > 0; }

 private:
  Timestamp now() const { return closing_->event_time(stamper_->current().stamp.time); }
  void check_distance(Timestamp timestamp);

  const PlanNode* node_ = nullptr;
  NodeRelease plan_;
  const Stamper* stamper_ = nullptr;
  const ClosingSpan* closing_ = nullptr;
  Timestamp* is_detached_ = nullptr;  // committed with the task; null unless it is tentative
};

inline NodeClock& node_clock_of(Wiring& wiring) {
  return dynamic_cast<TaskWiring&>(wiring).node_clock();
}

}  // namespace weir::internal
