#pragma once

#include <weir/runtime/backend.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <unordered_map>

/// @file
/// Internal: tells the user when a reader of a whole topic cannot keep the order of a key.

/// @cond INTERNAL
namespace weir::internal {

// Warns once if a key is in two partitions that no known growth relates, as after a growth by other
// tools before the reader began. It assumes no partitioner.
//
// Threading: confined to one thread. It borrows the log.
// Bounds:    beyond kKeysMax keys, it follows a share of them that is chosen by their hashes.
class SplitKeyWatch {
 public:
  static constexpr std::size_t kKeysMax = 4096;

  // `known_partitions` is as in GrowthGateOptions.
  SplitKeyWatch(Backend& log, std::string topic, std::int32_t known_partitions)
      : log_(log), topic_(std::move(topic)), known_partitions_(known_partitions) {}

  void observe(PartitionId partition, std::span<const RecordView> records);

 private:
  // Whether the reader orders the records that a key has in these partitions.
  bool is_ordered(PartitionId first, PartitionId second);

  Backend& log_;
  std::string topic_;
  std::int32_t known_partitions_;
  std::int32_t families_ = 0;   // 0 until a key is in two partitions
  std::uint64_t left_out_ = 0;  // a hash with any of these bits is not followed
  std::unordered_map<std::uint64_t, PartitionId> seen_;
  bool is_done_ = false;
};

}  // namespace weir::internal
/// @endcond
