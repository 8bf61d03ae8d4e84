#include "operators/calendar/time_fields.h"

#include <algorithm>

namespace weir::internal {
namespace {

using CivilDay = std::chrono::sys_days;

CivilDay new_year(int year) {
  return std::chrono::year(year) / 1 / 1;
}

int year_of_day(CivilDay day) {
  return static_cast<int>(std::chrono::year_month_day(day).year());
}

CivilDay start_of_week(CivilDay day, std::chrono::weekday first) {
  return day - (std::chrono::weekday(day) - first);
}

bool field_agrees(TimeFields::Field field, std::int64_t value) {
  return !field || *field == value;
}

// Two digits mean 1969 to 2068, as in POSIX.
TimeFields::Field full_year(TimeFields::Field year, TimeFields::Field digits,
                            TimeFields::Field century) {
  return year || !digits ? year : *digits + (100 * century.value_or(*digits < 69 ? 20 : 19));
}

bool fields_describe(const TimeFields& fields, CivilDay day) {
  const std::chrono::year_month_day date(day);
  const int year = static_cast<int>(date.year());
  const auto week_from = [&](std::chrono::weekday first) {
    return ((start_of_week(day, first) - new_year(year)).count() + 7) / 7;
  };
  const CivilDay thursday = start_of_week(day, std::chrono::Monday) + std::chrono::days(3);
  const int iso_year = year_of_day(thursday);
  return field_agrees(fields.year, year) && field_agrees(fields.century, year / 100) &&
         field_agrees(fields.short_year, year % 100) &&
         field_agrees(fields.month, static_cast<unsigned>(date.month())) &&
         field_agrees(fields.day, static_cast<unsigned>(date.day())) &&
         field_agrees(fields.day_of_year, (day - new_year(year)).count() + 1) &&
         field_agrees(fields.iso_year, iso_year) &&
         field_agrees(fields.short_iso_year, iso_year % 100) &&
         field_agrees(fields.iso_week, ((thursday - new_year(iso_year)).count() / 7) + 1) &&
         field_agrees(fields.sunday_week, week_from(std::chrono::Sunday)) &&
         field_agrees(fields.monday_week, week_from(std::chrono::Monday)) &&
         (!fields.weekday || std::chrono::weekday(static_cast<unsigned>(*fields.weekday)) ==
                                 std::chrono::weekday(day));
}

// Week 1 starts on the weekday `first`, and contains the day `in_week_1`.
CivilDay day_in_week(const TimeFields& fields, int week, std::chrono::weekday first,
                     CivilDay in_week_1) {
  const auto weekday =
      fields.weekday ? std::chrono::weekday(static_cast<unsigned>(*fields.weekday)) : first;
  return start_of_week(in_week_1, first) + std::chrono::weeks(week - 1) + (weekday - first);
}

std::optional<CivilDay> day_by_iso_week(const TimeFields& fields, int year) {
  const auto day_in = [&](int of_year) {
    return day_in_week(fields, *fields.iso_week, std::chrono::Monday,
                       new_year(of_year) + std::chrono::days(3));
  };
  if (const auto iso_year = full_year(fields.iso_year, fields.short_iso_year, std::nullopt)) {
    return day_in(*iso_year);
  }
  // A calendar year can have days of week 1 or 52 at both of its ends.
  const bool is_ambiguous =
      fields_describe(fields, day_in(year - 1)) || fields_describe(fields, day_in(year + 1));
  return is_ambiguous ? std::nullopt : std::optional(day_in(year));
}

// By the most direct fields, whatever the others say.
std::optional<CivilDay> day_by_fields(const TimeFields& fields) {
  const TimeFields::Field given_year = full_year(fields.year, fields.short_year, fields.century);
  const int year = given_year.value_or(1970);
  const bool has_day = fields.day || fields.day_of_year;
  if (fields.iso_week && !(has_day && given_year)) {
    return day_by_iso_week(fields, year);
  }
  if (fields.day_of_year) {
    return new_year(year) + std::chrono::days(*fields.day_of_year - 1);
  }
  if (const auto week = fields.monday_week ? fields.monday_week : fields.sunday_week;
      week && !has_day) {
    const auto first = fields.monday_week ? std::chrono::Monday : std::chrono::Sunday;
    const CivilDay day = day_in_week(fields, *week, first, new_year(year) + std::chrono::days(6));
    return fields.weekday ? day : std::max(day, new_year(year));
  }
  return std::chrono::year(year) / fields.month.value_or(1) / fields.day.value_or(1);
}

TimeFields::Field hour_by_fields(const TimeFields& fields) {
  if (!fields.half_of_day) {
    return fields.hour.value_or(0);
  }
  const int written = fields.hour.value_or(fields.hour_of_12.value_or(0));
  const int hour = (written % 12) + (12 * *fields.half_of_day);
  return (written >= 1 && written <= 12) || written == hour ? std::optional(hour) : std::nullopt;
}

}  // namespace

std::optional<Iso8601Time> TimeFields::to_time() const {
  const std::optional<CivilDay> date = day_by_fields(*this);
  const Field hours = hour_by_fields(*this);
  if (!date || !hours || !fields_describe(*this, *date)) {
    return std::nullopt;
  }
  const auto start =
      date->time_since_epoch() + std::chrono::minutes((60 * *hours) + minute.value_or(0));
  // A leap second is read as by parse_iso_8601(). In other minutes, 60 is a rounded 59.9.
  if (second == 60 && minute.value_or(0) % 15 == 14) {
    return Iso8601Time{start + std::chrono::seconds(59), std::chrono::nanoseconds(999'999'999)};
  }
  return Iso8601Time{start + std::chrono::seconds(second.value_or(0)), fraction};
}

}  // namespace weir::internal
