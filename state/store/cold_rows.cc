#include "state/store/cold_rows.h"

#include <algorithm>
#include <bit>

namespace weir::state {
namespace {

// With five bits for each hash, a full filter wrongly accepts about one hash in 300.
constexpr std::size_t kColdHashesPerWord = 3;
constexpr std::size_t kColdFilterWordsMin = 1024;
// A filter at its largest size takes this part of the bound.
constexpr std::size_t kColdFiltersAtBound = 4;

std::uint64_t cold_filter_bits(std::uint64_t hash) {
  std::uint64_t bits = 0;
  for (unsigned shift = 34; shift < 64; shift += 6) {
    bits |= std::uint64_t{1} << ((hash >> shift) & 63U);
  }
  return bits;
}

}  // namespace

bool ColdRows::Filter::has(std::uint64_t hash) const {
  const std::uint64_t bits = cold_filter_bits(hash);
  return (words[hash & (words.size() - 1)] & bits) == bits;
}

void ColdRows::assume_until(Timestamp time) {
  unknown_until_ = std::max(unknown_until_, time);
}

void ColdRows::add(std::uint64_t hash, Timestamp time, std::size_t bytes_max) {
  if (may_contain(hash, time)) {
    return;
  }
  if (filters_.empty() ||
      filters_.back().count >= filters_.back().words.size() * kColdHashesPerWord) {
    // Each filter is larger than the others together, so that a read asks only a few.
    const std::size_t words = std::max(
        kColdFilterWordsMin, std::bit_floor(std::min(4 * bytes_, bytes_max / kColdFiltersAtBound) /
                                            sizeof(std::uint64_t)));
    bytes_ += words * sizeof(std::uint64_t);
    while (bytes_ > bytes_max && !filters_.empty()) {
      drop_oldest();
    }
    filters_.push_back({std::vector<std::uint64_t>(words)});
  }
  Filter& filter = filters_.back();
  filter.words[hash & (filter.words.size() - 1)] |= cold_filter_bits(hash);
  filter.latest = std::max(filter.latest, time);
  ++filter.count;
}

bool ColdRows::may_contain(std::uint64_t hash, Timestamp from) const {
  return from <= unknown_until_ || std::ranges::any_of(filters_, [&](const Filter& filter) {
           return from <= filter.latest && filter.has(hash);
         });
}

void ColdRows::forget_before(Timestamp time) {
  while (!filters_.empty() && filters_.front().latest < time) {
    drop_oldest();
  }
}

void ColdRows::drop_oldest() {
  assume_until(filters_.front().latest);
  bytes_ -= filters_.front().words.size() * sizeof(std::uint64_t);
  filters_.pop_front();
}

}  // namespace weir::state
