#include <weir/runtime/assert.h>
#include <weir/state/internal/entry_table.h>

#include <algorithm>
#include <bit>
#include <new>
#include <utility>

namespace weir::state::internal {
namespace {

constexpr std::size_t kSlotsMin = 64;

}  // namespace

void EntryTable::for_each(const std::function<void(Entry*)>& visit) const {
  for (std::size_t i = 0; i <= slot_mask_; ++i) {
    if (slots_[i].entry != 0) {
      visit(at(slots_[i].entry - 1));
    }
  }
}

std::uint32_t EntryTable::index_of(const Entry& entry) const {
  std::size_t slot = entry.tag & slot_mask_;
  while (at(slots_[slot].entry - 1) != &entry) {
    slot = (slot + 1) & slot_mask_;
  }
  return slots_[slot].entry - 1;
}

StoreEntry* EntryTable::insert(ByteView key, std::uint64_t hash, std::size_t bytes_max) {
  if ((size_ + 1) * 8 > (slot_mask_ + 1) * 5) {
    resize_slots(2 * (slot_mask_ + 1));
  }
  std::uint32_t index = end_index_;
  if (free_.empty()) {
    if ((index & (kPageEntries - 1)) == 0 && (index >> kPageBits) == pages_.size()) {
      add_pages(bytes_max);
    }
    ++end_index_;
  } else {
    index = free_.back();
    free_.pop_back();
  }
  Entry* entry = at(index);
  entry->tag = static_cast<std::uint32_t>(hash >> 32U);
  entry->committed_size = Entry::kNull;
  entry->committed.timestamp = kNoTimestamp;
  entry->open_size = Entry::kNone;
  entry->flags = Entry::kLive;
  set_key(*entry, key);
  place(entry->tag, index);
  ++size_;
  return entry;
}

// One by one at first, and under a low limit, so that a small store stays small.
void EntryTable::add_pages(std::size_t bytes_max) {
  const bool is_small = pages_.size() < kPagesAtOnce || bytes_max < 16 * kHugePageBytes;
  const std::size_t count = is_small ? 1 : kPagesAtOnce;
  const TableArray<Entry>& memory = page_memory_.emplace_back(count * kPageEntries);
  for (std::size_t i = 0; i < count; ++i) {
    pages_.push_back(&memory[i * kPageEntries]);
  }
}

void EntryTable::resize_slots(std::size_t count) {
  const std::size_t old_count = slot_mask_ + 1;
  const TableArray<Slot> old = std::exchange(slots_, TableArray<Slot>(count));
  slot_mask_ = count - 1;
  for (std::size_t i = 0; i < old_count; ++i) {
    if (old[i].entry != 0) {
      place(old[i].tag, old[i].entry - 1);
    }
  }
}

void EntryTable::place(std::uint32_t tag, std::uint32_t index) {
  std::size_t i = tag & slot_mask_;
  while (slots_[i].entry != 0) {
    i = (i + 1) & slot_mask_;
  }
  slots_[i] = {.tag = tag, .entry = index + 1};
}

// Backward shift: no tombstones in the slots, probes stay short.
void EntryTable::unplace(std::uint32_t tag, std::uint32_t index) {
  std::size_t hole = tag & slot_mask_;
  while (slots_[hole].entry != index + 1) {
    WEIR_ASSERT(slots_[hole].entry != 0);
    hole = (hole + 1) & slot_mask_;
  }
  for (std::size_t i = (hole + 1) & slot_mask_; slots_[i].entry != 0; i = (i + 1) & slot_mask_) {
    const std::size_t home = slots_[i].tag & slot_mask_;
    // Whether the hole lies on the way from the slot's home to the slot.
    if (((i - home) & slot_mask_) >= ((i - hole) & slot_mask_)) {
      slots_[hole] = slots_[i];
      hole = i;
    }
  }
  slots_[hole] = Slot();
}

void EntryTable::erase(std::uint32_t index) {
  Entry& entry = *at(index);
  unplace(entry.tag, index);
  free_heap(entry);
  entry.key_size = 0;
  std::memset(entry.key, 0, sizeof(entry.key));
  entry.open_size = Entry::kNone;
  entry.flags = 0;
  entry.dirty.store(Entry::kClean, std::memory_order_relaxed);
  free_.push_back(index);
  --size_;
}

void EntryTable::free_all() {
  for (std::uint32_t index = 0; index < end_index_; ++index) {
    if (Entry& entry = *at(index); (entry.flags & Entry::kLive) != 0) {
      free_heap(entry);
    }
  }
  WEIR_ASSERT(heap_bytes_ == 0);
}

void EntryTable::clear() {
  free_all();
  size_ = 0;
  pages_.clear();
  page_memory_.clear();
  free_.clear();
  end_index_ = 0;
  slots_ = TableArray<Slot>(kSlotsMin);
  slot_mask_ = kSlotsMin - 1;
}

void EntryTable::compact(const std::function<void(Entry&)>& before_move,
                         const std::function<void(Entry&)>& after_move) {
  resize_slots(std::max(kSlotsMin, std::bit_ceil((size_ * 8 / 5) + 1)));
  std::uint32_t last = end_index_ - 1;
  for (const std::uint32_t hole : free_) {
    if (hole >= size_) {
      continue;
    }
    while ((at(last)->flags & Entry::kLive) == 0) {
      --last;
    }
    Entry& from = *at(last);
    Entry& to = *at(hole);
    before_move(from);
    unplace(from.tag, last);
    std::memcpy(static_cast<void*>(&to), &from, sizeof(Entry));
    std::construct_at(&from);
    place(to.tag, hole);
    after_move(to);
  }
  end_index_ = static_cast<std::uint32_t>(size_);
  for (std::size_t count = pages_.size(); count * kPageEntries >= end_index_ + kPageEntries;
       --count) {
    if (pages_[count - 1] == page_memory_.back().data()) {
      page_memory_.pop_back();
      pages_.resize(count - 1);
    }
  }
  std::vector<std::uint32_t>().swap(free_);
}

void* EntryTable::allocate(RowArena& segments, std::size_t size, std::size_t footprint) {
  if (!has_segments_) {
    void* const memory = ::operator new(size);
    heap_bytes_ += footprint;
    return memory;
  }
  const std::size_t before = segments.bytes();
  void* const memory = segments.allocate(size);
  heap_bytes_ += segments.bytes() - before;
  return memory;
}

void EntryTable::deallocate(RowArena& segments, const void* memory, std::size_t footprint) {
  if (!has_segments_) {
    heap_bytes_ -= footprint;
    ::operator delete(const_cast<void*>(memory));
    return;
  }
  const std::size_t before = segments.bytes();
  segments.free(memory);
  heap_bytes_ -= before - segments.bytes();
}

void EntryTable::set_key(Entry& entry, ByteView key) {
  if (key.size() <= Entry::kInlineKey) {
    key.copy(entry.key, Entry::kInlineKey);
    entry.key_size = static_cast<std::uint8_t>(key.size());
    return;
  }
  char* bytes = static_cast<char*>(
      allocate(key_segments_, key.size(), key.size() + Entry::kAllocationOverhead));
  key.copy(bytes, key.size());
  const auto size = static_cast<std::uint32_t>(key.size());
  std::memcpy(entry.key, &bytes, sizeof(bytes));
  std::memcpy(entry.key + sizeof(bytes), &size, sizeof(size));
  entry.key_size = Entry::kHeapKey;
}

void EntryTable::free_heap(Entry& entry) {
  free_value(entry.committed, entry.committed_size);
  free_value(entry.open, entry.open_size);
  if (entry.key_size == Entry::kHeapKey) {
    deallocate(key_segments_, entry.heap_key().data(), entry.key_footprint());
  }
}

void EntryTable::free_value(Entry::Value& slot, std::uint8_t& size) {
  if (size == Entry::kHeap) {
    deallocate(value_segments_, Entry::heap_value(slot), Entry::heap_footprint(slot, size));
  }
  size = Entry::kNull;
}

void EntryTable::set_value(Entry::Value& slot, std::uint8_t& size, NullableBytes value,
                           Timestamp timestamp) {
  slot.timestamp = timestamp;
  if (value.is_null()) {
    free_value(slot, size);
    return;
  }
  const ByteView bytes = value.view();
  if (bytes.size() <= Entry::kInlineValue) {
    char copy[Entry::kInlineValue] = {};
    bytes.copy(copy, sizeof(copy));
    free_value(slot, size);
    std::memcpy(slot.bytes, copy, sizeof(copy));
    size = static_cast<std::uint8_t>(bytes.size());
    return;
  }
  if (size == Entry::kHeap) {
    auto* heap = const_cast<Entry::HeapValue*>(Entry::heap_value(slot));
    if (heap->capacity >= bytes.size() && heap->capacity / 4 <= bytes.size()) {
      std::memmove(heap + 1, bytes.data(), bytes.size());
      heap->size = static_cast<std::uint32_t>(bytes.size());
      return;
    }
  }
  const auto capacity = static_cast<std::uint32_t>((bytes.size() + 7U) & ~std::size_t{7});
  const std::size_t heap_size = sizeof(Entry::HeapValue) + capacity;
  auto* heap = new (allocate(value_segments_, heap_size, heap_size + Entry::kAllocationOverhead))
      Entry::HeapValue{static_cast<std::uint32_t>(bytes.size()), capacity};
  std::memcpy(heap + 1, bytes.data(), bytes.size());
  free_value(slot, size);
  std::memcpy(slot.bytes, &heap, sizeof(heap));
  size = Entry::kHeap;
}

}  // namespace weir::state::internal
