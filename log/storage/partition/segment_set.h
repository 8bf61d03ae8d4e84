#pragma once

#include "log/storage/segment/segment.h"

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace weir::log {

using Segments = std::vector<std::shared_ptr<Segment>>;

// The local segments of one partition in offset order, and what is kept for each of them: read
// positions, open files, and index files that still need a sync. It does no I/O.
//
// Threading: confined to its owner.
// Bounds:    8 read positions and 4 open sealed segments; the oldest is dropped.
class SegmentSet {
 public:
  explicit SegmentSet(Segments segments) : segments_(std::move(segments)) {}

  const Segments& all() const { return segments_; }
  // Null if there is none.
  std::shared_ptr<Segment> last() const { return segments_.empty() ? nullptr : segments_.back(); }
  // The segment that holds `offset`, and all later ones.
  Segments from(Offset offset) const;
  // Rises when segments are removed or replaced. These are retired, and stay readable for those who
  // have their files open.
  std::uint64_t changes() const { return changes_; }

  void add(std::shared_ptr<Segment> segment) { segments_.push_back(std::move(segment)); }
  // Removes and returns the segments that end at or below `offset`, except the last one.
  Segments remove_below(Offset offset);
  // Whether `old` are consecutive segments of this set, and do not include the last one.
  bool can_replace(const Segments& old) const;
  // Requires: can_replace(old).
  void replace(const Segments& old, std::shared_ptr<Segment> segment);
  // Before the files change. The segments stay listed until assign().
  void retire_all() { retire(segments_); }
  void assign(Segments segments) { segments_ = std::move(segments); }

  struct Place {
    std::shared_ptr<Segment> segment;
    std::optional<std::uint64_t> position;  // known without a lookup
    Offset offset_end = kOffsetMax;         // base of the next segment
  };
  // The segment that holds `offset`, or the first one after it.
  std::optional<Place> place_of(Offset offset) const;
  std::optional<Place> place_after(const Segment& segment) const;
  // A read ended here, so one that continues from `next` needs no lookup.
  void remember(const std::shared_ptr<Segment>& segment, Offset next, std::uint64_t position);
  // Notes the use of a sealed segment. Returns the one that the caller must release, or null.
  std::shared_ptr<Segment> touch(const std::shared_ptr<Segment>& segment);
  void forget_reads();

  // Sealed segments whose index files no flush has covered.
  const Segments& unsynced_indexes() const { return unsynced_indexes_; }
  void add_unsynced_indexes(std::shared_ptr<Segment> segment) {
    unsynced_indexes_.push_back(std::move(segment));
  }
  // A flush covers those that are listed when it begins.
  void begin_index_flush() { indexes_in_flush_ = unsynced_indexes_.size(); }
  void finish_index_flush();

 private:
  struct Hint {
    Offset next;
    std::uint64_t position = 0;
    std::shared_ptr<Segment> segment;
  };

  Segments::const_iterator first_above(Offset offset) const;
  void retire(const Segments& gone);

  Segments segments_;
  std::uint64_t changes_ = 0;
  std::array<Hint, 8> hints_;
  std::size_t next_hint_ = 0;
  Segments recent_;  // least recently used first
  Segments unsynced_indexes_;
  std::size_t indexes_in_flush_ = 0;  // at the front of unsynced_indexes_
};

}  // namespace weir::log
