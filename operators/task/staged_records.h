#pragma once

#include <weir/runtime/record.h>

#include <cstddef>
#include <deque>
#include <span>

namespace weir::internal {

// Fetched records of one partition whose timestamps are not extracted yet.
//
// Threading: confined to the task. Bounds: they count toward buffered.records.per.partition.
class StagedRecords {
 public:
  void add(RecordBlock block);
  // Whether there is no block. A block without records still moves the position.
  bool empty() const { return blocks_.empty(); }
  std::size_t size() const { return size_; }
  // The next records, all of one block. Requires: !empty().
  std::span<RecordView> front(std::size_t records_max);
  // Removes the first `count` records of front(), and returns them as if they were fetched alone.
  RecordBlock take(std::size_t count);

 private:
  std::deque<RecordBlock> blocks_;
  std::size_t head_ = 0;  // in the first block
  std::size_t size_ = 0;
};

}  // namespace weir::internal
