#pragma once

#include <weir/runtime/types.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>

namespace weir::internal {

// The partitions in which the tasks of an instance recently saw some keys.
//
// Threading: thread-safe, without locks. Bounds: a key replaces another one that has its slot.
class KeySamples {
 public:
  // Returns the other partition in which the key with this hash was seen, if there is one.
  std::optional<PartitionId> note(std::uint64_t hash, PartitionId partition) {
    constexpr std::uint64_t kPartitionMask = 0xffff;
    const std::uint64_t entry =
        (hash & ~kPartitionMask) | (static_cast<std::uint64_t>(partition.value()) & kPartitionMask);
    const std::uint64_t before = slots_[hash % kSlots].exchange(entry, std::memory_order_relaxed);
    if (before == entry || (before ^ entry) > kPartitionMask) {
      return std::nullopt;
    }
    return PartitionId(static_cast<std::int32_t>(before & kPartitionMask));
  }

 private:
  static constexpr std::size_t kSlots = 8192;
  std::array<std::atomic<std::uint64_t>, kSlots> slots_{};
};

}  // namespace weir::internal
