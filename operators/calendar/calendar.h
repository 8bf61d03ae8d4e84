#pragma once

#include <weir/operators/internal/time_zone.h>
#include <weir/operators/windows.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace weir::internal {

// Divides time into the days, weeks, months, quarters or years of a time zone. A period starts at
// the first instant of its first day, also where midnight is skipped or repeated.
class Calendar {
 public:
  struct Period {
    Timestamp start = 0;
    Timestamp end = 0;  // exclusive
  };

  Calendar(CalendarUnit unit, std::string_view time_zone);

  // Moves the start of each period by this much local time.
  void set_offset_ms(std::int64_t offset_ms) { offset_ms_ = offset_ms; }

  // Errors: kInvalidArgument if the time zone is unknown; the calendar then uses UTC. The same if the
  // offset has a fraction of a second or is not shorter than the longest period.
  Status validate() const;
  // Requires: time >= 0. The period that contains the epoch starts at 0.
  Period period_of(Timestamp time) const;
  // No period is longer.
  std::int64_t length_max_ms() const;
  std::string describe() const;
  CalendarUnit unit() const { return unit_; }
  const TimeZone& zone() const { return zone_; }
  const std::string& zone_name() const { return zone_name_; }

 private:
  // Days count from 1970-01-01.
  // The first day of the period that lies `periods` after the one that contains `day`.
  std::int64_t first_day(std::int64_t day, std::int64_t periods) const;
  Timestamp first_instant(std::int64_t day) const;

  CalendarUnit unit_;
  std::string zone_name_;
  TimeZone zone_;
  std::int64_t offset_ms_ = 0;
  bool is_known_ = false;
};

}  // namespace weir::internal
