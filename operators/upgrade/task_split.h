#pragma once

#include "operators/upgrade/move_check.h"

#include <functional>
#include <optional>
#include <set>
#include <string>

namespace weir::internal {

// Returns the plan that the program has if these inputs are split.
using PlanWithSplits = std::function<Result<RecordedPlan>(const std::set<std::string>&)>;

// Returns the split: entries that can take effect now, and logs why the others cannot. Only reads.
// `other` is the client id of another instance that runs.
// Bounds: reads the unread records of the inputs that would be split, and the state that would move.
// Errors: those of `plan_with` without a split; the log's.
Result<std::set<std::string>> find_ready_splits(const MigrationParts& parts,
                                                const RecordedPlan& recorded,
                                                const PlanWithSplits& plan_with,
                                                const std::optional<std::string>& other);

}  // namespace weir::internal
