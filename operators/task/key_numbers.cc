#include <weir/operators/internal/key_numbers.h>
#include <weir/state/key_value_store.h>

#include <algorithm>
#include <bit>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::size_t kNumberSlotsMin = 64;

// Differs for keys of the same size, if that is at most 8.
std::uint64_t head_of(ByteView key) {
  if (key.size() >= sizeof(std::uint32_t)) {
    return state::internal::load32(key.data()) |
           (state::internal::load32(key.data() + key.size() - sizeof(std::uint32_t)) << 32U);
  }
  std::uint64_t head = 0;
  for (const char byte : key) {
    head = (head << 8U) | static_cast<unsigned char>(byte);
  }
  return head;
}

}  // namespace

KeyNumbers::KeyNumbers() : slots_(kNumberSlotsMin) {}

std::size_t KeyNumbers::find(ByteView key, std::int64_t tag) {
  constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  const auto hash = static_cast<std::uint32_t>(
      (state::KeyValueStore::hash(key) + (static_cast<std::uint64_t>(tag) * kGoldenRatio)) >> 32U);
  const std::size_t mask = slots_.size() - 1;
  found_tag_ = tag;
  for (found_slot_ = hash & mask;; found_slot_ = (found_slot_ + 1) & mask) {
    Slot& slot = slots_[found_slot_];
    if (slot.key == 0) {
      slot.hash = hash;
      return keys_.size();
    }
    if (slot.hash != hash) {
      continue;
    }
    const Key& known = keys_[slot.key - 1];
    if (known.tag == tag && known.size == key.size() &&
        (key.size() <= sizeof(known.head) ? known.head == head_of(key)
                                          : this->key(slot.key - 1) == key)) {
      return slot.key - 1;
    }
  }
}

void KeyNumbers::add(ByteView key) {
  keys_.push_back({static_cast<std::uint32_t>(bytes_.size()),
                   static_cast<std::uint32_t>(key.size()), found_tag_, head_of(key)});
  bytes_.append(key);
  slots_[found_slot_].key = static_cast<std::uint32_t>(keys_.size());
  if (keys_.size() * 2 > slots_.size()) {
    grow();
  }
}

void KeyNumbers::clear() {
  slots_.assign(std::max(kNumberSlotsMin, std::bit_ceil(keys_.size() * 2)), Slot());
  keys_.clear();
  bytes_.clear();
}

void KeyNumbers::grow() {
  const std::vector<Slot> old = std::exchange(slots_, std::vector<Slot>(slots_.size() * 2));
  const std::size_t mask = slots_.size() - 1;
  for (const Slot& slot : old) {
    if (slot.key == 0) {
      continue;
    }
    std::size_t i = slot.hash & mask;
    while (slots_[i].key != 0) {
      i = (i + 1) & mask;
    }
    slots_[i] = slot;
  }
}

}  // namespace weir::internal
