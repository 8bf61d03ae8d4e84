#pragma once

#include "state/store/index_segment.h"

#include <weir/state/key_value_store.h>
#include <weir/state/row_key.h>

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace weir::state {

// Finds the rows of one record key in a timed store. It lists the resident entries that have a
// committed or an uncommitted value; the other rows are found through the IndexedCheckpoint.
//
// The index of a store of duplicates, as of a stream join, has a segment for each quarter of the
// retention, which expires as a whole. Other stores rewrite and delete rows, and have one segment.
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

  bool expires_segments() const { return IndexSegment::lists_rows(kind_); }
  // These two require expires_segments().
  Timestamp segment_start(Timestamp time) const;
  void visit_segments_before(Timestamp start, const std::function<void(Entry&)>& visit) const;
  // Removes the oldest segments, while the commit scope leaves them no row. Requires: it commits.
  void drop_deleted_segments();

  // Whether update() has anything to do. Needs no latch on the store's thread.
  static bool is_stale(const Entry& entry);
  // Adds or removes the entry after its value has changed.
  void update(Entry& entry);
  void remove(Entry& entry);
  void clear();

  // Start to load what an update() or remove() of this row or entry reads.
  void prefetch(ByteView key, Timestamp time) const;
  void prefetch(const Entry& entry) const;
  // Called with each i in turn: does so for an entry that comes some turns later, if it is deleted.
  void prefetch_deletion_behind(const std::vector<Entry*>& scope, std::size_t i) const;

  // Copies rows into `buffer` a page at a time and visits them without the latch.
  Status fetch(ByteView key, const TimeRange& range, ReadView view, std::string& buffer,
               const RowVisitor& visit);

 private:
  class Page;
  using Position = IndexSegment::Position;

  std::int64_t segment_of(Timestamp time) const;
  std::int64_t segment_of(const Entry& entry) const;
  TimedRow row_at(ByteView key, const Position& position) const;

  KeyValueStore& store_;
  const StoreKind kind_;
  const std::int64_t segment_ms_ =
      std::max<std::int64_t>(store_.options().schema.retention_ms / 4, 1);
  std::map<std::int64_t, IndexSegment> segments_;  // by segment_of(); none is empty
  std::size_t bytes_ = 0;
};

}  // namespace weir::state
