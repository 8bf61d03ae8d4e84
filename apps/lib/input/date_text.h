#pragma once

#include <weir/operators/internal/time_zone.h>
#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace weir::cli {

// The meanings of a date under both conventions. They differ only for dates such as 01/02/2026.
struct DateReadings {
  std::optional<Timestamp> month_first;
  std::optional<Timestamp> day_first;
  bool needs_format = false;   // as in 24-01-15, the year could be first or last
  std::string zone_name = {};  // what %Z matched; the caller applies named_offset()

  bool is_valid() const { return month_first || day_first; }
};

// Reads the date spellings listed in docs/reference/files.md. `format` is empty, "mdy", "dmy", "ymd" or a
// strptime pattern. A two-digit year is the latest such year that is not after the year of `now`.
DateReadings read_date(const std::string& text, const std::string& format, Timestamp now);

// "9:30", "4:00:00 PM" or "16:00 +01:00" as milliseconds after midnight UTC.
std::optional<Timestamp> read_time_of_day(std::string_view text);

// The last word of "2024-10-27 02:30 CEST", or nothing. read_date() knows UTC, GMT, AM and PM.
std::string_view trailing_zone_name(std::string_view cell);
// Whether a date or a time of day has an offset or a zone. `format` is as for read_date().
bool states_time_zone(std::string_view text, std::string_view format);
// Whether a date that read_date() has read as `time` states its zone or is a Unix time.
bool is_instant(std::string_view text, std::string_view format, Timestamp time);

// Errors: kInvalidArgument.
Status check_date_format(std::string_view format);

// As internal::offset_of_zone_name(). `zone` is that of --time-zone. Errors: kInvalidRecord.
Result<std::chrono::seconds> named_offset(std::string_view name, std::chrono::seconds local,
                                          const internal::TimeZone* zone);

// What the functions above cut off a time: the digits of its seconds beyond the milliseconds.
std::int64_t finer_nanoseconds(std::string_view text);

// "12:30:00.25". Requires: a time of day.
std::string clock_text(std::chrono::nanoseconds time);
// Writes that text, for which it needs kClockTextBytesMax bytes, and returns its end.
inline constexpr std::size_t kClockTextBytesMax = 18;
char* put_clock(std::chrono::nanoseconds time, char* text);

// Requires: 0 to 99.
inline char* put_two_digits(std::int64_t number, char* text) {
  text[0] = static_cast<char>('0' + (static_cast<unsigned>(number) / 10));
  text[1] = static_cast<char>('0' + (static_cast<unsigned>(number) % 10));
  return text + 2;
}

}  // namespace weir::cli
