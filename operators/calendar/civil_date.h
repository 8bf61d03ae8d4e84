#pragma once

#include <chrono>
#include <cstdint>

// Gregorian dates for every timestamp; a day is a number of days since 1970-01-01.
// std::chrono::year ends at 32767, so <chrono> only sees the position in the cycle of 400 years.

namespace weir::internal::civil {

inline constexpr std::int64_t kSecondsPerDay = 86'400;
inline constexpr std::int64_t kYearsPerCycle = 400;
inline constexpr std::int64_t kDaysPerCycle = 146'097;

struct Month {
  std::int64_t year = 0;
  std::int64_t month = 1;  // 1 is January
};

constexpr std::int64_t day_of(std::int64_t seconds) {
  return (seconds / kSecondsPerDay) - (seconds % kSecondsPerDay < 0 ? 1 : 0);
}

constexpr Month month_of(std::int64_t day) {
  const std::chrono::year_month_day date{
      std::chrono::sys_days(std::chrono::days(day % kDaysPerCycle))};
  return {static_cast<int>(date.year()) + (day / kDaysPerCycle * kYearsPerCycle),
          static_cast<unsigned>(date.month())};
}

// A month after the 12th is in a later year.
constexpr std::int64_t first_day_of(Month month) {
  const std::chrono::year year(static_cast<int>(month.year % kYearsPerCycle));
  const std::chrono::sys_days day((year / 1 / 1) + std::chrono::months(month.month - 1));
  return day.time_since_epoch().count() + (month.year / kYearsPerCycle * kDaysPerCycle);
}

// The last such weekday that is not after `day`.
constexpr std::int64_t last_weekday(std::chrono::weekday weekday, std::int64_t day) {
  const std::chrono::weekday current{std::chrono::sys_days(std::chrono::days(day % 7))};
  return day - (current - weekday).count();
}

}  // namespace weir::internal::civil
