#pragma once

#include "state/store/tagged_table.h"

#include <weir/state/key_value_store.h>
#include <weir/state/row_key.h>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace weir::state {

// Finds the rows of one record key in a timed store. It lists the resident entries that have a
// committed or an uncommitted value; the other rows are found through the IndexedCheckpoint.
//
// Threading: fetch() takes the store's latch for the committed view, and the functions that change
//            the index require it.
// Bounds:    counts toward KeyValueStore::bytes_used().
class KeyIndex {
 public:
  using Entry = KeyValueStore::Entry;

  explicit KeyIndex(KeyValueStore& store) : store_(store), kind_(store.options().schema.kind) {}

  // The rows of aligned windows are found without it.
  static bool is_needed(const StoreSchema& schema) {
    return schema.is_timed() && (schema.kind != StoreKind::kWindow || !schema.is_aligned);
  }
  std::size_t bytes() const { return bytes_; }

  // Whether update() has anything to do. Needs no latch on the store's thread.
  static bool is_stale(const Entry& entry);
  // Adds or removes the entry after its value has changed.
  void update(Entry& entry);
  void remove(Entry& entry);
  void clear();

  // Start to load what an update() or remove() of this record key or entry reads.
  void prefetch(ByteView key) const { keys_.prefetch(KeyValueStore::hash(key)); }
  void prefetch(const Entry& entry) const { prefetch(record_key(entry)); }
  // Called with each i in turn: does so for an entry that comes some turns later, if it is deleted.
  void prefetch_deletion_behind(const std::vector<Entry*>& scope, std::size_t i) const;

  // Copies rows into `buffer` a page at a time and visits them without the latch.
  Status fetch(ByteView key, const TimeRange& range, ReadView view, std::string& buffer,
               const RowVisitor& visit);

 private:
  class Page;
  using Position = std::pair<Timestamp, std::int64_t>;  // time, then session start or sequence
  using Rows = std::map<Position, const Entry*>;
  // A key with one row, as in a join on unique keys, allocates nothing.
  struct Key {
    const Entry* any = nullptr;       // one of its rows, which holds the key's bytes
    std::unique_ptr<Rows> rows = {};  // all of them; null until there is a second one
  };

  ByteView record_key(const Entry& entry) const { return entry.key_view().substr(prefix_size_); }
  Key* find(ByteView key, std::uint64_t hash);
  Position position_in(const Entry& entry) const;
  Position position_of(const TimedRow& row) const;
  TimedRow row_at(ByteView key, const Position& position) const;

  KeyValueStore& store_;
  const StoreKind kind_;
  const std::size_t prefix_size_ = row_prefix_size(kind_);
  TaggedTable<Key> keys_;
  std::size_t bytes_ = 0;
};

}  // namespace weir::state
