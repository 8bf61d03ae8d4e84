#include "state/spill/spill_index.h"

#include <algorithm>
#include <utility>

namespace weir::state {
namespace {

constexpr std::size_t kSpillRowsPerBucket = 7;

}  // namespace

void SpillIndex::set_bytes_max(std::size_t bytes) {
  bucket_count_max_ = std::min<std::size_t>(bytes / sizeof(Bucket), UINT32_MAX / 8);
  if (bucket_count_ > bucket_count_max_ + (bucket_count_max_ / 8)) {
    resize(bucket_count_max_);
  }
}

bool SpillIndex::is_full() const {
  return size_ >= bucket_count_ * kSpillRowsPerBucket && !can_grow();
}

// The limit varies a little all the time, which is no reason to move every slot.
bool SpillIndex::can_grow() const {
  return bucket_count_max_ > bucket_count_ + (bucket_count_ / 8);
}

std::array<SpillIndex::Bucket*, 2> SpillIndex::buckets_of(std::uint32_t tag) const {
  const auto at = [&](std::uint32_t bits) { return &buckets_[(bits * bucket_count_) >> 32U]; };
  return {at(tag), at(tag * 0x9E3779B1U)};
}

void SpillIndex::prefetch(std::uint32_t tag) const {
  if (bucket_count_ != 0) {
    for (const Bucket* bucket : buckets_of(tag)) {
      __builtin_prefetch(bucket);
    }
  }
}

SpillIndex::Slot* SpillIndex::slot_of(std::uint32_t tag) const {
  if (bucket_count_ == 0) {
    return nullptr;
  }
  prefetch(tag);
  for (Bucket* bucket : buckets_of(tag)) {
    for (Slot& slot : bucket->slots) {
      if (slot.tag == tag && slot.place != kNowhere) {
        return &slot;
      }
    }
  }
  return nullptr;
}

SpillIndex::Place SpillIndex::find(std::uint32_t tag) const {
  const Slot* slot = slot_of(tag);
  return slot == nullptr ? kNowhere : slot->place;
}

void SpillIndex::put(std::uint32_t tag, Place place) {
  if (Slot* slot = slot_of(tag); slot != nullptr) {
    slot->place = place;
    return;
  }
  if (size_ >= bucket_count_ * kSpillRowsPerBucket && can_grow()) {
    resize(std::min(bucket_count_max_, bucket_count_ + (bucket_count_ / 3) + 16));
  }
  insert({tag, place});
}

// Requires: the tag is absent. The slots of a bucket are taken in any order.
void SpillIndex::insert(Slot slot) {
  if (bucket_count_ == 0) {
    return;
  }
  const auto free_slots = [](const Bucket* bucket) {
    return std::ranges::count(bucket->slots, kNowhere, &Slot::place);
  };
  const auto [first, second] = buckets_of(slot.tag);
  auto& slots = (free_slots(first) >= free_slots(second) ? first : second)->slots;
  if (auto* const free = std::ranges::find(slots, kNowhere, &Slot::place); free != slots.end()) {
    *free = slot;
    ++size_;
  } else {
    slots[slot.tag % slots.size()] = slot;
  }
}

void SpillIndex::erase(std::uint32_t tag) {
  if (Slot* slot = slot_of(tag); slot != nullptr) {
    *slot = Slot();
    --size_;
  }
}

void SpillIndex::clear() {
  buckets_ = {};
  bucket_count_ = 0;
  size_ = 0;
}

void SpillIndex::resize(std::size_t bucket_count) {
  const auto old = std::exchange(buckets_, internal::TableArray<Bucket>(bucket_count));
  const std::size_t old_count = std::exchange(bucket_count_, bucket_count);
  size_ = 0;
  for (std::size_t i = 0; i < old_count; ++i) {
    for (const Slot& slot : old[i].slots) {
      if (slot.place != kNowhere) {
        insert(slot);
      }
    }
  }
}

}  // namespace weir::state
