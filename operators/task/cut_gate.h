#pragma once

#include "operators/task/partition_group.h"

#include <weir/runtime/memory_budget.h>

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace weir::internal {

// The keys that a partition has between an offset and a cut.
//
// Bounds: 16 bytes for each record, which count as fetched memory.
class KeysBelowCut {
 public:
  explicit KeysBelowCut(Offset from) : from_(from) {}

  // Ignores the records from `cut` on.
  void add(std::span<const RecordView> records, Offset cut);
  // Call after the last add().
  void finish();
  // The position at which no earlier record of the key is left. Any key may lie below `from`.
  Offset finished_at(NullableBytes key) const;

 private:
  Offset from_;
  std::vector<std::pair<std::size_t, Offset>> records_;  // by the key's hash
  MemoryCharge charge_{MemoryUse::kFetch};
};

// Keeps the order of each key while a task merges the partitions of a grown topic by timestamp
// (ADR 0046). The parent's last records below a cut can be newer than the child's first ones, so a
// child's record waits only for the records of its own key.
//
// Pure. Threading: confined to the task.
class CutGate {
 public:
  // A child waits as a whole while its parent is further from the cut than this.
  static constexpr std::int64_t kLookaheadOffsetsMax = 1 << 21;

  // Inputs have the indexes of their FIFOs.
  struct Cut {
    std::size_t parent = 0;
    Offset offset;
    friend auto operator<=>(const Cut&, const Cut&) = default;
  };

  // Borrows `fifos`, and sets their holds.
  explicit CutGate(PartitionGroup& fifos) : fifos_(fifos) {}

  // Replaces the cuts that the child's ancestors have yet to reach.
  void set_cuts(std::size_t child, std::vector<Cut> cuts);
  bool is_active() const { return !children_.empty(); }
  // Returns how many of the run's records may be processed. After 0, choose another run.
  std::size_t admit(const PartitionGroup::Run& run);
  // Call when a position has changed.
  void update();

  // The task does nothing until it has the keys below this cut.
  const std::optional<Cut>& wanted() const { return wanted_; }
  // Requires: wanted().
  void provide(std::unique_ptr<KeysBelowCut> keys);

 private:
  struct Child {
    std::vector<Cut> cuts;
    std::optional<Cut> blocker = {};  // its head waits until that position
  };

  bool is_reached(const Cut& cut) const { return fifos_.position(cut.parent) >= cut.offset; }
  std::size_t admit_past(const Cut& cut, std::size_t child, std::span<const RecordView> records);

  PartitionGroup& fifos_;
  std::map<std::size_t, Child> children_;
  std::map<Cut, std::unique_ptr<KeysBelowCut>> keys_;
  std::optional<Cut> wanted_;
};

}  // namespace weir::internal
