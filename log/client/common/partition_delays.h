#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/rng.h>
#include <weir/runtime/types.h>

#include <cstdint>
#include <vector>

namespace weir::log {

// How long the partitions of one topic take to acknowledge, and which of them records without a key
// should go to (KIP-794). A partition counts as slow if its delay exceeds twice the shortest plus
// 10 ms. Its chance then falls in proportion, but not below a sixteenth, so that it is seen to
// recover. Pure.
//
// Threading: confined to its owner.
class PartitionDelays {
 public:
  // The time that the last record of a write to the partition waited.
  void observe(PartitionId partition, Duration delay);
  // Uniform while no partition is slow. Requires: count > 0.
  PartitionId draw(std::int32_t count, Rng& rng);

 private:
  std::vector<Duration> delays_;  // moving averages; zero if unknown
  Duration tolerated_ = Duration::max();
  bool is_stale_ = false;  // `tolerated_` must be computed again
};

}  // namespace weir::log
