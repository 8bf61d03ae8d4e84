#include "apps/lib/export/postgres/rounding.h"

#include "apps/lib/input/json/number_digits.h"

#include <algorithm>

namespace weir::exporting {
namespace {

bool has_finer_fraction(std::string_view time, int digits_max) {
  const std::size_t point = time.find('.');
  if (point == std::string_view::npos) {
    return false;
  }
  const char* const begin = time.data() + point + 1;
  int digits = 0;
  for (const char* at = begin; at != time.data() + time.size() && *at >= '0' && *at <= '9'; ++at) {
    digits = *at != '0' ? static_cast<int>(at - begin) + 1 : digits;
  }
  return digits > digits_max;
}

// A type without a time zone ignores the offset.
bool has_offset_from_utc(std::string_view time) {
  const std::string_view zone =
      time.substr(std::min(time.find_first_not_of("T :.0123456789"), time.size()));
  return zone != "Z" && zone != "UTC" && zone.find_first_not_of("+-0:") != std::string_view::npos;
}

// What follows the date, without the era. It is empty for "infinity".
std::string_view time_of_day(std::string_view text) {
  constexpr std::size_t kMonthAndDayBytes = 6;
  text.remove_suffix(text.ends_with(" BC") ? 3 : 0);
  const std::size_t year_end = std::min(text.find('-', 1), text.size());
  return text.substr(std::min(year_end + kMonthAndDayBytes, text.size()));
}

std::int64_t count_characters(std::string_view text) {
  return std::ranges::count_if(
      text, [](char byte) { return (static_cast<unsigned char>(byte) & 0xC0U) != 0x80U; });
}

}  // namespace

bool would_round(const Column& column, std::string_view text) {
  switch (column.kind) {
    case ColumnKind::kBoundedText:
      return column.limit && std::ssize(text) > *column.limit &&
             count_characters(text) > *column.limit;
    case ColumnKind::kNumeric: {
      const NumberDigits number = column.limit ? digits_of(text) : NumberDigits();
      return !number.digits.empty() && -number.exponent > *column.limit;
    }
    case ColumnKind::kReal:
      return float_would_round<float>(text);
    case ColumnKind::kDouble:
      return float_would_round<double>(text);
    case ColumnKind::kDate:
      return time_of_day(text).find_first_of("123456789") != std::string_view::npos;
    case ColumnKind::kLocalTimestamp:
      return has_offset_from_utc(time_of_day(text)) || has_finer_fraction(text, *column.limit);
    case ColumnKind::kInterval:
      return text.starts_with("PT") && text.ends_with('S') && has_finer_fraction(text, 6);
    case ColumnKind::kLocalTime:
      return has_offset_from_utc(text) || has_finer_fraction(text, *column.limit);
    case ColumnKind::kTime:
    case ColumnKind::kTimestamp:
      return has_finer_fraction(text, *column.limit);
    default:
      return false;
  }
}

}  // namespace weir::exporting
