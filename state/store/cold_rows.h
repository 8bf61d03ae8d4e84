#pragma once

#include <weir/state/timed_row.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

namespace weir::state {

// Remembers which rows have left the hot tier, so that a read of any other row needs no RocksDB
// call. It is a sequence of Bloom filters, each with the latest time of its rows. The rows of a
// store without times all have time 0.
//
// Threading: changed by the store's thread under the latch; other threads read it under the latch.
// Bounds:    above `bytes_max` the oldest filter is dropped, and every row up to its time may then
//            be cold. If all rows have the same time, the filters are overfilled instead.
class ColdRows {
 public:
  static constexpr std::size_t kBytesMin = 8192;  // one filter of the smallest size

  std::size_t bytes() const { return bytes_; }
  // Any row up to `time` may be only in the checkpoint.
  void assume_until(Timestamp time);
  void add(std::uint64_t hash, Timestamp time, std::size_t bytes_max);
  // False only if no cold row has this hash and a time of at least `from`.
  bool may_contain(std::uint64_t hash, Timestamp from) const;
  // Drops the filters whose rows are all before `time`, as at the bound.
  void forget_before(Timestamp time);
  // Drops the oldest filters until the rest fits.
  void shrink_to(std::size_t bytes_max);
  void clear() { *this = ColdRows(); }

 private:
  struct Filter {
    std::vector<std::uint64_t> words;  // a power of two; a hash sets bits in one of them
    std::size_t count = 0;
    Timestamp latest = kEarliestTime;

    bool has(std::uint64_t hash) const;
  };

  Filter& filter_for(std::uint64_t hash, Timestamp time, std::size_t bytes_max);
  void drop_oldest();

  std::deque<Filter> filters_;  // oldest first
  std::size_t bytes_ = 0;
  Timestamp unknown_until_ = INT64_MIN;
};

}  // namespace weir::state
