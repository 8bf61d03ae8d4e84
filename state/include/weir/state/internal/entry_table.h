#pragma once

#include <weir/state/internal/row_arena.h>
#include <weir/state/internal/store_entry.h>
#include <weir/state/table_memory.h>

#include <functional>
#include <vector>

/// @file
/// Internal: the hash table of a store.

/// @cond INTERNAL
namespace weir::state::internal {

// Open addressing with linear probing over 8-byte slots. Entries live in pages, and only compact()
// moves them. The table owns what they hold on the heap.
//
// Threading: guarded by the store's latch.
class EntryTable {
 public:
  using Entry = StoreEntry;

  // With `has_segments`, long keys and values are in segments instead of single allocations. That
  // suits rows that are written once and deleted in about the same order.
  explicit EntryTable(bool has_segments = false) : has_segments_(has_segments) { clear(); }
  ~EntryTable() { free_all(); }
  EntryTable(const EntryTable&) = delete;
  EntryTable& operator=(const EntryTable&) = delete;

  std::size_t size() const { return size_; }
  bool is_full() const { return free_.empty() && end_index_ == UINT32_MAX; }
  // Entries below this index are live or free.
  std::uint32_t end_index() const { return end_index_; }
  std::size_t bytes() const {
    return (size_ * sizeof(Entry)) + ((slot_mask_ + 1) * sizeof(Slot)) + heap_bytes_;
  }
  std::size_t free_bytes() const { return free_.size() * sizeof(Entry); }

  Entry* at(std::uint32_t index) const {
    return &pages_[index >> kPageBits][index & (kPageEntries - 1)];
  }
  // Reads no entry, so the store's thread may change them meanwhile.
  void for_each(const std::function<void(Entry*)>& visit) const;
  std::uint32_t index_of(const Entry& entry) const;

  void prefetch(std::uint64_t hash) const {
    __builtin_prefetch(&slots_[(hash >> 32U) & slot_mask_]);
  }
  void prefetch_slot(const Entry& entry) const {
    __builtin_prefetch(&slots_[entry.tag & slot_mask_], 1);
  }
  void prefetch_entry(std::uint64_t hash) const {
    const auto tag = static_cast<std::uint32_t>(hash >> 32U);
    for (std::size_t i = tag & slot_mask_; slots_[i].entry != 0; i = (i + 1) & slot_mask_) {
      if (slots_[i].tag == tag) {
        __builtin_prefetch(at(slots_[i].entry - 1), 1);
        return;
      }
    }
  }

  Entry* lookup(ByteView key, std::uint64_t hash) const {
    const auto tag = static_cast<std::uint32_t>(hash >> 32U);
    for (std::size_t i = tag & slot_mask_;; i = (i + 1) & slot_mask_) {
      const Slot slot = slots_[i];
      if (slot.entry == 0) {
        return nullptr;
      }
      if (slot.tag == tag) [[likely]] {
        Entry* entry = at(slot.entry - 1);
        if (entry->matches(key)) [[likely]] {
          return entry;
        }
      }
    }
  }

  // Adds an entry without a value. Under a low `bytes_max`, pages are allocated one by one.
  // Requires: the key is absent, and the table is not full.
  Entry* insert(ByteView key, std::uint64_t hash, std::size_t bytes_max);
  void erase(std::uint32_t index);
  void clear();
  // Moves the last entries into the free places, and frees the pages after them.
  void compact(const std::function<void(Entry&)>& before_move,
               const std::function<void(Entry&)>& after_move);

  // `value` may be a view of what the slot holds.
  void set_value(Entry::Value& slot, std::uint8_t& size, NullableBytes value, Timestamp timestamp);
  void free_value(Entry::Value& slot, std::uint8_t& size);

 private:
  struct Slot {
    std::uint32_t tag = 0;
    std::uint32_t entry = 0;  // index + 1; 0: empty
  };

  static constexpr std::uint32_t kPageBits = 10;
  static constexpr std::uint32_t kPageEntries = 1U << kPageBits;
  static constexpr std::uint32_t kPagesAtOnce = kHugePageBytes / (kPageEntries * sizeof(Entry));

  void add_pages(std::size_t bytes_max);
  void resize_slots(std::size_t count);
  void place(std::uint32_t tag, std::uint32_t index);
  void unplace(std::uint32_t tag, std::uint32_t index);
  // `footprint` is the memory of a single allocation.
  void* allocate(RowArena& segments, std::size_t size, std::size_t footprint);
  void deallocate(RowArena& segments, const void* memory, std::size_t footprint);
  void set_key(Entry& entry, ByteView key);
  void free_heap(Entry& entry);
  void free_all();

  TableArray<Slot> slots_;
  std::size_t slot_mask_ = 0;
  std::vector<Entry*> pages_;                   // into page_memory_
  std::vector<TableArray<Entry>> page_memory_;  // of one page, later of kPagesAtOnce
  std::uint32_t end_index_ = 0;
  std::vector<std::uint32_t> free_;
  std::size_t size_ = 0;
  std::size_t heap_bytes_ = 0;
  const bool has_segments_;
  // Apart, because the key of a deleted row may have to wait for a checkpoint.
  RowArena key_segments_;
  RowArena value_segments_;
};

}  // namespace weir::state::internal
/// @endcond
