#pragma once

#include <weir/runtime/iso_8601.h>

#include <optional>

namespace weir::internal {

// The parts of a date and a time of day that a text has. Each is within its own range.
struct TimeFields {
  using Field = std::optional<int>;

  Field year, century, short_year;
  Field month, day, day_of_year;
  Field iso_year, short_iso_year, iso_week;
  Field sunday_week, monday_week;  // 0 before the year's first such day
  Field weekday;                   // Sunday is 0 or 7
  Field hour, hour_of_12, half_of_day, minute, second;
  std::chrono::nanoseconds fraction{};

  // The start of the period that they name, as if it were in UTC. nullopt if there is none, or if
  // they contradict each other.
  std::optional<Iso8601Time> to_time() const;
};

}  // namespace weir::internal
