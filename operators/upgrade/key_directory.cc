#include "operators/upgrade/key_directory.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/murmur2.h>

#include <algorithm>
#include <functional>
#include <utility>

namespace weir::internal {

KeyDirectory::Slot& KeyDirectory::slot_of(const Slot& wanted) {
  const std::size_t mask = slots_.size() - 1;
  for (std::size_t index = wanted.hash & mask;; index = (index + 1) & mask) {
    Slot& slot = slots_[index];
    if (slot.partition < 0 || (slot.hash == wanted.hash && slot.check == wanted.check)) {
      return slot;
    }
  }
}

void KeyDirectory::grow() {
  constexpr std::size_t kSlotsMin = 1024;
  std::vector<Slot> larger(std::max(kSlotsMin, 2 * slots_.size()));
  WEIR_ASSERT(larger.size() <= 2 * kKeysMax);
  for (const Slot& slot : std::exchange(slots_, std::move(larger))) {
    if (slot.partition >= 0) {
      slot_of(slot) = slot;
    }
  }
}

std::optional<PartitionId> KeyDirectory::find(ByteView key) {
  const std::int32_t partition =
      slots_.empty() ? -1 : slot_of({std::hash<ByteView>()(key), murmur2(key)}).partition;
  return partition < 0 ? std::nullopt : std::optional(PartitionId(partition));
}

PartitionId KeyDirectory::claim(ByteView key, PartitionId partition) {
  if (2 * size_ >= slots_.size() && !is_full()) {
    grow();
  }
  const Slot wanted{std::hash<ByteView>()(key), murmur2(key), partition.value()};
  Slot& slot = slot_of(wanted);
  if (slot.partition >= 0) {
    return PartitionId(slot.partition);
  }
  if (!is_full()) {
    slot = wanted;
    ++size_;
    WEIR_ASSERT(2 * size_ <= slots_.size());
  }
  return partition;
}

}  // namespace weir::internal
