#include "state/spill/spilled_checkpoint.h"
#include "state/store/checkpoint_job.h"
#include "state/store/cold_rows.h"
#include "state/store/ordered_index.h"
#include "state/store/row_codec.h"
#include "state/store/store_memory.h"
#include "state/timed/indexed_checkpoint.h"
#include "state/timed/key_index.h"
#include "state/timed/retention.h"

#include <weir/runtime/endian.h>
#include <weir/state/key_value_store.h>
#include <weir/state/row_key.h>

#include <fmt/core.h>

#include <algorithm>
#include <bit>
#include <utility>

// The hash table of a store: slots, and entries in pages.

namespace weir::state {
namespace {

constexpr std::size_t kSlotsMin = 64;

NullableBytes stored_view(const std::optional<std::string>& stored) {
  return stored.has_value() ? NullableBytes(*stored) : NullableBytes();
}

}  // namespace

// NOLINTNEXTLINE(modernize-pass-by-value): the only caller, open(), has a const reference
KeyValueStore::KeyValueStore(const StoreOptions& options, CheckpointStore* checkpoints,
                             Executor* background, const Clock& clock)
    : options_(options),
      checkpoints_(checkpoints),
      background_(background),
      clock_(clock),
      cold_(std::make_unique<ColdRows>()),
      lease_(std::make_unique<MemoryLease>(
          StoreMemory::process(), options.yields_memory && options.mode != StoreMode::kMemory)),
      index_(std::make_unique<OrderedIndex>()),
      codec_(std::make_unique<RowCodec>(options.schema.kind)) {
  const StoreSchema& schema = options_.schema;
  if (schema.is_timed()) {
    retention_ = std::make_unique<Retention>(*this);
  }
  if (schema.is_timed() && (schema.kind != StoreKind::kWindow || !schema.is_aligned)) {
    key_index_ = std::make_unique<KeyIndex>(*this);
    if (checkpoints != nullptr) {
      indexed_checkpoints_ = std::make_unique<IndexedCheckpoint>(*checkpoints, schema.kind);
      checkpoints_ = indexed_checkpoints_.get();
    }
  }
  if (options_.mode == StoreMode::kHot && checkpoints != nullptr) {
    if (std::optional<ScratchPlace> place = checkpoints->scratch_place(); place.has_value()) {
      spilled_checkpoints_ = std::make_unique<SpilledCheckpoint>(*checkpoints_, std::move(*place));
      checkpoints_ = spilled_checkpoints_.get();
    }
  }
  release_all();
  renew_lease();
}

KeyValueStore::~KeyValueStore() {
  abandon_checkpoint();
  release_all();
}

Result<std::unique_ptr<KeyValueStore>> KeyValueStore::open(const StoreOptions& options,
                                                           CheckpointStore* checkpoints,
                                                           Executor* background,
                                                           const Clock& clock) {
  if (options.mode != StoreMode::kMemory && checkpoints == nullptr) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("store {} needs a checkpoint store; only weir.store.mode=memory works "
                             "without",
                             options.name));
  }
  std::unique_ptr<KeyValueStore> store(new KeyValueStore(
      options, options.mode == StoreMode::kMemory ? nullptr : checkpoints, background, clock));
  WEIR_TRY_ASSIGN(store->checkpointed_, store->checkpoint_position());
  store->position_ = store->checkpointed_;
  store->complete_ = !store->checkpointed_.has_value();
  if (store->checkpointed_.has_value()) {
    store->checkpoint_time_ = store->checkpointed_->time;
    if (options.mode == StoreMode::kHot) {
      store->warm_from_.emplace();
    }
  }
  if (store->retention_ != nullptr) {
    WEIR_TRY(store->retention_->on_open());
  }
  if (!store->complete_) {
    store->cold_->assume_until(store->retention_ == nullptr ? 0 : store->observed_time_);
  }
  return store;
}

bool KeyValueStore::may_be_checkpointed() const {
  return options_.mode == StoreMode::kDirect || (options_.mode == StoreMode::kHot && !complete_);
}

// With an index, the hash is that of the record key, because a fetch asks for all its rows.
KeyValueStore::ColdKey KeyValueStore::cold_key(ByteView key) const {
  if (retention_ == nullptr || key.size() < row_prefix_size(options_.schema.kind)) {
    return {hash(key), 0};
  }
  const TimedRow row = parse_row_key(options_.schema.kind, key);
  return {hash(key_index_ == nullptr ? key : row.key), row.time};
}

bool KeyValueStore::may_be_cold(ColdKey key) const {
  return options_.mode == StoreMode::kDirect ||
         (may_be_checkpointed() && cold_->may_contain(key.hash, key.time));
}

Result<KeyValueStore::Entry*> KeyValueStore::load(ByteView key, std::uint64_t hash) {
  WEIR_TRY(room_for(0));
  if (retention_ != nullptr && retention_->is_behind() && scope_bytes_ > allowance_ / 4) {
    early_commit_ = true;  // leaves room for the rows that the commit must delete
  }
  if (!may_be_checkpointed() || !may_be_cold(cold_key(key))) {
    return insert_stored(key, hash, {});
  }
  metrics_.loads.add(1);
  Result<std::optional<std::string>> stored = checkpoints_->get(key);
  if (!stored.ok()) {
    return Error(stored.error()).with_context("load from store " + options_.name);
  }
  return insert_stored(key, hash, stored_view(*stored));
}

// `stored` is the key's row in the checkpoint, or null. Requires: the key is not resident.
Result<KeyValueStore::Entry*> KeyValueStore::insert_stored(ByteView key, std::uint64_t hash,
                                                           NullableBytes stored) {
  if (!stored.is_null() && stored.size() < sizeof(Timestamp)) {
    return short_value(stored.size());
  }
  const internal::FairMutex::Lock latch(latch_);
  WEIR_TRY_ASSIGN(Entry * entry, insert(key, hash));
  if (stored.is_null()) {
    entry->flags &= static_cast<std::uint8_t>(~kStored);
  } else {
    set_value(entry->committed, entry->committed_size, stored.view().substr(sizeof(Timestamp)),
              load_be<Timestamp>(stored.view().data()));
    entry->flags |= kStored;
    if (key_index_ != nullptr) {
      key_index_->update(*entry);
    }
  }
  return entry;
}

Status KeyValueStore::load_many(std::span<const ByteView> keys) {
  std::vector<std::uint64_t> hashes;
  hashes.reserve(keys.size());
  for (const ByteView key : keys) {
    prefetch(hashes.emplace_back(hash(key)));
  }
  for (const std::uint64_t key_hash : hashes) {
    prefetch_entry(key_hash);
  }
  std::vector<ByteView> misses;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (find(keys[i], hashes[i]) == nullptr && may_be_cold(cold_key(keys[i]))) {
      hashes[misses.size()] = hashes[i];
      misses.push_back(keys[i]);
    }
  }
  if (misses.empty()) {
    return {};
  }
  metrics_.loads.add(misses.size());
  Result<std::vector<std::optional<std::string>>> stored = checkpoints_->get_many(misses);
  if (!stored.ok()) {
    return Error(stored.error()).with_context("load from store " + options_.name);
  }
  for (std::size_t i = 0; i < misses.size(); ++i) {
    const std::uint64_t key_hash = hashes[i];
    if (find(misses[i], key_hash) != nullptr) {
      continue;  // asked for twice
    }
    WEIR_TRY(room_for(0));
    WEIR_TRY(insert_stored(misses[i], key_hash, stored_view((*stored)[i])));
  }
  return {};
}

// Requires: the key is not resident.
Result<KeyValueStore::Entry*> KeyValueStore::insert(ByteView key, std::uint64_t hash) {
  if (key.size() > UINT32_MAX || (free_.empty() && next_index_ == UINT32_MAX)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("store {} cannot hold a key of {} bytes beside {} others",
                             options_.name, key.size(), live_entries_));
  }
  if ((live_entries_ + 1) * 8 > (slot_mask_ + 1) * 5) {
    resize_slots(2 * (slot_mask_ + 1));
  }
  std::uint32_t index = next_index_;
  if (free_.empty()) {
    if ((index & (kPageEntries - 1)) == 0 && (index >> kPageBits) == pages_.size()) {
      add_pages();
    }
    ++next_index_;
  } else {
    index = free_.back();
    free_.pop_back();
  }
  Entry* entry = entry_at(index);
  entry->tag = static_cast<std::uint32_t>(hash >> 32U);
  entry->committed_size = kNull;
  entry->committed.timestamp = kNoTimestamp;
  entry->open_size = kNone;
  entry->flags = kLive;  // only a use in a later commit scope protects it from eviction
  if (may_be_checkpointed()) {
    entry->flags |= kStored;
  }
  entry->touched = scope_epoch_;
  set_key(*entry, key);
  place(entry->tag, index);
  ++live_entries_;
  ++uses_;
  if (index_->active()) {
    index_->add(entry);
  }
  return entry;
}

// One by one at first, and under a low limit, so that a small store stays small.
void KeyValueStore::add_pages() {
  const bool is_small =
      pages_.size() < kPagesAtOnce || memory_limit() < 16 * internal::kHugePageBytes;
  const std::size_t count = is_small ? 1 : kPagesAtOnce;
  const internal::TableArray<Entry>& memory = page_memory_.emplace_back(count * kPageEntries);
  for (std::size_t i = 0; i < count; ++i) {
    pages_.push_back(&memory[i * kPageEntries]);
  }
}

void KeyValueStore::resize_slots(std::size_t count) {
  const std::size_t old_count = slot_mask_ + 1;
  const internal::TableArray<Slot> old = std::exchange(slots_, internal::TableArray<Slot>(count));
  slot_mask_ = count - 1;
  slot_bytes_ = count * sizeof(Slot);
  for (std::size_t i = 0; i < old_count; ++i) {
    if (old[i].entry != 0) {
      place(old[i].tag, old[i].entry - 1);
    }
  }
}

void KeyValueStore::place(std::uint32_t tag, std::uint32_t index) {
  std::size_t i = tag & slot_mask_;
  while (slots_[i].entry != 0) {
    i = (i + 1) & slot_mask_;
  }
  slots_[i] = {.tag = tag, .entry = index + 1};
}

// Backward shift: no tombstones in the slots, probes stay short.
void KeyValueStore::unplace(std::uint32_t tag, std::uint32_t index) {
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

// What the entry holds on the heap.
void KeyValueStore::free_heap(Entry& entry) {
  free_value(entry.committed, entry.committed_size);
  free_value(entry.open, entry.open_size);
  if (entry.key_size == kHeapKey) {
    heap_bytes_ -= key_footprint(entry);
    ::operator delete(const_cast<char*>(heap_key(entry).data()));
  }
}

// The caller purges the index before the next insert().
void KeyValueStore::release(std::uint32_t index) {
  Entry& entry = *entry_at(index);
  if ((entry.flags & kIndexed) != 0) {
    key_index_->remove(entry);
  }
  unplace(entry.tag, index);
  free_heap(entry);
  entry.key_size = 0;
  std::memset(entry.key, 0, sizeof(entry.key));
  entry.open_size = kNone;
  entry.flags = 0;
  entry.dirty.store(kClean, std::memory_order_relaxed);
  free_.push_back(index);
  --live_entries_;
}

void KeyValueStore::release_entry(const Entry& entry) {
  std::size_t slot = entry.tag & slot_mask_;
  while (entry_at(slots_[slot].entry - 1) != &entry) {
    slot = (slot + 1) & slot_mask_;
  }
  release(slots_[slot].entry - 1);
}

void KeyValueStore::release_all() {
  index_->clear();
  if (key_index_ != nullptr) {
    key_index_->clear();
  }
  deletes_ = 0;
  for (std::uint32_t index = 0; index < next_index_; ++index) {
    if (Entry& entry = *entry_at(index); (entry.flags & kLive) != 0) {
      free_heap(entry);
    }
  }
  WEIR_ASSERT(heap_bytes_ == 0);
  live_entries_ = 0;
  pages_.clear();
  page_memory_.clear();
  free_.clear();
  next_index_ = 0;
  clock_hand_ = 0;
  slots_ = internal::TableArray<Slot>(kSlotsMin);
  slot_mask_ = kSlotsMin - 1;
  slot_bytes_ = kSlotsMin * sizeof(Slot);
}

// Frees the entries of absent keys without waiting for a checkpoint, except those whose deletion
// the checkpoint still needs.
void KeyValueStore::reclaim_deleted() {
  constexpr std::size_t kDeletesMin = 1024;
  if (job_ != nullptr || deletes_ < std::max<std::size_t>(kDeletesMin, next_index_ / 4)) {
    return;
  }
  deletes_ = 0;
  std::erase_if(dirty_, [&](Entry* entry) {
    if (entry->committed_size != kNull || (entry->flags & kStored) != 0) {
      return false;
    }
    dirty_bytes_ -= footprint(*entry);
    entry->dirty.store(kClean, std::memory_order_relaxed);
    return true;
  });
  const internal::FairMutex::Lock latch(latch_);
  // In descending order, so that the free list returns adjacent entries in ascending order.
  for (std::uint32_t index = next_index_; index-- > 0;) {
    const Entry& entry = *entry_at(index);
    if ((entry.flags & (kLive | kPending)) == kLive && entry.committed_size == kNull &&
        entry.dirty.load(std::memory_order_relaxed) == kClean) {
      release(index);
    }
  }
  index_->purge();
}

// Moves the last entries into the free places and frees the pages behind them.
// Requires: no checkpoint is running, and nothing outside the store points to an entry.
void KeyValueStore::compact() {
  const internal::FairMutex::Lock latch(latch_);
  resize_slots(std::max(kSlotsMin, std::bit_ceil((live_entries_ * 8 / 5) + 1)));
  std::uint32_t last = next_index_ - 1;
  for (const std::uint32_t hole : free_) {
    if (hole >= live_entries_) {
      continue;
    }
    while ((entry_at(last)->flags & kLive) == 0) {
      --last;
    }
    Entry& from = *entry_at(last);
    Entry& to = *entry_at(hole);
    if ((from.flags & kIndexed) != 0) {
      key_index_->remove(from);
    }
    unplace(from.tag, last);
    std::memcpy(static_cast<void*>(&to), &from, sizeof(Entry));
    std::construct_at(&from);
    place(to.tag, hole);
    if (key_index_ != nullptr) {
      key_index_->update(to);
    }
  }
  next_index_ = static_cast<std::uint32_t>(live_entries_);
  clock_hand_ = 0;
  for (std::size_t count = pages_.size(); count * kPageEntries >= next_index_ + kPageEntries;
       --count) {
    if (pages_[count - 1] == page_memory_.back().data()) {
      page_memory_.pop_back();
      pages_.resize(count - 1);
    }
  }
  std::vector<std::uint32_t>().swap(free_);
  for (std::vector<Entry*>* list : {&scope_, &pending_, &dirty_}) {
    std::vector<Entry*>().swap(*list);
  }
  for (std::uint32_t index = 0; index < next_index_; ++index) {
    if (entry_at(index)->dirty.load(std::memory_order_relaxed) != kClean) {
      dirty_.push_back(entry_at(index));
    }
  }
  index_->clear();
  ++checkpoint_version_;  // open scans build the index again
}

void KeyValueStore::publish_metrics() {
  metrics_.entries.store(live_entries_, std::memory_order_relaxed);
  metrics_.bytes.store(bytes_used(), std::memory_order_relaxed);
}

}  // namespace weir::state
