#pragma once

#include <chrono>
#include <cstdint>

/// @file
/// The frames and periods of rolling values (`docs/reference/rolling.md`).

namespace weir {

/// The frame of `GroupedStream::rolling()`: the records of a key that count for each result.
class Last {
 public:
  /// The record itself, and the earlier ones that are less than `period` older.
  explicit constexpr Last(std::chrono::nanoseconds period) : period_(period) {}
  /// The record itself and the ones before it, at most `count` in all.
  static constexpr Last records(std::int64_t count) {
    Last frame(std::chrono::nanoseconds::zero());
    frame.records_ = count;
    return frame;
  }

  /// Returns the period, or zero if the frame is a number of records.
  constexpr std::chrono::nanoseconds period() const { return period_; }
  /// Returns the number of records, or zero if the frame is a period.
  constexpr std::int64_t count() const { return records_; }

 private:
  std::chrono::nanoseconds period_;
  std::int64_t records_ = 0;
};

/// The time after which a value has half its weight in `Columns::ewma()`.
struct HalfLife {
  std::chrono::nanoseconds period;  ///< It must be positive.
};

}  // namespace weir
