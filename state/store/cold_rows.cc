#include "state/store/cold_rows.h"

#include <algorithm>
#include <bit>

namespace weir::state {
namespace {

// With five bits for each hash, a full filter wrongly accepts about one hash in 300.
constexpr std::size_t kColdHashesPerWord = 3;
constexpr std::size_t kColdFilterWordsMin = ColdRows::kBytesMin / sizeof(std::uint64_t);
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

ColdRows::Filter& ColdRows::filter_for(std::uint64_t hash, Timestamp time, std::size_t bytes_max) {
  if (!filters_.empty() &&
      filters_.back().count < filters_.back().words.size() * kColdHashesPerWord) {
    return filters_.back();
  }
  // Each filter is larger than the others together, so that a read asks only a few.
  const std::size_t words = std::max(
      kColdFilterWordsMin, std::bit_floor(std::min(4 * bytes_, bytes_max / kColdFiltersAtBound) /
                                          sizeof(std::uint64_t)));
  const std::size_t bytes = words * sizeof(std::uint64_t);
  if (!filters_.empty() && bytes_ + bytes > bytes_max && filters_.front().latest >= time) {
    // Dropping a filter would give up on every row. Spread the excess by the filters' sizes.
    std::size_t at = (hash * 0x9E3779B97F4A7C15ULL >> 24U) % (bytes_ / sizeof(std::uint64_t));
    auto filter = filters_.begin();
    for (; at >= filter->words.size(); ++filter) {
      at -= filter->words.size();
    }
    return *filter;
  }
  shrink_to(bytes_max - std::min(bytes_max, bytes));
  bytes_ += bytes;
  filters_.push_back({std::vector<std::uint64_t>(words)});
  return filters_.back();
}

void ColdRows::add(std::uint64_t hash, Timestamp time, std::size_t bytes_max) {
  if (may_contain(hash, time)) {
    return;
  }
  Filter& filter = filter_for(hash, time, bytes_max);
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

void ColdRows::shrink_to(std::size_t bytes_max) {
  while (!filters_.empty() && (bytes_ > bytes_max || filters_.front().latest <= unknown_until_)) {
    drop_oldest();
  }
}

void ColdRows::drop_oldest() {
  assume_until(filters_.front().latest);
  bytes_ -= filters_.front().words.size() * sizeof(std::uint64_t);
  filters_.pop_front();
}

}  // namespace weir::state
