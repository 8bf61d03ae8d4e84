#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/types.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace weir::internal {

// Remembers the partition of keys, by a 96-bit hash of each.
//
// Bounds: kKeysMax keys in 32 MiB. Further keys are not remembered.
class KeyDirectory {
 public:
  static constexpr std::size_t kKeysMax = 1U << 20U;

  // Returns the partition in which the key was first claimed.
  PartitionId claim(ByteView key, PartitionId partition);
  std::optional<PartitionId> find(ByteView key);
  std::size_t size() const { return size_; }
  bool is_full() const { return size_ == kKeysMax; }

 private:
  struct Slot {
    std::uint64_t hash = 0;
    std::int32_t check = 0;
    std::int32_t partition = -1;  // -1: free
  };

  Slot& slot_of(const Slot& wanted);
  void grow();

  std::vector<Slot> slots_;  // open addressing, at most half full
  std::size_t size_ = 0;
};

}  // namespace weir::internal
