#pragma once

#include "log/storage/partition/partition.h"

#include <weir/runtime/memory_budget.h>

#include <deque>
#include <optional>

namespace weir::log {

// The last batches of a log, as they were appended: a reader at the tail gets the same buffers.
//
// Threading: confined to its owner.
// Bounds:    the capacities of the buffers add up to at most `bytes_max`; the oldest go first. A
//            small batch in a far larger buffer is copied into one of its size.
class TailCache {
 public:
  explicit TailCache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // Requires: `header` goes on where the last batch ended.
  void push(SharedBytes batch, const BatchHeader& header);
  // The same for a batch that shares its buffer with its neighbours. The buffer is counted once.
  void push_slice(SharedSlice batch, const BatchHeader& header);
  // `bytes`, or a copy if they would keep a far larger buffer alive.
  static SharedSlice without_waste(const SharedSlice& bytes);
  // Whole batches from the one that holds `from`, ending at or below `limit`: at least one if there
  // is any, then up to `bytes_max`. False when `from` lies before the first batch.
  bool collect(Offset from, Offset limit, std::size_t bytes_max,
               std::vector<FetchedBatch>& out) const;
  void clear();
  // Forgets what ends at or below `end`.
  void drop_below(Offset end);
  std::size_t size_bytes() const { return bytes_; }

 private:
  struct Entry {
    SharedSlice batch;
    BatchHeader header;
    std::size_t counted = 0;  // the capacity of a buffer is counted for its last batch
  };
  std::optional<std::deque<Entry>> entries_;  // none while empty: a deque alone takes 576 bytes
  std::size_t bytes_ = 0;
  std::size_t bytes_max_;
  MemoryCharge charge_{MemoryUse::kLog};
};

}  // namespace weir::log
