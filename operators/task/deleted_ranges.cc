#include "operators/task/deleted_ranges.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir::internal {

DeletedRanges::Ranges::const_iterator DeletedRanges::first_reaching(ByteView key) const {
  const auto later = ranges_.upper_bound(key);
  return later != ranges_.begin() && std::prev(later)->second.to >= key ? std::prev(later) : later;
}

void DeletedRanges::add(std::string from, std::string to, std::uint64_t rows) {
  constexpr std::size_t kNodeBytes = 128;
  if (ranges_.size() * (kNodeBytes + from.size() + to.size()) > kBytesMax) {
    ranges_.clear();
  }
  for (auto other = first_reaching(from); other != ranges_.end() && other->first <= to;) {
    from = std::min(from, other->first);
    to = std::max(to, other->second.to);
    rows += other->second.rows;
    other = ranges_.erase(other);
  }
  ranges_.emplace(std::move(from), Range{std::move(to), rows});
}

void DeletedRanges::note_insert(ByteView key) {
  constexpr std::uint64_t kRowsMin = 8;
  const auto found = first_reaching(key);
  if (found == ranges_.end() || key < found->first || key == found->second.to) {
    return;
  }
  auto old = ranges_.extract(found);
  const std::uint64_t rows = old.mapped().rows;
  if (rows < kRowsMin) {
    return;
  }
  std::string after = state::KeyRange::after(key);
  const bool has_lower = old.key() < key;
  const bool has_upper = after < old.mapped().to;
  const std::uint64_t share = has_lower && has_upper ? rows / 2 : rows;
  if (has_lower) {
    add(std::move(old.key()), std::string(key), share);
  }
  if (has_upper) {
    add(std::move(after), std::move(old.mapped().to), share);
  }
}

void DeletedRanges::note_delete(ByteView key) {
  if (const auto found = first_reaching(key); found != ranges_.end()) {
    std::string after = state::KeyRange::after(key);
    if (found->first <= after) {
      add(std::string(key), std::move(after), 1);
    }
  }
}

// Passing a few rows costs less than a new scan. The search for a larger range is bounded too.
DeletedRanges::Ranges::const_iterator DeletedRanges::next_skipped(
    const state::KeyRange& rest) const {
  constexpr std::uint64_t kSkippedRowsMin = 32;
  constexpr int kPassedMax = 8;
  const ByteView to = rest.to.has_value() ? ByteView(*rest.to) : ByteView();
  auto next = rest.reverse ? ranges_.lower_bound(to) : first_reaching(rest.from);
  for (int passed = 0; next != (rest.reverse ? ranges_.begin() : ranges_.end()); ++passed) {
    const auto range = rest.reverse ? --next : next++;
    if (rest.reverse ? range->second.to <= rest.from : range->first >= to) {
      break;
    }
    if (range->second.to > rest.from &&
        (range->second.rows >= kSkippedRowsMin || passed >= kPassedMax)) {
      return range;
    }
  }
  return ranges_.end();
}

state::KeyRange DeletedRanges::take_part(state::KeyRange& rest) const {
  while (!rest.empty()) {
    state::KeyRange part = rest;
    if (const auto skipped = next_skipped(rest); skipped == ranges_.end()) {
      rest.to = rest.from;
    } else if (rest.reverse) {
      part.from = skipped->second.to;
      rest.to = skipped->first;
    } else {
      part.to = skipped->first;
      rest.from = skipped->second.to;
    }
    if (!part.empty()) {
      return part;
    }
  }
  return rest;
}

}  // namespace weir::internal
