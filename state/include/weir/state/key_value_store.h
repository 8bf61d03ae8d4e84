#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/executor.h>
#include <weir/state/checkpoint_store.h>
#include <weir/state/fair_mutex.h>
#include <weir/state/internal/entry_table.h>
#include <weir/state/internal/pending_results.h>
#include <weir/state/key_hash.h>
#include <weir/state/key_range.h>
#include <weir/state/store_iterator.h>
#include <weir/state/store_metrics.h>
#include <weir/state/store_schema.h>
#include <weir/state/timed_row.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

/// @file
/// The byte-level key-value store on which all state stores are built.
///
/// Applications use it through typed handles such as KvStore.

namespace weir::state {

/// The values of `weir.store.mode`.
enum class StoreMode {
  kHot,  ///< A hash table in memory, checkpointed to RocksDB. This is the default.
  /// Reads and writes go to RocksDB, with one write batch per commit that includes the position.
  kDirect,
  kMemory,  ///< A hash table only, which is restored from the changelog.
};

/// The options of `KeyValueStore::open()`.
struct StoreOptions {
  std::string name;                  ///< The name of the store.
  StoreMode mode = StoreMode::kHot;  ///< Where the data is kept.
  /// `weir.store.hot.max.bytes`: the memory limit of one store partition, within the MemoryBudget.
  std::size_t hot_bytes_max = 1ULL << 30;
  StoreSchema schema = {};  ///< How rows are identified and expired.
  /// If false, expired rows are kept but hidden from reads, and expiry adds no changelog records.
  bool deletes_expired_rows = true;
  /// If false, the store counts toward the MemoryBudget, but evicts rows only at `hot_bytes_max`.
  bool yields_memory = true;
  std::string key_layout = {};  ///< The layout of the keys' type, with which messages show a key.
};

/// A borrowed value with its timestamp.
struct ValueView {
  ByteView value;                      ///< The serialized value.
  Timestamp timestamp = kNoTimestamp;  ///< The timestamp that was stored with it.
};
/// A borrowed value, or `std::nullopt` if the key is absent.
using NullableValue = std::optional<ValueView>;

/// A copy of a value with its timestamp.
struct OwnedValue {
  std::string value;                   ///< The serialized value.
  Timestamp timestamp = kNoTimestamp;  ///< The timestamp that was stored with it.
  /// Compares all members.
  friend bool operator==(const OwnedValue&, const OwnedValue&) = default;
};

class AttemptScope;
class CheckpointJob;
class Checkpointer;
class ColdRows;
class Evictor;
class KeyIndex;
class OrderedIndex;
class Retention;
class RowCodec;

/// One partition of a store that maps byte keys to byte values with timestamps.
///
/// As in Kafka's TimestampedKeyValueStore, the stored form is an int64 timestamp followed by the
/// value. A changelog record has only the value and carries the timestamp as its own; a deletion is
/// a tombstone.
///
/// Writes go to the *commit scope*, which holds the changes of one commit interval. To commit, call
/// `write_changelog()`, flush the sink, commit the offsets, and call `promote()`. If the commit is
/// aborted, call `roll_back()`. An AttemptScope collects the writes of one attempt of a lane, which
/// are then moved to the commit scope or discarded.
///
/// Reads and writes make no virtual calls. For keys of up to 16 bytes and values of up to 8, they
/// allocate only when the table grows. A typical batch runs this for each record `i`:
///
/// @code
/// store.prefetch(hash[i + 16]);
/// store.prefetch_entry(hash[i + 8]);
/// WEIR_TRY_ASSIGN(Entry* entry, store.find_or_load(key[i], hash[i]));
/// WEIR_TRY(store.put(entry, value, timestamp));
/// @endcode
///
/// Bounds: The stores of a process share its MemoryBudget according to their activity. Above its
/// allowance or `StoreOptions::hot_bytes_max`, `kHot` evicts entries that are checkpointed. If there
/// are too few of those, `needs_early_commit()` returns true and `promote()` forces a checkpoint. At
/// twice `hot_bytes_max` plus 1 MiB (in `kMemory`, at that limit), `find_or_load()` rejects new keys
/// with `kNoSpace`. A running checkpoint holds a copy of the values that it writes, for which the
/// budget leaves room.
///
/// Ownership: The checkpoint store, the executor and the clock must outlive the store. The
/// destructor waits for a running checkpoint but starts none, so for the data it is equivalent to a
/// crash. For a clean shutdown, call `begin_checkpoint()` and `wait_checkpoint()` after the last
/// `promote()`.
///
/// Threading: Use it only on its task's thread; checkpoints are built on the executor. Any thread
/// may call `get_committed()` and scan with `ReadView::kCommitted`, except during `restore()` and
/// `clear()`.
class KeyValueStore {
 public:
  /// The opaque entry of one key, which occupies one cache line. Read it through the functions of
  /// the store. A pointer to it is valid until the next `promote()`, `drop()`, `restore()` or
  /// `clear()`. Unless the entry was written, `yield_memory()` also invalidates it.
  using Entry = internal::StoreEntry;

  /// Opens a store. `checkpoints` must be null in `kMemory` and is required otherwise. If
  /// `background` is null, `begin_checkpoint()` builds checkpoints on the calling thread.
  ///
  /// Errors: `kInvalidArgument` for contradictory options; errors of `CheckpointStore::position()`.
  static Result<std::unique_ptr<KeyValueStore>> open(const StoreOptions& options,
                                                     CheckpointStore* checkpoints,
                                                     Executor* background, const Clock& clock);
  ~KeyValueStore();
  KeyValueStore(const KeyValueStore&) = delete;
  KeyValueStore& operator=(const KeyValueStore&) = delete;

  /// Returns the options.
  const StoreOptions& options() const { return options_; }
  /// Changes the memory limit. It applies to the next write, and the next `promote()` evicts any
  /// excess.
  void set_hot_bytes_max(std::size_t bytes) { options_.hot_bytes_max = bytes; }
  /// Returns the smaller of `hot_bytes_max` and the store's present allowance from the budget.
  std::size_t memory_limit() const;
  /// Returns memory that the budget has assigned to other stores, if the commit scope is
  /// unused. `poll_checkpoint()` and `begin_checkpoint()` call it.
  void yield_memory();

  /// Returns the hash of a key, for the functions that take one.
  static std::uint64_t hash(ByteView key) { return internal::hash_key(key); }
  /// Starts loading the key's hash table slot into the CPU cache.
  void prefetch(std::uint64_t hash) const { table_.prefetch(hash); }
  /// Starts loading the key's entry into the CPU cache. Call it a few records after `prefetch()`,
  /// when the slot has arrived.
  void prefetch_entry(std::uint64_t hash) const { table_.prefetch_entry(hash); }

  /// Returns the key's entry, or null if it is not in memory. It does not read the checkpoint.
  Entry* find(ByteView key, std::uint64_t hash);
  /// Finds or creates the key's entry. On a miss it reads the checkpoint, unless all keys are in
  /// memory.
  ///
  /// Requires: `hash == hash(key)`.
  ///
  /// Errors: `kNoSpace` at the memory limit; `kIo`; `kCorrupt`.
  Result<Entry*> find_or_load(ByteView key, std::uint64_t hash);
  /// Loads the keys into memory, with one batched read of the checkpoint for all misses.
  Status load_many(std::span<const ByteView> keys);
  /// Returns whether some keys may exist only in the checkpoint.
  bool may_be_checkpointed() const;

  /// Returns the entry's value, including changes in the commit scope. The view is valid until the
  /// next `put()` of the key, `promote()` or `drop()`.
  static NullableBytes value(const Entry& entry) { return entry.latest_value(); }
  /// Returns the timestamp of `value()`, or `kNoTimestamp` if there is no value.
  static Timestamp timestamp(const Entry& entry);
  ///@{
  /// Returns the entry's value or its timestamp as of the last `promote()`.
  static NullableBytes committed_value(const Entry& entry);
  static Timestamp committed_timestamp(const Entry& entry);
  ///@}
  /// Returns the entry's key.
  static ByteView key(const Entry& entry) { return entry.key_view(); }

  /// Writes a value to the commit scope. A null value deletes the key.
  ///
  /// Errors: Callers must be prepared for `kNoSpace`.
  Status put(Entry* entry, NullableBytes value, Timestamp timestamp);
  /// Finds or creates the key's entry and writes the value.
  ///
  /// Errors: Those of `find_or_load()`.
  Status put(ByteView key, NullableBytes value, Timestamp timestamp);
  /// Returns the key's value, or `std::nullopt` if it is absent, and keeps the key in memory.
  Result<NullableValue> get(ByteView key);
  /// Like `get()`, but creates no entry for an absent key while the whole store is in memory.
  Result<NullableValue> peek(ByteView key);
  /// Sets the headers of the entry's changelog record in this commit. They are not stored.
  void set_changelog_headers(const Entry* entry, HeadersView headers);
  /// Returns a copy of the committed value, for queries. It does not affect which keys are in
  /// memory.
  Result<std::optional<OwnedValue>> get_committed(ByteView key);

  /// Iterates over the keys in `[from, to)`. Without `to`, it continues to the last key.
  Result<std::unique_ptr<StoreIterator>> scan(ByteView from, std::optional<ByteView> to,
                                              ReadView view = ReadView::kOpenScope);
  /// Iterates over the keys that start with `prefix`.
  Result<std::unique_ptr<StoreIterator>> scan_prefix(ByteView prefix,
                                                     ReadView view = ReadView::kOpenScope);
  /// Iterates over a range in ascending or descending byte order.
  Result<std::unique_ptr<StoreIterator>> scan_range(KeyRange range,
                                                    ReadView view = ReadView::kOpenScope);

  /// Marks the entry as having a result in the record cache that waits to be emitted, and moves it
  /// to the end of the emission order. Returns true if it was not pending before.
  bool mark_pending(Entry* entry) { return pending_.mark(entry); }
  /// Returns the pending entries in the order of their last `mark_pending()`, and clears their
  /// marks.
  std::vector<Entry*> take_pending() { return pending_.take(); }
  /// Returns the size of the pending keys and values, to compare with the record cache's limit.
  std::size_t pending_bytes() const { return pending_.bytes(); }
  /// Returns the number of pending entries.
  std::size_t pending_count() const { return pending_.size(); }

  /// Returns whether the commit scope has no changes.
  bool scope_empty() const { return scope_.empty(); }
  /// Sends the last value and timestamp of each key in the commit scope, in the order of their
  /// first change. A null value is sent as a tombstone. A timed store first deletes its expired
  /// rows. It can be called again to retry the commit.
  ///
  /// Errors: Those of `RecordSink::send()`. Part of the scope may then be in the log, so `drop()`
  /// is no longer allowed.
  Status write_changelog(RecordSink& sink, SinkTopic topic, PartitionId partition);
  /// Returns the size of the keys and values that `write_changelog()` has sent.
  std::uint64_t changelog_bytes() const { return changelog_bytes_; }
  /// Makes the next `write_changelog()` send the keys for which `is_last` returns true after all
  /// others. The order matters because only a prefix of the records may survive a crash.
  void order_changelog(const std::function<bool(ByteView key)>& is_last);
  /// Makes the commit scope the committed state. `after` is the end of the changelog that contains
  /// it.
  ///
  /// Errors: `kInvalidArgument` if results are still pending, or if keys changed after
  /// `write_changelog()`; in `kDirect`, errors of `CheckpointStore::write()`. The store is
  /// unchanged after an error.
  Status promote(const StorePosition& after);
  /// Discards the commit scope. Attempt scopes are not affected.
  ///
  /// Errors: `kInvalidArgument` if `write_changelog()` was called for the scope. Under
  /// at-least-once, such a scope must be promoted, or the store must be abandoned.
  Status drop();
  /// Discards the commit scope, even after `write_changelog()`. Unless those records were aborted,
  /// restore the changelog from `position()` before using the store again.
  void roll_back();
  /// Returns the size of the entries that are not checkpointed, including the commit scope.
  std::size_t dirty_bytes() const;
  /// Returns the memory that the store uses, in bytes.
  std::size_t bytes_used() const;
  /// Returns the number of entries in memory.
  std::size_t entries() const { return table_.size(); }
  /// Returns whether the store exceeds its memory limit and cannot shrink before the next
  /// `promote()`.
  bool needs_early_commit() const { return early_commit_; }

  /// Opens an attempt scope. Several can be open at once, also across `promote()` and `drop()`.
  AttemptScope open_attempt();

  /// Starts a checkpoint of the values and the position as of the last `promote()`. It freezes them
  /// in constant time and does not affect the commit scope.
  ///
  /// It does nothing if a checkpoint is running or nothing has changed. In `kDirect` it flushes,
  /// and in `kMemory` it does nothing.
  Status begin_checkpoint();
  /// Returns whether a checkpoint is in progress.
  bool checkpoint_running() const;
  /// Completes a checkpoint that has finished, without blocking. Call it periodically.
  ///
  /// Errors: A failed checkpoint is reported once. Its keys become dirty again, and no data is
  /// lost.
  Status poll_checkpoint();
  /// Waits for the running checkpoint and completes it. If no other thread has started to build it,
  /// the calling thread does.
  Status wait_checkpoint();

  /// Returns the position of the durable checkpoint, or `std::nullopt` if there is none.
  Result<std::optional<StorePosition>> checkpoint_position();
  /// Returns the position that was last promoted or restored.
  const std::optional<StorePosition>& position() const;
  /// Loads the checkpoint into memory in key order, as far as it fits. Once all keys are in memory,
  /// a miss no longer reads the checkpoint. It does nothing in `kDirect` and `kMemory`.
  Status warm();
  /// Performs part of `warm()`, for up to `keys_max` keys, so that records can be processed in
  /// between.
  Status warm_some(std::size_t keys_max);
  /// Returns whether `warm_some()` has more keys to load.
  bool is_warming() const { return warm_from_.has_value(); }
  /// Applies changelog records to the committed state, in order. `after` is the position after
  /// them. If memory is full, it takes a checkpoint at `after`.
  ///
  /// Requires: The commit scope is empty.
  ///
  /// Errors: `kInvalidArgument` for a record without a key; errors of the checkpoint store; in
  /// `kMemory`, `kNoSpace`.
  Status restore(std::span<const RecordView> records, const StorePosition& after);
  /// Records that the changelog has been applied up to `at`.
  Status finish_restore(const StorePosition& at);
  /// Applies changes that the caller has committed to the changelog, which ends at `after`. Unlike
  /// `restore()`, it may run concurrently with queries.
  ///
  /// Requires: The commit scope is empty, and the mode is not `kDirect`.
  Status apply_committed(std::span<const RecordRef> changes, const StorePosition& after);
  /// Sends the whole committed state in key order, to rebuild a lost changelog from the checkpoint.
  /// Afterwards, flush the sink and call `finish_restore()` with the new position.
  Status rewrite_changelog(RecordSink& sink, SinkTopic topic, PartitionId partition);
  /// Removes all data, including the checkpoint and the position.
  Status clear();

  /// Returns the metrics of this store partition.
  const StoreMetrics& metrics() const { return metrics_; }

 private:
  friend class AttemptScope;
  friend class Evictor;
  friend class KeyIndex;
  friend class MergingIterator;
  friend class Retention;
  friend class TimedStore;

  // Identifies a row in ColdRows.
  struct ColdKey {
    std::uint64_t hash = 0;
    Timestamp time = 0;
  };

  KeyValueStore(const StoreOptions& options, CheckpointStore* checkpoints, Executor* background,
                const Clock& clock);

  // key_value_store.cc
  Result<Entry*> load(ByteView key, std::uint64_t hash);
  Result<Entry*> insert_stored(ByteView key, std::uint64_t hash, NullableBytes stored);
  Result<Entry*> insert(ByteView key, std::uint64_t hash);
  ColdKey cold_key(ByteView key) const;
  // Whether the checkpoint may hold a row that is not resident, with this hash, from this time on.
  bool may_be_cold(ColdKey key) const;
  void release(std::uint32_t index);
  void release_all();
  void release_deleted(const std::vector<Entry*>& entries);
  void reclaim_deleted();
  void compact();
  void publish_metrics();

  // commit.cc
  void join_scope(Entry* entry);
  Status put_slow(Entry* entry, NullableBytes value, Timestamp timestamp);
  void write_open(Entry* entry, NullableBytes value, Timestamp timestamp);
  NullableValue read(const Entry& entry, ReadView view) const;
  void promote_entries();
  Status promote_direct(const StorePosition& after);
  void promote_entry(Entry& entry);
  void close_scope();
  void on_checkpoint(const CheckpointJob& job);

  // restore.cc
  Status restore_rows(std::span<const RecordView> records, const StorePosition& after);
  Status restore_direct(std::span<const RecordView> records, const StorePosition& after);
  Result<Entry*> apply_restored(const RecordView& record, std::uint64_t hash);
  Error missing_key(const RecordView& record) const;
  Error short_value(std::size_t size) const;

  // scan.cc
  void update_index();

  StoreOptions options_;
  StoreMetrics metrics_;

  // Held by queries, and by the store's thread while it changes what they read: the set of
  // resident keys, committed values, the index. Updates of resident keys do not take it.
  internal::FairMutex latch_;
  bool promoting_ = false;  // the values of the commit scope are committed already

  internal::EntryTable table_;
  bool complete_ = true;                  // every key is in memory
  std::unique_ptr<ColdRows> cold_;        // the keys that may be only in the checkpoint
  std::optional<std::string> warm_from_;  // the next key to load; nullopt: not warming
  std::size_t deletes_ = 0;               // since reclaim_deleted() last swept the table
  std::uint64_t uses_ = 0;                // of a key, counted once in each commit scope
  std::atomic<std::uint64_t> queries_{0};

  // The commit scope.
  std::vector<Entry*> scope_;  // in order of first change
  std::size_t scope_bytes_ = 0;
  std::uint64_t large_appends_ = 0;  // see large_values.h
  std::uint64_t changelog_bytes_ = 0;
  std::uint8_t scope_epoch_ = 1;
  bool changelog_begun_ = false;    // part of the scope may be in the log
  bool changelog_current_ = false;  // all of it is
  bool early_commit_ = false;
  internal::PendingResults pending_;

  std::unique_ptr<OrderedIndex> index_;   // filled by the first scan
  std::uint64_t checkpoint_version_ = 0;  // changes when open scans must reread the checkpoint
  std::unique_ptr<RowCodec> codec_;

  // Timed stores only.
  Timestamp observed_time_ = kEarliestTime;  // includes the commit scope
  std::unique_ptr<Retention> retention_;
  std::unique_ptr<KeyIndex> key_index_;  // null if the windows are aligned

  std::unique_ptr<Evictor> evictor_;
  std::unique_ptr<Checkpointer> checkpointer_;  // last, because a running job reads the table
};

/// The writes of one attempt of a lane. Destroying the scope discards them.
///
/// Ownership: It must not outlive its store. Its memory use is that of the attempt's writes.
///
/// Threading: Use it only on the store's thread.
class AttemptScope {
 public:
  ///@{
  /// Takes over the writes of `other`.
  AttemptScope(AttemptScope&& other) noexcept = default;
  AttemptScope& operator=(AttemptScope&& other) noexcept = default;
  ///@}

  /// Returns the attempt's own write, or else the value in the store, including its commit scope.
  /// The result is valid until the next call.
  Result<NullableValue> get(ByteView key);
  /// Writes a value. A null value deletes the key.
  Status put(ByteView key, NullableBytes value, Timestamp timestamp);
  /// Ensures that an immediately following `promote()` cannot fail.
  ///
  /// Errors: Those of `KeyValueStore::put()`.
  Status reserve();
  /// Moves the writes to the commit scope, in the order of their first change, and empties the
  /// attempt.
  ///
  /// Errors: Those of `reserve()`, unless that was called first. Nothing is moved after an error.
  Status promote();
  /// Discards the writes.
  void discard() {
    writes_.clear();
    entries_.clear();
  }
  /// Returns the number of keys that the attempt has written.
  std::size_t size() const { return writes_.size(); }

 private:
  friend class KeyValueStore;
  struct Write {
    std::uint64_t hash = 0;
    std::string key;
    std::optional<std::string> value;
    Timestamp timestamp = kNoTimestamp;
  };
  explicit AttemptScope(KeyValueStore* store) : store_(store) {}
  Write* find(ByteView key, std::uint64_t hash);

  KeyValueStore* store_;
  std::vector<Write> writes_;                   // usually few, so searched linearly
  std::vector<KeyValueStore::Entry*> entries_;  // of the writes, once they are reserved
};

inline KeyValueStore::Entry* KeyValueStore::find(ByteView key, std::uint64_t hash) {
  Entry* entry = table_.lookup(key, hash);
  if (entry != nullptr && entry->touched != scope_epoch_) {
    entry->touched = scope_epoch_;  // it cannot be evicted before the next promote() or drop()
    entry->flags |= Entry::kReferenced;
    ++uses_;
  }
  return entry;
}

inline Result<KeyValueStore::Entry*> KeyValueStore::find_or_load(ByteView key, std::uint64_t hash) {
  if (Entry* entry = find(key, hash); entry != nullptr) [[likely]] {
    return entry;
  }
  return load(key, hash);
}

inline Timestamp KeyValueStore::timestamp(const Entry& entry) {
  return entry.open_size == Entry::kNone ? entry.committed.timestamp : entry.open.timestamp;
}

inline NullableBytes KeyValueStore::committed_value(const Entry& entry) {
  return Entry::view(entry.committed, entry.committed_size);
}

inline Timestamp KeyValueStore::committed_timestamp(const Entry& entry) {
  return entry.committed.timestamp;
}

inline Status KeyValueStore::put(Entry* entry, NullableBytes value, Timestamp timestamp) {
  if (value.size() == sizeof(std::uint64_t) && entry->open_size != Entry::kHeap) [[likely]] {
    if (entry->open_size == Entry::kNone) {
      join_scope(entry);
    }
    changelog_current_ = false;
    entry->open.timestamp = timestamp;
    std::memmove(entry->open.bytes, value.view().data(), sizeof(std::uint64_t));
    entry->open_size = sizeof(std::uint64_t);
    return {};
  }
  return put_slow(entry, value, timestamp);
}

}  // namespace weir::state
