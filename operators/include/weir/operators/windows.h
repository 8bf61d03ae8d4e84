#pragma once

#include <weir/operators/grace.h>
#include <weir/operators/internal/usage.h>
#include <weir/operators/store_handles.h>
#include <weir/operators/windowed.h>
#include <weir/runtime/result.h>

#include <chrono>
#include <memory>
#include <string_view>
#include <utility>

/// @file
/// Window definitions (`docs/reference/windows.md`).

namespace weir {

namespace internal {
struct WindowShape;
// Shared by the plan and all its tasks.
using WindowShapePtr = std::shared_ptr<const WindowShape>;
}  // namespace internal

/// When a windowed aggregation emits results.
enum class Emit {
  kOnUpdate,  ///< On every change, except those that the record cache merges.
  kOnClose,   ///< Once per window, when it closes.
};

/// The timestamp of a result of `Emit::kOnClose`.
enum class ResultTime {
  kLatestRecord,  ///< The highest timestamp in the window.
  /// The window's last millisecond. Such a result is never late for a downstream window.
  kWindowEnd,
};

/// The length of a calendar window.
enum class CalendarUnit {
  kDay,      ///< A day.
  kWeek,     ///< A week, starting on Monday.
  kMonth,    ///< A month.
  kQuarter,  ///< A quarter.
  kYear      ///< A year.
};

/// Tumbling, hopping, sliding and calendar windows, which are identified by their start.
///
/// Errors: Invalid parameters are reported by `validate()` and by the status of a topology that
/// uses them.
///
/// Threading: It is an immutable value.
class TimeWindows {
 public:
  /// The key type of the results.
  template <class K>
  using Key = Windowed<K>;
  /// The type of the store.
  template <class K, class V>
  using Store = WindowStore<K, V>;

  /// Creates the windows `[start, start + size)` for every multiple of `size` since the Unix epoch.
  static TimeWindows tumbling(std::chrono::milliseconds size, Grace grace);
  /// Creates the windows `[start, start + size)` for every multiple of `advance`.
  static TimeWindows hopping(std::chrono::milliseconds size, std::chrono::milliseconds advance,
                             Grace grace);
  /// Creates a window `[start, start + difference]` wherever a record enters or leaves such a
  /// window.
  static TimeWindows sliding(std::chrono::milliseconds difference, Grace grace);
  /// Creates windows from local midnight to local midnight in an IANA time zone, such as
  /// "Europe/Berlin".
  static TimeWindows calendar(CalendarUnit unit, std::string_view time_zone, Grace grace);
  /// Creates one window that never closes. Records before `start` are ignored.
  static TimeWindows unlimited(Timestamp start);
  /// Does the same from a point in time.
  template <class Unit>
  static TimeWindows unlimited(std::chrono::sys_time<Unit> start) {
    return unlimited(internal::to_exact_time(start).timestamp);
  }

  /// Returns the same windows with all bounds later by `offset`, which may be negative. Calendar
  /// windows move in local time: days with 17 hours run from 17:00 to 17:00 all year. It is valid for
  /// tumbling, hopping and calendar windows.
  [[nodiscard]] TimeWindows starting_at(std::chrono::milliseconds offset) const;

  /// Returns the same windows in processing time: a record's time is the wall-clock time at which
  /// the aggregation receives it. It is valid for tumbling, hopping and calendar windows with
  /// `kNoGrace`.
  [[nodiscard]] TimeWindows in_processing_time() const;

  /// Returns an error if the parameters are invalid.
  Status validate() const;
  /// Returns the end of the window that begins at `start`.
  Timestamp end_of(Timestamp start) const;
  /// Does the same for a point in time.
  template <class Unit>
  std::chrono::sys_time<std::chrono::milliseconds> end_of(std::chrono::sys_time<Unit> start) const {
    return internal::to_time_point(end_of(internal::to_exact_time(start).timestamp));
  }

  /// @cond INTERNAL
  const internal::WindowShapePtr& shape() const { return shape_; }

  WEIR_STATIC_USAGE(tumbling, "tumbling(size, grace): " WEIR_GRACE);
  WEIR_STATIC_USAGE(hopping, "hopping(size, advance, grace): " WEIR_GRACE);
  WEIR_STATIC_USAGE(sliding, "sliding(difference, grace): " WEIR_GRACE);
  WEIR_STATIC_USAGE(calendar, "calendar(unit, time_zone, grace): " WEIR_GRACE);
  /// @endcond

 private:
  explicit TimeWindows(internal::WindowShape shape);

  internal::WindowShapePtr shape_;
};

/// Windows that cover periods of activity. Errors and threading are as for TimeWindows.
class SessionWindows {
 public:
  /// The key type of the results.
  template <class K>
  using Key = SessionWindowed<K>;
  /// The type of the store.
  template <class K, class V>
  using Store = SessionStore<K, V>;

  /// Creates windows in which records of a key that are at most `gap` apart share a session.
  static SessionWindows with_gap(std::chrono::milliseconds gap, Grace grace);

  /// Returns an error if the parameters are invalid.
  Status validate() const;

  /// @cond INTERNAL
  const internal::WindowShapePtr& shape() const { return shape_; }

  WEIR_STATIC_USAGE(with_gap, "with_gap(gap, grace): " WEIR_GRACE);
  /// @endcond

 private:
  explicit SessionWindows(internal::WindowShapePtr shape) : shape_(std::move(shape)) {}

  internal::WindowShapePtr shape_;
};

}  // namespace weir
