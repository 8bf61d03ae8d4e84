#include "operators/task/ordered_input.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace weir::internal {
namespace {

// Copies of this many records stay in the first-level cache.
constexpr std::size_t kReleasedMax = 256;

// Of two records with the same stamp.
auto tie_of(const Place& place, Offset offset) {
  return std::tuple(place.origin(), place.writer, offset);
}

}  // namespace

void unstamp(RecordBlock& block, const Cursor& cursor, std::vector<Place>* places) {
  const Offset covered_end = cursor.end();
  std::size_t kept = 0;
  for (RecordView& record : block.records) {
    const Place place = record.headers.empty() ? Place() : take_stamp_header(record);
    if (record.offset < covered_end && cursor.covers(order_key(place, record.offset))) {
      continue;
    }
    if (places != nullptr) {
      places->push_back(place);
    }
    if (RecordView& slot = block.records[kept++]; &slot != &record) {
      slot = record;
    }
  }
  block.records.resize(kept);
}

void OrderedInput::start(Offset position, LeaderEpoch epoch, Cursor cursor) {
  *this = OrderedInput();
  fetched_ = position;
  epoch_ = epoch;
  cursor_ = std::move(cursor);
}

bool OrderedInput::follows(const Run& a, const Run& b) {
  return a.stamp != b.stamp
             ? a.stamp > b.stamp
             : tie_of(*a.place, a.record->offset) > tie_of(*b.place, b.record->offset);
}

void OrderedInput::push_run(Blocks::iterator block, std::size_t begin, std::size_t end) {
  const std::vector<Place>& places = block->places;
  heap_.push_back(
      {places[begin].stamp, &places[begin], &block->fetched.records[begin], end - begin, block});
  std::ranges::push_heap(heap_, follows);
  highest_ = std::max(highest_, places[end - 1].stamp);
  ++block->runs;
}

void OrderedInput::add(RecordBlock block) {
  fetched_ = block.next_offset;
  epoch_ = block.leader_epoch;
  position_.reset();
  std::vector<Place> places;
  places.reserve(block.records.size());
  unstamp(block, cursor_, &places);
  if (!places.empty()) {
    held_ += places.size();
    const auto added = blocks_.insert(blocks_.end(), Block{std::move(block), std::move(places)});
    const std::vector<Place>& all = added->places;
    std::size_t begin = 0;
    for (std::size_t i = 1; i < all.size(); ++i) {
      const auto order = all[i].stamp <=> all[i - 1].stamp;
      if (std::is_lt(order) || (std::is_eq(order) && tie_of(all[i], {}) < tie_of(all[i - 1], {}))) {
        push_run(added, std::exchange(begin, i), i);
      }
    }
    push_run(added, begin, all.size());
  }
  merge_cursor();
}

void OrderedInput::pass(const Released& records) {
  passed_ = records;
  held_ += passed();
  highest_ = std::max(highest_, records.places.back().stamp);
}

void OrderedInput::take_back() {
  held_ -= passed();
  passed_ = {};
}

Stamp OrderedInput::head_stamp() const {
  if (passed() != 0) {
    return passed_.places.front().stamp;
  }
  return released_.empty() ? heap_.front().stamp : released_places_[taken_].stamp;
}

Timestamp OrderedInput::head_timestamp() const {
  if (passed() != 0) {
    return passed_.records.front().timestamp;
  }
  return released_.empty() ? heap_.front().record->timestamp : released_[taken_].timestamp;
}

// The run rarely sinks far, because only the runs that overlap it in time are lower.
void OrderedInput::advance_first_run() {
  Run run = heap_.front();
  if (--run.size == 0) {
    if (--run.block->runs == 0) {
      spent_.splice(spent_.end(), blocks_, run.block);
    }
    std::ranges::pop_heap(heap_, follows);
    heap_.pop_back();
    return;
  }
  ++run.record;
  run.stamp = (++run.place)->stamp;
  std::size_t at = 0;
  for (std::size_t child = 1; child < heap_.size(); child = (2 * at) + 1) {
    if (child + 1 < heap_.size() && follows(heap_[child], heap_[child + 1])) {
      ++child;
    }
    if (!follows(run, heap_[child])) {
      break;
    }
    heap_[at] = heap_[child];
    at = child;
  }
  heap_[at] = run;
}

OrderedInput::Released OrderedInput::release(Stamp frontier) {
  if (passed() != 0) {
    const std::span<const Place> places = passed_.places;
    const auto end = places.back().stamp < frontier
                         ? places.end()
                         : std::ranges::lower_bound(places, frontier, {}, &Place::stamp);
    const auto count = static_cast<std::size_t>(end - places.begin());
    return {passed_.records.first(count), places.first(count)};
  }
  if (released_.empty()) {
    released_end_ = fetched_;
    while (released_.size() < kReleasedMax && !heap_.empty() && heap_.front().stamp < frontier) {
      const Run& first = heap_.front();
      __builtin_prefetch(first.record->key.view_or_empty().data());
      released_.push_back(*first.record);
      released_places_.push_back(*first.place);
      advance_first_run();
    }
  }
  return {std::span(released_).subspan(taken_), std::span(released_places_).subspan(taken_)};
}

Cursor::Step OrderedInput::last_step() const {
  return {released_end_, order_key(released_places_[taken_ - 1], released_[taken_ - 1].offset)};
}

void OrderedInput::take(std::size_t count) {
  held_ -= count;
  if (passed() != 0) {
    passed_ = {passed_.records.subspan(count), passed_.places.subspan(count)};
    return;
  }
  taken_ += count;
  position_.reset();
  if (count != 0 && taken_ == released_.size()) {
    cursor_.add(last_step());
    taken_ = 0;
    released_.clear();
    released_places_.clear();
    spent_.clear();
    merge_cursor();
  }
}

void OrderedInput::merge_cursor() {
  if (released_.empty() && !is_refetching()) {
    cursor_.merge(fetched_, heap_.empty() ? std::nullopt : std::optional(heap_.front().key()));
  }
}

Offset OrderedInput::position() const {
  if (!position_.has_value()) {
    Offset lowest = fetched_;
    for (const Run& run : heap_) {
      lowest = std::min(lowest, run.record->offset);
    }
    for (const RecordView& record : std::span(released_).subspan(taken_)) {
      lowest = std::min(lowest, record.offset);
    }
    position_ = lowest;
  }
  return *position_;
}

Cursor OrderedInput::cursor() const {
  if (empty() && !is_refetching()) {
    return {};
  }
  Cursor cursor = cursor_;
  if (taken_ != 0) {
    cursor.add(last_step());
  }
  cursor.forget_below(position());
  return cursor;
}

}  // namespace weir::internal
