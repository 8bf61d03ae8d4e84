#pragma once

#include "operators/upgrade/plan_comparison.h"

#include <weir/runtime/backend.h>

#include <vector>

namespace weir::internal {

// Whether the committed offsets hold the rest of a large release, which only that plan can emit.
Result<bool> has_paused_release(Backend& log, const RecordedPlan& plan);

// Lanes read with their own group, so moving an operator can change the groups that read a topic.
// The new groups continue where the previous ones stopped.
//
// Threading: confined to one thread.
class OffsetHandover {
 public:
  OffsetHandover(Backend& log, PlanChanges::Handover change)
      : log_(log), change_(std::move(change)) {}

  // Finds the lowest offset of the previous groups in each partition. Returns false if they have
  // processed records after it, which would be processed again.
  Result<bool> prepare();
  // Commits these offsets for the added groups.
  Status commit() const;
  // Deletes the offsets of the groups that no longer read the topic.
  Status release() const;

 private:
  Result<bool> has_records(const TopicPartition& partition, Offset from, Offset to) const;

  Backend& log_;
  PlanChanges::Handover change_;
  std::vector<PartitionOffset> offsets_;
};

}  // namespace weir::internal
