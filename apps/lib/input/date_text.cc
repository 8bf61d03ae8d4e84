#include "apps/lib/input/date_text.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/iso_time.h"
#include "apps/lib/input/notices.h"

#include <weir/operators/internal/time_pattern.h>

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <ranges>
#include <span>
#include <vector>

namespace weir::cli {
namespace {

using Time = std::optional<Timestamp>;

constexpr Timestamp kHourMs = 3'600'000;
constexpr Timestamp kDayMs = 24 * kHourMs;
constexpr std::int64_t kSpreadsheetDayOf1970 = 25'569;
constexpr std::array<std::string_view, 12> kMonths{"january",   "february", "march",    "april",
                                                   "may",       "june",     "july",     "august",
                                                   "september", "october",  "november", "december"};
constexpr std::array<std::string_view, 7> kWeekdays{"monday", "tuesday",  "wednesday", "thursday",
                                                    "friday", "saturday", "sunday"};

// The position, from 1, of the name that `word` abbreviates; 0 if there is none.
std::int64_t name_number(std::span<const std::string_view> names, std::string_view word) {
  const auto found =
      std::ranges::find_if(names, [word](std::string_view name) { return name.starts_with(word); });
  return word.size() < 3 || found == names.end() ? 0 : found - names.begin() + 1;
}

Time midnight(std::int64_t year, std::int64_t month, std::int64_t day) {
  if (year < 0 || year > 9999 || month > 12 || day > 31) {
    return std::nullopt;
  }
  const auto date =
      std::chrono::year(static_cast<int>(year)) / static_cast<int>(month) / static_cast<int>(day);
  return date.ok() ? Time(std::chrono::sys_days(date).time_since_epoch().count() * kDayMs)
                   : std::nullopt;
}

Time iso_time(std::string_view text) {
  const Result<Timestamp> time = cli::parse_iso_time(text);
  return time.ok() ? Time(*time) : std::nullopt;
}

std::optional<internal::PatternTime> match_pattern(std::string_view text,
                                                   std::string_view pattern) {
  const Result<internal::TimePattern>& compiled = internal::TimePattern::cached(pattern);
  return compiled.ok() ? compiled->read(text) : std::nullopt;
}

DateReadings read_with_pattern(std::string_view text, std::string_view pattern) {
  const std::optional<internal::PatternTime> read = match_pattern(text, pattern);
  if (!read) {
    return {};
  }
  const Timestamp time =
      (read->time.seconds + std::chrono::floor<std::chrono::milliseconds>(read->time.fraction))
          .count();
  return {time, time, false, std::string(read->zone_name)};
}

// YYYYMMDDhhmm in the years 1900 to 2099.
Time read_compact_minute(std::int64_t number) {
  const std::int64_t year = number / 100'000'000;
  const std::int64_t hour = number / 100 % 100;
  const std::int64_t minute = number % 100;
  const Time day = midnight(year, number / 1'000'000 % 100, number / 10'000 % 100);
  if (!day || year < 1900 || year > 2099 || hour > 23 || minute > 59) {
    return std::nullopt;
  }
  return *day + hour * kHourMs + minute * 60'000;
}

Time read_numeric_date(std::int64_t number, std::size_t digits) {
  switch (digits) {
    case 5:
      return (number - kSpreadsheetDayOf1970) * kDayMs;
    case 8:
      return midnight(number / 10'000, number / 100 % 100, number % 100);
    case 9:
    case 10:
      return number * 1000;
    case 12:
      return read_compact_minute(number).value_or(number);
    case 13:
      return number;
    default:
      return std::nullopt;
  }
}

// "9:30", "4:00:00 pm", "16:00 +0100", in lower case, as milliseconds after midnight UTC.
Time read_clock_time(std::string text) {
  const auto remove = [&text](std::string_view word) {
    const std::size_t at = text.find(word);
    if (at != std::string::npos) {
      text.erase(at, word.size());
    }
    return at != std::string::npos;
  };
  std::erase(text, ' ');
  for (const char* const utc : {"utc", "gmt", "z"}) {
    remove(utc);
  }
  const bool is_pm = remove("pm");
  const bool has_twelve_hours = is_pm || remove("am");
  const std::size_t colon = text.find(':');
  const std::int64_t hour = whole_number(text.substr(0, colon)).value_or(24);
  const Time rest = iso_time(std::string("1970-01-01T00").append(text, colon));
  if (!rest || hour > (has_twelve_hours ? 12 : 23)) {
    return std::nullopt;
  }
  return *rest + ((has_twelve_hours ? hour % 12 : hour) + (is_pm ? 12 : 0)) * kHourMs;
}

// Year, month and day as they are written, without the weekday and ordinal suffixes.
std::vector<std::string_view> date_parts(std::string_view text) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    std::string_view part = text.substr(0, text.find_first_of(" ,./-"));
    text.remove_prefix(std::min(text.size(), part.size() + 1));
    if (part.empty() || name_number(kWeekdays, part) != 0) {
      continue;
    }
    if (is_digit(part[0]) && (part.ends_with("st") || part.ends_with("nd") ||
                              part.ends_with("rd") || part.ends_with("th"))) {
      part.remove_suffix(2);
    }
    parts.push_back(part);
  }
  return parts;
}

Time date_of(std::string_view year_text, std::string_view month, std::string_view day,
             Timestamp now) {
  std::int64_t year = whole_number(year_text).value_or(-1);
  if (year >= 0 && year_text.size() == 2) {
    year += midnight(2000 + year, 1, 1).value_or(0) <= now + kDayMs ? 2000 : 1900;
  } else if (year_text.size() != 4) {
    return std::nullopt;
  }
  return midnight(year, whole_number(month).value_or(name_number(kMonths, month)),
                  whole_number(day).value_or(0));
}

DateReadings only(Time time) {
  return {time, time};
}

// The year-first reading of NN-NN-NN.
Time read_short_iso_date(std::string_view text, const std::vector<std::string_view>& parts,
                         Timestamp now) {
  const bool fits =
      std::ranges::count(text, '-') == 2 && is_digit(parts[1][0]) && parts[2].size() == 2;
  return fits ? date_of(parts[0], parts[1], parts[2], now) : std::nullopt;
}

DateReadings read_three_part_date(std::string_view text, const std::vector<std::string_view>& parts,
                                  std::string_view order, Timestamp now) {
  if (order == "ymd" || (parts[0].size() == 4 && is_digit(parts[0][0]))) {
    return only(date_of(parts[0], parts[1], parts[2], now));
  }
  if (const Time time = read_short_iso_date(text, parts, now); time && order.empty()) {
    return {.month_first = time, .day_first = time, .needs_format = true};
  }
  DateReadings both{date_of(parts[2], parts[0], parts[1], now),
                    date_of(parts[2], parts[1], parts[0], now)};
  if (!is_digit(parts[0][0]) || (order == "mdy" && is_digit(parts[1][0]))) {
    return only(both.month_first);
  }
  if (!is_digit(parts[1][0]) || order == "dmy" || text.find('.') != std::string_view::npos) {
    return only(both.day_first);
  }
  return both;
}

DateReadings read_calendar_date(std::string_view text, std::string_view order, Timestamp now) {
  const std::vector<std::string_view> parts = date_parts(text);
  if (parts.size() == 1 && text.size() >= 8 && parts[0].size() == 8) {
    return only(date_of(text.substr(0, 4), text.substr(4, 2), text.substr(6, 2), now));
  }
  if (parts.size() == 2 && !is_digit(parts[0][0]) && parts[1].size() == 4) {
    return only(date_of(parts[1], parts[0], "1", now));
  }
  if (parts.size() == 2 && text.size() == 7 && text[4] == '-') {
    return only(date_of(parts[0], parts[1], "1", now));
  }
  if (parts.size() != 3) {
    return {};
  }
  return read_three_part_date(text, parts, order, now);
}

}  // namespace

std::optional<Timestamp> read_time_of_day(std::string_view text) {
  return text.find(':') == std::string_view::npos ? std::nullopt
                                                  : read_clock_time(lower_case(text));
}

bool states_time_zone(std::string_view text, std::string_view format) {
  constexpr auto kNone = std::string_view::npos;
  if (format.find('%') != kNone) {
    const std::optional<internal::PatternTime> read = match_pattern(text, format);
    return read && (read->has_offset || !read->zone_name.empty());
  }
  // After the first colon, these characters occur only in offsets and in Z, UTC and GMT.
  const auto is_of_zone = [](char byte) {
    return byte == 'Z' || byte == '+' || byte == '-' || byte == 'z' || byte == 'U' || byte == 'u' ||
           byte == 'G' || byte == 'g';
  };
  const std::size_t colon = text.find(':');
  return colon != kNone &&
         std::ranges::any_of(text.substr(colon) | std::views::reverse, is_of_zone);
}

bool is_instant(std::string_view text, std::string_view format, Timestamp time) {
  const std::optional<std::int64_t> number = whole_number(text);
  return (number && text.size() >= 9 && (time == *number || time / 1000 == *number)) ||
         states_time_zone(text, format);
}

std::string_view trailing_zone_name(std::string_view cell) {
  const std::size_t space = cell.rfind(' ');
  if (space == std::string_view::npos || cell.find(':') > space) {
    return {};
  }
  const std::string_view word = cell.substr(space + 1);
  const bool is_name = word.size() >= 3 && word[0] >= 'A' && word[0] <= 'Z' &&
                       !is_digit(word.back()) && word.find('.') == std::string_view::npos &&
                       word != "UTC" && word != "GMT";
  return is_name ? word : std::string_view();
}

Status check_date_format(std::string_view format) {
  if (format.find('%') != std::string_view::npos) {
    const Result<internal::TimePattern>& pattern = internal::TimePattern::cached(format);
    return pattern.ok() ? Status()
                        : Error(Errc::kInvalidArgument,
                                fmt::format("--date-format: {}", pattern.error().message()));
  }
  return format == "mdy" || format == "dmy" || format == "ymd"
             ? Status()
             : Error(Errc::kInvalidArgument,
                     "--date-format takes mdy, dmy, ymd or a strptime pattern such as %d.%m.%Y");
}

Result<std::chrono::seconds> named_offset(std::string_view name, std::chrono::seconds local,
                                          const internal::TimeZone* zone) {
  if (const auto offset = internal::offset_of_zone_name(name, local.count(), zone)) {
    return std::chrono::seconds(*offset);
  }
  return Error(Errc::kInvalidRecord,
               fmt::format("the zone '{}' is unknown or ambiguous; set --time-zone to a zone that "
                           "uses this name, or write the name itself in --date-format",
                           shown_cell(name)));
}

std::int64_t finer_nanoseconds(std::string_view text) {
  // The fraction follows "hh:mm:ss" or "hhmmss".
  constexpr std::size_t kClockBytesMin = 6;
  std::size_t point = text.find_first_of(".,", kClockBytesMin);
  while (point != std::string_view::npos &&
         text.find_first_not_of(":0123456789", point - kClockBytesMin) != point) {
    point = text.find_first_of(".,", point + 1);
  }
  if (point == std::string_view::npos) {
    return 0;
  }
  text.remove_prefix(point + 1);
  text = text.substr(0, text.find_first_not_of("0123456789"));
  return text.size() <= 3 ? 0 : whole_number(fmt::format("{:0<6.6}", text.substr(3))).value_or(0);
}

char* put_clock(std::chrono::nanoseconds time, char* text) {
  const auto seconds = static_cast<unsigned>(time.count() / 1'000'000'000);
  *put_two_digits(seconds / 3600, text) = ':';
  *put_two_digits(seconds / 60 % 60, text + 3) = ':';
  text = put_two_digits(seconds % 60, text + 6);
  std::int64_t fraction = time.count() % 1'000'000'000;
  if (fraction != 0) {
    *text++ = '.';
  }
  for (; fraction != 0; fraction = fraction % 100'000'000 * 10) {
    *text++ = static_cast<char>('0' + (fraction / 100'000'000));
  }
  return text;
}

std::string clock_text(std::chrono::nanoseconds time) {
  std::array<char, kClockTextBytesMax> text{};
  return {text.data(), put_clock(time, text.data())};
}

DateReadings read_date(const std::string& text, const std::string& format, Timestamp now) {
  if (format.find('%') != std::string::npos) {
    return read_with_pattern(text, format);
  }
  if (const Time time = text.size() >= 10 && text[4] == '-' ? iso_time(text) : std::nullopt) {
    return only(time);
  }
  if (const std::optional<std::int64_t> number = whole_number(text)) {
    return only(read_numeric_date(*number, text.size()));
  }
  const std::string lower = lower_case(text);
  const std::size_t colon = lower.find(':');
  if (colon == std::string::npos) {
    return read_calendar_date(lower, format, now);
  }
  const std::size_t gap = lower.find_last_of(" t", colon);
  const Time clock =
      gap == std::string::npos ? std::nullopt : read_clock_time(lower.substr(gap + 1));
  if (!clock) {
    return {};
  }
  const DateReadings date = read_calendar_date(std::string_view(lower).substr(0, gap), format, now);
  const auto with_clock = [shift = *clock](Time day) { return day ? Time(*day + shift) : day; };
  return {with_clock(date.month_first), with_clock(date.day_first), date.needs_format};
}

}  // namespace weir::cli
