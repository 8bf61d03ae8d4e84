#pragma once

#include "operators/calendar/calendar.h"

#include <weir/operators/internal/time_slices.h>

#include <cstdint>
#include <optional>
#include <string>

namespace weir::internal {

// Within these bounds, window arithmetic cannot overflow. Nanosecond timestamps still fit.
inline constexpr Timestamp kWindowTimeMax = Timestamp{1} << 62U;
inline constexpr std::int64_t kWindowDurationMax = std::int64_t{1} << 56U;
inline constexpr std::int64_t kGraceMax = std::int64_t{3} << 60U;  // longer periods are clamped
// No window ends later.
inline constexpr Timestamp kWindowEndMax = kWindowTimeMax + (2 * kWindowDurationMax);

enum class WindowKind { kHopping, kCalendar, kUnlimited, kSliding, kSession };

// The consecutive windows that contain every timestamp in [from, to).
struct Pane {
  Timestamp from = 0;
  Timestamp to = 0;
  Timestamp first_start = 0;
  Timestamp last_start = -1;  // below first_start if there is no window
};

// The arithmetic of a window definition. The position of a window is its start, or the end of a
// session. Windows close in the order of their positions.
struct WindowShape {
  WindowKind kind = WindowKind::kHopping;
  std::int64_t size_ms = 0;  // or the time difference, the gap, or the longest calendar period
  std::int64_t advance_ms = 1;
  std::int64_t grace_ms = 0;
  Timestamp unlimited_start = 0;
  std::optional<Calendar> calendar = {};
  bool is_processing_time = false;
  std::int64_t offset_ms = 0;  // of all bounds; for hopping windows, from 0 to below the advance

  Status validate() const;
  // Omits the grace period, which may change between runs.
  std::string describe() const;
  // Whether all keys have the same windows.
  bool is_aligned() const { return kind != WindowKind::kSliding && kind != WindowKind::kSession; }
  Timestamp end_of(Timestamp position) const;
  // An earlier record would belong only to windows that start before 1970, which do not exist.
  Timestamp time_min() const { return kind == WindowKind::kHopping ? offset_ms : 0; }

  // The remaining functions require a valid shape.

  // Requires: is_aligned() and time >= 0.
  Pane pane_of(Timestamp time) const;
  // Requires: is_aligned().
  TimeSlice slice_of(Timestamp time) const;
  // The lowest position that is still open at `time`; at least 0.
  Timestamp open_from(Timestamp time) const;
  // The time at which the window at `position` closes.
  Timestamp closes_at(Timestamp position) const;
  // How long after its position a window can affect results.
  std::int64_t retention_min_ms() const;
};

}  // namespace weir::internal
