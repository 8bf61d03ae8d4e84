#pragma once

#include "operators/plan/time_uses.h"
#include "operators/task/task_warnings.h"

#include <optional>
#include <vector>

namespace weir::internal {

// Warns, once for each operator, if the fractions of a millisecond in one input could change
// results that do not take them into account.
//
// Ownership: borrows the plan and the warnings. Threading: confined to the task.
class PrecisionWarnings {
 public:
  // Nothing is logged if `warnings` is null.
  PrecisionWarnings(const Plan& plan, NodeId source, TaskWarnings* warnings)
      : plan_(&plan), source_(source), warnings_(warnings) {}

  // Requires: `flow` has an input record with a fraction.
  void check(const Flow& flow);

 private:
  const Plan* plan_;
  NodeId source_;
  TaskWarnings* warnings_;
  std::optional<std::vector<NodeId>> unreported_;  // found at the first check()
};

}  // namespace weir::internal
