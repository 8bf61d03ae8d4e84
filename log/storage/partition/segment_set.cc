#include "log/storage/partition/segment_set.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

// Sealed segments that keep their file open and their indexes in memory.
constexpr std::size_t kOpenSegmentsMax = 4;

}  // namespace

Segments::const_iterator SegmentSet::first_above(Offset offset) const {
  return std::ranges::upper_bound(segments_, offset, {}, &Segment::base_offset);
}

Segments SegmentSet::from(Offset offset) const {
  const auto above = first_above(offset);
  return {above == segments_.begin() ? above : std::prev(above), segments_.end()};
}

Segments SegmentSet::remove_below(Offset offset) {
  const auto above = first_above(offset);
  const auto kept = above == segments_.begin() ? above : std::prev(above);
  Segments removed(segments_.cbegin(), kept);
  segments_.erase(segments_.cbegin(), kept);
  retire(removed);
  return removed;
}

bool SegmentSet::can_replace(const Segments& old) const {
  const auto first = old.empty() ? segments_.end() : std::ranges::find(segments_, old.front());
  return static_cast<std::size_t>(segments_.end() - first) > old.size() &&
         std::equal(old.begin(), old.end(), first);
}

void SegmentSet::replace(const Segments& old, std::shared_ptr<Segment> segment) {
  WEIR_ASSERT(!old.empty());
  const auto first = std::ranges::find(segments_, old.front());
  WEIR_ASSERT(segments_.end() - first > std::ssize(old));
  segments_.insert(segments_.erase(first, first + static_cast<std::ptrdiff_t>(old.size())),
                   std::move(segment));
  retire(old);
}

void SegmentSet::retire(const Segments& gone) {
  const auto is_gone = [&gone](const std::shared_ptr<Segment>& segment) {
    return std::ranges::find(gone, segment) != gone.end();
  };
  for (const std::shared_ptr<Segment>& segment : gone) {
    segment->retire();
  }
  std::erase_if(recent_, is_gone);
  for (Hint& hint : hints_) {
    if (is_gone(hint.segment)) {
      hint = {};
    }
  }
  WEIR_ASSERT(indexes_in_flush_ <= unsynced_indexes_.size());
  const auto in_flush = unsynced_indexes_.begin() + static_cast<std::ptrdiff_t>(indexes_in_flush_);
  indexes_in_flush_ -=
      static_cast<std::size_t>(std::count_if(unsynced_indexes_.begin(), in_flush, is_gone));
  std::erase_if(unsynced_indexes_, is_gone);
  changes_ += gone.empty() ? 0U : 1U;
}

std::optional<SegmentSet::Place> SegmentSet::place_of(Offset offset) const {
  if (segments_.empty()) {
    return std::nullopt;
  }
  const auto above = first_above(offset);
  const auto found = above == segments_.begin() ? above : std::prev(above);
  const auto next = std::next(found);
  Place place{*found, std::nullopt, next == segments_.end() ? kOffsetMax : (*next)->base_offset()};
  for (const Hint& hint : hints_) {
    if (hint.segment == place.segment && hint.next == offset) {
      place.position = hint.position;
    }
  }
  return place;
}

std::optional<SegmentSet::Place> SegmentSet::place_after(const Segment& segment) const {
  const auto next = first_above(segment.base_offset());
  return next == segments_.end() ? std::nullopt : place_of((*next)->base_offset());
}

void SegmentSet::remember(const std::shared_ptr<Segment>& segment, Offset next,
                          std::uint64_t position) {
  if (!segment->is_retired()) {
    hints_[next_hint_++ % hints_.size()] = Hint{next, position, segment};
  }
}

std::shared_ptr<Segment> SegmentSet::touch(const std::shared_ptr<Segment>& segment) {
  if (!recent_.empty() && recent_.back() == segment) {
    return nullptr;
  }
  std::erase(recent_, segment);
  recent_.push_back(segment);
  if (recent_.size() <= kOpenSegmentsMax) {
    return nullptr;
  }
  std::shared_ptr<Segment> oldest = recent_.front();
  recent_.erase(recent_.begin());
  return oldest;
}

void SegmentSet::forget_reads() {
  recent_.clear();
  hints_ = {};
}

void SegmentSet::finish_index_flush() {
  WEIR_ASSERT(indexes_in_flush_ <= unsynced_indexes_.size());
  const auto count = static_cast<std::ptrdiff_t>(std::exchange(indexes_in_flush_, 0));
  unsynced_indexes_.erase(unsynced_indexes_.begin(), unsynced_indexes_.begin() + count);
}

}  // namespace weir::log
