#pragma once

#include "operators/plan/plan.h"
#include "operators/task/stamp.h"
#include "operators/task/task_warnings.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>

namespace weir::internal {

// Records with one stamp and origin are ordered by the tasks that wrote them, so their order depends
// on the number of partitions. This warns, once for an operator, if several tasks send it such records for
// one key.
//
// Ownership: borrows the plan and the warnings. Threading: confined to the task.
// Bounds:    of more than kKeysMax keys with one stamp, the later ones are not watched.
class TieWatch {
 public:
  // `user`: see OrderPlan::tie_users.
  TieWatch(const Plan& plan, NodeId user, TaskWarnings& warnings)
      : plan_(&plan), user_(user), warnings_(&warnings) {}

  // Call with the records of one input as they are processed.
  void observe(std::span<const RecordView> records, std::span<const Place> places);

 private:
  static constexpr std::size_t kKeysMax = 4096;

  const Plan* plan_;
  NodeId user_;
  TaskWarnings* warnings_;  // null once it has been reported
  Stamp stamp_;
  std::string origin_;
  // The writers of that stamp and origin by the hash of the key. Most stamps have only a first record.
  std::pair<std::size_t, std::uint32_t> first_;
  std::unordered_map<std::size_t, std::uint32_t> writers_;
};

}  // namespace weir::internal
