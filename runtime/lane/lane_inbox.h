#pragma once

#include "runtime/lane/lane_shard.h"

#include <deque>
#include <vector>

namespace weir::internal {

// Records that the dispatcher has sent and that are not in their lanes yet. They are delivered in
// parts small enough to stay in the CPU cache until they run.
//
// Threading: not thread-safe. Bounds: DispatchOptions::batches_max.
class LaneInbox {
 public:
  explicit LaneInbox(LaneShard& shard) : shard_(shard) {}

  // Commands take effect immediately, after all records that were sent before them. While the
  // workers keep up, kSpillFloods does not wait for those: it concerns only stashed records.
  void add(ShardMessage message, MonotonicTime now, bool do_workers_keep_up);
  void deliver(std::size_t records_max, MonotonicTime now);
  bool empty() const { return batches_.empty(); }
  MonotonicTime last_delivery() const { return last_delivery_; }
  // The vectors of delivered batches.
  std::vector<std::vector<Delivery>>& spare() { return spare_; }

 private:
  LaneShard& shard_;
  std::deque<std::vector<Delivery>> batches_;
  std::size_t delivered_ = 0;  // records of the first batch
  MonotonicTime last_delivery_{};
  std::vector<std::vector<Delivery>> spare_;
};

}  // namespace weir::internal
