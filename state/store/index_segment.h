#pragma once

#include "state/store/tagged_table.h"

#include <weir/state/key_value_store.h>
#include <weir/state/row_key.h>

#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace weir::state {

// The part of a KeyIndex for one span of time. It sets Entry::kIndexed while it has an entry.
//
// Threading: as the KeyIndex.
class IndexSegment {
 public:
  using Entry = KeyValueStore::Entry;
  using Position = std::pair<Timestamp, std::int64_t>;  // time, then session start or sequence
  using Rows = std::map<Position, const Entry*>;
  // A key with one row, as in a join on unique keys, allocates nothing.
  struct Key {
    const Entry* any = nullptr;       // one of its rows, which holds the key's bytes
    std::unique_ptr<Rows> rows = {};  // all of them; null until there is a second one
  };

  // A store of duplicates has no record cache, so Entry::last_change is free for a place in rows().
  static bool lists_rows(StoreKind kind) { return kind == StoreKind::kWindowWithDuplicates; }
  static Position position_of(StoreKind kind, const TimedRow& row) {
    return {row.time, kind == StoreKind::kSession ? row.start : std::int64_t{row.sequence}};
  }

  explicit IndexSegment(StoreKind kind) : kind_(kind) {}

  std::size_t bytes() const { return bytes_; }
  bool empty() const { return bytes_ == kEmptyBytes; }
  // In about the order in which they were added. Requires: lists_rows().
  const std::vector<Entry*>& rows() const { return rows_; }
  Position position_in(const Entry& entry) const {
    return position_of(kind_, parse_row_key(kind_, entry.key_view()));
  }

  // `hash` is that of the record key.
  void prefetch(std::uint64_t hash) const { keys_.prefetch(hash); }
  Key* find(ByteView key, std::uint64_t hash) {
    return keys_.find(hash, [&](const Key& known) { return record_key(*known.any) == key; });
  }
  void add(Entry& entry);
  void remove(Entry& entry);

 private:
  static constexpr std::size_t kEmptyBytes = 512;

  ByteView record_key(const Entry& entry) const { return entry.key_view().substr(prefix_size_); }
  void unlist(const Entry& entry);

  const StoreKind kind_;
  const std::size_t prefix_size_ = row_prefix_size(kind_);
  TaggedTable<Key> keys_;
  std::vector<Entry*> rows_;
  std::size_t bytes_ = kEmptyBytes;
};

}  // namespace weir::state
