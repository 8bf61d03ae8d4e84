#pragma once

#include <weir/runtime/types.h>

#include <cstdint>
#include <functional>
#include <utility>

namespace weir::internal {

// The timestamps in [from, to) belong to the same windows, and they close the same windows.
struct TimeSlice {
  Timestamp from = INT64_MIN;
  Timestamp to = INT64_MAX;
  Timestamp closes_at = INT64_MAX;  // when the first of their windows closes
};

// Finds the slices of timestamps. By default, all time is one slice.
class TimeSlices {
 public:
  TimeSlices() = default;
  explicit TimeSlices(std::function<TimeSlice(Timestamp)> slice_of)
      : slice_of_(std::move(slice_of)), last_{.from = 0, .to = 0} {}

  bool has_windows() const { return static_cast<bool>(slice_of_); }
  // The slice is empty if the timestamp is invalid.
  const TimeSlice& of(Timestamp time) {
    if ((time < last_.from || time >= last_.to) && has_windows()) [[unlikely]] {
      last_ = slice_of_(time);
    }
    return last_;
  }

 private:
  std::function<TimeSlice(Timestamp)> slice_of_;
  TimeSlice last_;
};

}  // namespace weir::internal
