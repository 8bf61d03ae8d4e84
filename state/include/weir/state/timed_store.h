#pragma once

#include <weir/runtime/endian.h>
#include <weir/state/key_value_store.h>
#include <weir/state/timed_row.h>

#include <cstring>
#include <optional>
#include <string>

/// @file
/// Internal: window and session stores of serialized keys and values.

namespace weir::state {

/// @cond INTERNAL
// The operations that window, session and versioned stores share. It is a view of a KeyValueStore
// with a timed StoreSchema, which holds all state and handles commits, checkpoints and restores.
// Several views may share a store. All writes must go through a view.
//
// Rows with time < observed_time() - retention_ms - extra_retention_ms are deleted by
// KeyValueStore::write_changelog(), never between two commits.
//
// Errors:    those of KeyValueStore.
// Threading: confined to the store's thread. A view with ReadView::kCommitted may be used on
//            another thread, for fetch(), scan() and the times.
class TimedStore {
 public:
  using Entry = KeyValueStore::Entry;

  explicit TimedStore(KeyValueStore& store, ReadView view = ReadView::kOpenScope);

  KeyValueStore& rows() const { return *store_; }
  const StoreSchema& schema() const { return store_->options().schema; }

  // The latest row time that was written; kEarliestTime in a new store.
  Timestamp observed_time() const;
  // The earliest row time that has not expired: observed_time() - retention_ms + 1.
  Timestamp visible_from() const;
  // Whether a row of this time may still be written (StoreSchema::has_strict_retention).
  bool accepts(Timestamp time) const;
  // Protects the rows from `time` on against deletion until the next call. Not persistent.
  void retain_from(Timestamp time) const;

  // Visits the rows of one key, ordered by time, then by session start or sequence.
  Status fetch(ByteView key, const TimeRange& range, const RowVisitor& visit);
  // Visits the rows of all keys, in the same order and then by key bytes.
  Status scan(const TimeRange& range, const RowVisitor& visit);
  // The earliest row time at or after `from`, including expired rows.
  Result<std::optional<Timestamp>> next_time(Timestamp from);

  // Decodes an entry. The value of a deleted row is empty.
  TimedRow row_of(const Entry& entry) const;
  // Writes an entry of this store without checking the retention. Null deletes.
  Status put(Entry* entry, NullableBytes value, Timestamp timestamp) {
    const Timestamp time = load_time(KeyValueStore::key(*entry).data());
    if (is_aligned_ && time <= store_->observed_time_) [[likely]] {
      return store_->put(entry, value, timestamp);
    }
    return put_and_track(entry, value, timestamp);
  }

  // A time in a row key: 8 bytes whose byte order is the order of the times.
  static void store_time(char* out, Timestamp time) {
    store_be(out, static_cast<std::uint64_t>(time) - static_cast<std::uint64_t>(kEarliestTime));
  }
  static Timestamp load_time(const char* bytes) {
    return static_cast<Timestamp>(load_be<std::uint64_t>(bytes) +
                                  static_cast<std::uint64_t>(kEarliestTime));
  }

 protected:
  Retention& retention() const { return *store_->retention_; }
  // Finds or creates the entry with the key, time, start and sequence of `row`.
  Result<Entry*> entry_of(const TimedRow& row);
  // Starts to load what entry_of() and put() read for a new row.
  void prefetch(const TimedRow& row);
  // Reads it without creating it.
  Result<NullableValue> value_of(const TimedRow& row);

 private:
  Status put_and_track(Entry* entry, NullableBytes value, Timestamp timestamp);
  TimeRange clamp(TimeRange range) const;
  Status fetch_aligned(ByteView key, TimeRange range, const RowVisitor& visit);

  KeyValueStore* store_;
  ReadView view_;
  bool is_aligned_;
  std::string row_key_;
  std::string batch_;  // reused by fetch()
};

// One value per key and window start (StoreKind::kWindow), or any number of them
// (kWindowWithDuplicates).
class WindowByteStore : public TimedStore {
 public:
  using TimedStore::put;
  using TimedStore::TimedStore;

  // kWindow: the window's key in rows(), for hash(), prefetch() and find_or_load(). Valid until the
  // next call. Requires: start >= kEarliestTime.
  ByteView row_key(ByteView key, Timestamp start) {
    const std::size_t size = sizeof(Timestamp) + key.size();
    if (scratch_.size() < size) [[unlikely]] {
      scratch_.resize(size);
    }
    store_time(scratch_.data(), start);
    key.copy(scratch_.data() + sizeof(Timestamp), key.size());
    return {scratch_.data(), size};
  }
  // kWindow: finds or creates the window's entry with one hash lookup. Ignores the retention.
  Result<Entry*> find_or_load(ByteView key, Timestamp start) {
    const ByteView row = row_key(key, start);
    return rows().find_or_load(row, KeyValueStore::hash(row));
  }
  // kWindow: ignores the retention. The result is valid until the next write.
  Result<NullableValue> get(ByteView key, Timestamp start);

  // Replaces the window's value or adds a duplicate. Null deletes the value, but no duplicates.
  // Returns false, without writing, unless accepts(start). `headers` go to the changelog only.
  Result<bool> put(ByteView key, Timestamp start, NullableBytes value, Timestamp timestamp,
                   HeadersView headers = {});
  // kWindowWithDuplicates: starts to load what the next put() reads, if it has this key and start.
  void prefetch_put(ByteView key, Timestamp start);

 private:
  Result<std::uint32_t> next_sequence(ByteView key, Timestamp start);

  std::string scratch_;
};

// One value per key and session [start, end] (StoreKind::kSession). The row time is the end.
class SessionByteStore : public TimedStore {
 public:
  using TimedStore::put;
  using TimedStore::TimedStore;

  // These two ignore the retention.
  Result<Entry*> find_or_load(ByteView key, Timestamp start, Timestamp end);
  Result<NullableValue> get(ByteView key, Timestamp start, Timestamp end);
  // Null deletes. Returns false, without writing, unless accepts(end).
  Result<bool> put(ByteView key, Timestamp start, Timestamp end, NullableBytes value,
                   Timestamp timestamp);
  // Visits the sessions of `key` that end in `ends` and start at or before `latest_start`.
  Status find_sessions(ByteView key, const TimeRange& ends, Timestamp latest_start,
                       const RowVisitor& visit);
};
/// @endcond

}  // namespace weir::state
