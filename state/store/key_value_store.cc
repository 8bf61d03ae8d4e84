#include "state/store/checkpointer.h"
#include "state/store/cold_rows.h"
#include "state/store/entries.h"
#include "state/store/evictor.h"
#include "state/store/key_index.h"
#include "state/store/ordered_index.h"
#include "state/store/retention.h"
#include "state/store/row_codec.h"

#include <weir/runtime/endian.h>
#include <weir/state/key_value_store.h>
#include <weir/state/row_key.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

// Which keys of a store are in memory.

namespace weir::state {
namespace {

NullableBytes stored_view(const std::optional<std::string>& stored) {
  return stored.has_value() ? NullableBytes(*stored) : NullableBytes();
}

}  // namespace

// NOLINTNEXTLINE(modernize-pass-by-value): the only caller, open(), has a const reference
KeyValueStore::KeyValueStore(const StoreOptions& options, CheckpointStore* checkpoints,
                             Executor* background, const Clock& clock)
    : options_(options),
      table_(options.schema.kind == StoreKind::kWindowWithDuplicates),
      cold_(std::make_unique<ColdRows>()),
      index_(std::make_unique<OrderedIndex>()),
      codec_(std::make_unique<RowCodec>(options.schema.kind)),
      evictor_(std::make_unique<Evictor>(*this)),
      checkpointer_(std::make_unique<Checkpointer>(
          options_, metrics_, checkpoints, background, clock,
          [this](const CheckpointJob& job) { on_checkpoint(job); })) {
  if (options_.schema.is_timed()) {
    retention_ = std::make_unique<Retention>(*this);
  }
  if (KeyIndex::is_needed(options_.schema)) {
    key_index_ = std::make_unique<KeyIndex>(*this);
  }
  evictor_->renew_lease();
}

KeyValueStore::~KeyValueStore() = default;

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
  WEIR_TRY(store->checkpointer_->open());
  store->complete_ = !store->checkpointer_->has_checkpoint();
  if (!store->complete_ && options.mode == StoreMode::kHot) {
    store->warm_from_.emplace();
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
  WEIR_TRY(evictor_->room_for(0));
  if (retention_ != nullptr && retention_->is_behind() &&
      scope_bytes_ > evictor_->allowance() / 4) {
    early_commit_ = true;  // leaves room for the rows that the commit must delete
  }
  if (!may_be_checkpointed() || !may_be_cold(cold_key(key))) {
    return insert_stored(key, hash, {});
  }
  metrics_.loads.add(1);
  Result<std::optional<std::string>> stored = checkpointer_->stored()->get(key);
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
    entry->clear_flag(Entry::kStored);
  } else {
    table_.set_value(entry->committed, entry->committed_size,
                     stored.view().substr(sizeof(Timestamp)),
                     load_be<Timestamp>(stored.view().data()));
    entry->flags |= Entry::kStored;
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
  Result<std::vector<std::optional<std::string>>> stored =
      checkpointer_->stored()->get_many(misses);
  if (!stored.ok()) {
    return Error(stored.error()).with_context("load from store " + options_.name);
  }
  for (std::size_t i = 0; i < misses.size(); ++i) {
    const std::uint64_t key_hash = hashes[i];
    if (find(misses[i], key_hash) != nullptr) {
      continue;  // asked for twice
    }
    WEIR_TRY(evictor_->room_for(0));
    WEIR_TRY(insert_stored(misses[i], key_hash, stored_view((*stored)[i])));
  }
  return {};
}

// Requires: the key is not resident.
Result<KeyValueStore::Entry*> KeyValueStore::insert(ByteView key, std::uint64_t hash) {
  if (key.size() > UINT32_MAX || table_.is_full()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("store {} cannot hold a key of {} bytes beside {} others",
                             options_.name, key.size(), table_.size()));
  }
  Entry* entry = table_.insert(key, hash, memory_limit());
  if (may_be_checkpointed()) {
    entry->flags |= Entry::kStored;
  }
  entry->touched = scope_epoch_;  // only a use in a later commit scope protects it from eviction
  ++uses_;
  if (index_->active()) {
    index_->add(entry);
  }
  return entry;
}

// The caller purges the index before the next insert().
void KeyValueStore::release(std::uint32_t index) {
  if (Entry& entry = *table_.at(index); (entry.flags & Entry::kIndexed) != 0) {
    key_index_->remove(entry);
  }
  table_.erase(index);
}

void KeyValueStore::release_all() {
  index_->clear();
  if (key_index_ != nullptr) {
    key_index_->clear();
  }
  deletes_ = 0;
  table_.clear();
  evictor_->on_entries_moved();
}

// Deleted keys whose deletion is where it must be are of no use in memory.
void KeyValueStore::release_deleted(const std::vector<Entry*>& entries) {
  const internal::FairMutex::Lock latch(latch_);
  bool has_dead = false;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    prefetch_behind(entries, i);
    const Entry* entry = entries[i];
    if (entry->committed_size == Entry::kNull && entry->open_size == Entry::kNone &&
        (entry->flags & (Entry::kLive | Entry::kPending)) == Entry::kLive &&
        entry->dirty.load(std::memory_order_acquire) == Entry::kClean &&
        (entry->touched != scope_epoch_ || options_.mode == StoreMode::kMemory)) {
      release(table_.index_of(*entry));
      has_dead = true;
    }
  }
  if (has_dead) {
    index_->purge();
  }
}

// Frees the entries of absent keys without waiting for a checkpoint, except those whose deletion
// the checkpoint still needs.
void KeyValueStore::reclaim_deleted() {
  constexpr std::size_t kDeletesMin = 1024;
  if (checkpointer_->is_running() ||
      deletes_ < std::max<std::size_t>(kDeletesMin, table_.end_index() / 4)) {
    return;
  }
  deletes_ = 0;
  checkpointer_->forget_unstored_deletes();
  const internal::FairMutex::Lock latch(latch_);
  const auto is_unused = [](const Entry& entry) {
    return (entry.flags & (Entry::kLive | Entry::kPending)) == Entry::kLive &&
           entry.committed_size == Entry::kNull &&
           entry.dirty.load(std::memory_order_relaxed) == Entry::kClean;
  };
  // In descending order, so that the free list returns adjacent entries in ascending order.
  for (std::uint32_t index = table_.end_index(); index-- > 0;) {
    if (constexpr std::uint32_t kAhead = 12;
        index >= kAhead && is_unused(*table_.at(index - kAhead))) {
      const Entry& ahead = *table_.at(index - kAhead);
      table_.prefetch_slot(ahead);
      if (key_index_ != nullptr) {
        key_index_->prefetch(ahead);
      }
    }
    if (is_unused(*table_.at(index))) {
      release(index);
    }
  }
  index_->purge();
}

// Requires: no checkpoint is running, and nothing outside the store points to an entry.
void KeyValueStore::compact() {
  const internal::FairMutex::Lock latch(latch_);
  table_.compact(
      [this](Entry& entry) {
        if ((entry.flags & Entry::kIndexed) != 0) {
          key_index_->remove(entry);
        }
      },
      [this](Entry& entry) {
        if (key_index_ != nullptr) {
          key_index_->update(entry);
        }
      });
  evictor_->on_entries_moved();
  std::vector<Entry*>().swap(scope_);
  pending_ = internal::PendingResults();
  checkpointer_->find_dirty(table_);
  index_->clear();
  ++checkpoint_version_;  // open scans build the index again
}

std::size_t KeyValueStore::bytes_used() const {
  return table_.bytes() + (key_index_ == nullptr ? 0 : key_index_->bytes()) +
         evictor_->spill_bytes();
}

std::size_t KeyValueStore::memory_limit() const {
  return std::min(options_.hot_bytes_max, evictor_->allowance());
}

void KeyValueStore::yield_memory() {
  evictor_->yield_memory();
}

void KeyValueStore::publish_metrics() {
  metrics_.entries.store(table_.size(), std::memory_order_relaxed);
  metrics_.bytes.store(bytes_used(), std::memory_order_relaxed);
}

}  // namespace weir::state
