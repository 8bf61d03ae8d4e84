#pragma once

#include "operators/plan/time_uses.h"
#include "operators/task/task_warnings.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <vector>

namespace weir::internal {

// Warns, once for each operator, if the fractions of a millisecond in one input could change
// results that do not take them into account.
//
// Ownership: borrows the plan and the warnings. Threading: confined to the task.
// Bounds:    kSlots times for each task. Of more keys in one millisecond, some are not watched.
class PrecisionWarnings {
 public:
  // Nothing is logged if `warnings` is null. `sibling` is another input of the task, or null.
  PrecisionWarnings(const Plan& plan, NodeId source, TaskWarnings* warnings,
                    const PrecisionWarnings* sibling);

  // Whether check() also needs the records without a fraction.
  bool watches_order() const { return !latest_->empty(); }
  // Requires: `flow` has an input record.
  void check(const Flow& flow);

 private:
  static constexpr std::size_t kSlots = 1024;
  static constexpr std::size_t kProbesMax = 8;
  struct Latest {
    ExactTime time;
    std::size_t key_hash = 0;
  };

  bool follows_later_record(ByteView key, ExactTime time);

  const Plan* plan_;
  NodeId source_;
  TaskWarnings* warnings_;
  std::optional<TimeUsers> users_;  // those not yet reported; found at the first check()
  std::shared_ptr<std::vector<Latest>> latest_;  // shared by the inputs of the task
};

}  // namespace weir::internal
