#include "operators/calendar/calendar.h"

#include "operators/calendar/civil_date.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace weir::internal {
namespace {

struct CalendarUnitInfo {
  std::string_view name;
  std::int64_t days_max;
  std::int64_t months;
};

const CalendarUnitInfo& info_of(CalendarUnit unit) {
  static constexpr std::array<CalendarUnitInfo, 5> kUnits{{{"days", 1, 0},
                                                           {"weeks", 7, 0},
                                                           {"months", 31, 1},
                                                           {"quarters", 92, 3},
                                                           {"years", 366, 12}}};
  return kUnits.at(static_cast<std::size_t>(unit));
}

// Paths and "localtime" may mean something else on each instance.
bool is_zone_name(std::string_view name) {
  return !name.empty() && name.front() >= 'A' && name.front() <= 'Z' &&
         name.find('.') == std::string_view::npos;
}

}  // namespace

Calendar::Calendar(CalendarUnit unit, std::string_view time_zone)
    : unit_(unit), zone_name_(time_zone) {
  if (auto zone = is_zone_name(time_zone) ? TimeZone::load(zone_name_) : std::nullopt) {
    zone_ = *std::move(zone);
    is_known_ = true;
  }
}

Status Calendar::validate() const {
  if (const std::int64_t limit_ms = info_of(unit_).days_max * civil::kSecondsPerDay * 1000;
      offset_ms_ % 1000 != 0 || offset_ms_ <= -limit_ms || offset_ms_ >= limit_ms) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("{} start at {} ms: give starting_at() whole seconds, and less than {} "
                    "ms in either direction",
                    describe(), offset_ms_, limit_ms));
  }
  if (is_known_) {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("time zone '{}' is unknown or its file is damaged: use an IANA name "
                           "such as 'Europe/Berlin' "
                           "and check that the tzdata package is installed (tzdata-legacy for old "
                           "names such as 'US/Eastern')",
                           zone_name_));
}

std::int64_t Calendar::first_day(std::int64_t day, std::int64_t periods) const {
  if (const std::int64_t months = info_of(unit_).months; months != 0) {
    const auto [year, month] = civil::month_of(day);
    return civil::first_day_of({year, month - ((month - 1) % months) + (periods * months)});
  }
  if (unit_ == CalendarUnit::kWeek) {
    day = civil::last_weekday(std::chrono::Monday, day);
  }
  return day + (periods * info_of(unit_).days_max);
}

Timestamp Calendar::first_instant(std::int64_t day) const {
  return 1000 * zone_.first_time_at((day * civil::kSecondsPerDay) + (offset_ms_ / 1000));
}

Calendar::Period Calendar::period_of(Timestamp time) const {
  const std::int64_t seconds = time / 1000;
  const std::int64_t day = civil::day_of(seconds + zone_.offset_at(seconds) - (offset_ms_ / 1000));
  const Timestamp next = first_instant(first_day(day, 1));
  if (time >= next) {  // the clocks were set back across the start of a period
    return {next, first_instant(first_day(day, 2))};
  }
  return {std::max<Timestamp>(0, first_instant(first_day(day, 0))), next};
}

std::int64_t Calendar::length_max_ms() const {
  // The extra day covers any change of the zone's offset.
  return std::chrono::milliseconds(std::chrono::days(info_of(unit_).days_max + 1)).count();
}

std::string Calendar::describe() const {
  return fmt::format("calendar {} in {}", info_of(unit_).name, zone_name_);
}

}  // namespace weir::internal
