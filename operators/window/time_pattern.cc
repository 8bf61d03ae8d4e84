#include <weir/operators/internal/time_pattern.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>

namespace weir::internal {
namespace {

// strptime() has no fractions. Removes the one that follows the seconds, and Python's %f.
std::chrono::nanoseconds take_second_fraction(std::string& text, std::string& pattern) {
  const std::size_t seconds = std::min(pattern.find("%S"), pattern.find("%T"));
  if (seconds == std::string::npos) {
    return {};
  }
  const std::string_view rest = std::string_view(pattern).substr(seconds + 2);
  if (rest.starts_with(".%f") || rest.starts_with(",%f")) {
    pattern.erase(seconds + 2, 3);
  } else if (rest.starts_with('.') || rest.starts_with(',')) {
    return {};
  }
  if (text.find('.') == std::string::npos && text.find(',') == std::string::npos) {
    return {};
  }
  const auto is_digit = [](char byte) { return byte >= '0' && byte <= '9'; };
  std::tm ignored{};
  const char* const point =
      ::strptime(text.c_str(), pattern.substr(0, seconds + 2).c_str(), &ignored);
  if (point == nullptr || (*point != '.' && *point != ',') || !is_digit(point[1])) {
    return {};
  }
  std::chrono::nanoseconds fraction{};
  const char* end = point + 1;
  for (std::chrono::nanoseconds place(100'000'000); is_digit(*end); place /= 10) {
    fraction += place * (*end++ - '0');
  }
  text.erase(static_cast<std::size_t>(point - text.c_str()), static_cast<std::size_t>(end - point));
  return fraction;
}

// %Z would skip the offset of "GMT+0100" together with the name.
bool has_offset_in_zone_name(std::string_view text) {
  return std::ranges::any_of(std::array{"GMT+", "GMT-", "UTC+", "UTC-"}, [text](const char* name) {
    const std::size_t at = text.find(name);
    return at != std::string_view::npos && text.find_first_of("123456789", at) < text.find(' ', at);
  });
}

}  // namespace

std::optional<Iso8601Time> read_time_pattern(std::string text, std::string pattern) {
  if (pattern.find("%Z") != std::string::npos && has_offset_in_zone_name(text)) {
    return std::nullopt;
  }
  const std::chrono::nanoseconds fraction = take_second_fraction(text, pattern);
  std::tm parts{};
  parts.tm_year = 70;
  parts.tm_mday = 1;
  const char* const end = ::strptime(text.c_str(), pattern.c_str(), &parts);
  // %Y takes "26" too.
  if (end != text.c_str() + text.size() || parts.tm_year < 100 - 1900 ||
      parts.tm_year > 9999 - 1900) {
    return std::nullopt;
  }
  const auto date = std::chrono::year(parts.tm_year + 1900) / (parts.tm_mon + 1) / parts.tm_mday;
  if (!date.ok()) {
    return std::nullopt;
  }
  const std::chrono::seconds clock((parts.tm_hour * 3600) + (parts.tm_min * 60) + parts.tm_sec -
                                   parts.tm_gmtoff);
  return Iso8601Time{std::chrono::sys_days(date).time_since_epoch() + clock, fraction};
}

bool pattern_states_zone(std::string_view text, std::string_view pattern) {
  constexpr auto kNone = std::string_view::npos;
  if (pattern.find("%z") != kNone || pattern.find("%s") != kNone) {
    return true;
  }
  // strptime() skips the name that %Z stands for.
  const std::string_view named = pattern.find("%Z") != kNone ? text : pattern;
  return std::ranges::any_of(
      std::array{"Z", "UTC", "GMT", "+00:00", "+0000"}, [named](std::string_view utc) {
        return named.ends_with(utc) || (utc.size() > 1 && named.find(utc) != kNone);
      });
}

}  // namespace weir::internal
