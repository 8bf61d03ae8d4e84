#include "apps/lib/input/parquet/column_type.h"

#include "apps/lib/input/json/json_splitter.h"
#include "apps/lib/input/json/number_digits.h"

#include <weir/runtime/iso_8601.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <utility>

namespace weir::parquet {
namespace {

constexpr std::array<std::string_view, 13> kTypeNames{
    "null",   "boolean", "int64", "double", "exact_double", "decimal",        "string",
    "binary", "json",    "date",  "time",   "timestamp",    "local_timestamp"};

template <class Number>
std::optional<Number> whole_text_as(std::string_view text) {
  Number number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number)
                                                                  : std::nullopt;
}

bool is_json_number(std::string_view text) {
  return !text.empty() && exporting::json_number_size(text) == text.size();
}

// False unless the number has at most that many digits, and at most `scale` places.
bool set_unscaled(std::string_view text, int precision, int scale, std::string& digits) {
  if (!is_json_number(text)) {
    return false;
  }
  const exporting::NumberDigits number = exporting::digits_of(text);
  const std::int64_t zeros = number.digits.empty() ? 1 : number.exponent + scale;
  if (zeros < 0 || std::cmp_greater(number.count(), precision - zeros)) {
    return false;
  }
  digits.assign(text.starts_with('-') ? "-" : "").append(number.digits);
  std::erase(digits, '.');
  digits.append(static_cast<std::size_t>(zeros), '0');
  return true;
}

std::optional<std::int64_t> integer_of(std::string_view text, std::string& buffer) {
  const std::optional<std::int64_t> plain = whole_text_as<std::int64_t>(text);
  return plain || !set_unscaled(text, 19, 0, buffer) ? plain : whole_text_as<std::int64_t>(buffer);
}

std::optional<std::int64_t> float_bits_of(const ColumnType& type, std::string_view text) {
  const std::optional<double> number = whole_text_as<double>(text);
  if (!number ||
      (type.kind == ColumnType::Kind::kExactDouble && exporting::float_would_round<double>(text))) {
    return std::nullopt;
  }
  return std::bit_cast<std::int64_t>(*number);
}

std::optional<std::int64_t> time_count_of(const ColumnType& type, std::string_view text) {
  using enum ColumnType::Kind;
  constexpr std::size_t kDateBytes = 10;
  const std::optional<internal::Iso8601Time> time =
      internal::parse_iso_8601(type.kind == kTime ? "1970-01-01T" + std::string(text) : text);
  if (!time || type.kind == kDate) {
    return time && text.size() == kDateBytes ? std::optional(time->seconds.count() / 86'400)
                                             : std::nullopt;
  }
  const bool has_zone =
      text.find_first_of("Z+-", type.kind == kTime ? 0 : kDateBytes) != std::string_view::npos;
  const auto scale = static_cast<std::size_t>(type.scale);
  const std::int64_t nanos_per_tick = kPowersOfTen.at(9 - scale);
  std::int64_t count = 0;
  if ((has_zone && type.kind != kTimestamp) || time->fraction.count() % nanos_per_tick != 0 ||
      __builtin_mul_overflow(time->seconds.count(), kPowersOfTen.at(scale), &count) ||
      __builtin_add_overflow(count, time->fraction.count() / nanos_per_tick, &count)) {
    return std::nullopt;
  }
  return count;
}

}  // namespace

std::optional<ColumnType> ColumnType::parse(std::string_view name) {
  const std::size_t open = std::min(name.find('('), name.size());
  const auto* const found = std::ranges::find(kTypeNames, name.substr(0, open));
  if (found == kTypeNames.end()) {
    return std::nullopt;
  }
  ColumnType type{static_cast<Kind>(found - kTypeNames.begin())};
  if (const std::size_t comma = name.find(',', open); comma != std::string_view::npos) {
    type.precision = whole_text_as<int>(name.substr(open + 1, comma - open - 1)).value_or(0);
    type.scale = whole_text_as<int>(name.substr(comma + 1, name.size() - comma - 2)).value_or(0);
  }
  const int scale_max = type.kind == Kind::kDecimal ? type.precision : 9;
  return type.name() == name && type.scale >= 0 && type.scale <= scale_max ? std::optional(type)
                                                                           : std::nullopt;
}

std::string ColumnType::name() const {
  const std::string_view base = kTypeNames.at(std::to_underlying(kind));
  return precision == 0 && scale == 0 ? std::string(base)
                                      : fmt::format("{}({},{})", base, precision, scale);
}

std::optional<Cell> stored_value(const ColumnType& type, const Cell& value, std::string& buffer) {
  using enum ColumnType::Kind;
  const bool is_text = value.kind == Cell::Kind::kText;
  const bool is_json = value.kind == Cell::Kind::kJson;
  const auto of_number = [](std::optional<std::int64_t> number) {
    return number ? std::optional(Cell{Cell::Kind::kNumber, 0, *number}) : std::nullopt;
  };
  const auto of_text = [](bool fits, std::string_view text) {
    return fits ? std::optional(Cell::of_text(Cell::Kind::kText, text)) : std::nullopt;
  };
  switch (type.kind) {
    case kNull:
      break;
    case kBoolean:
      return is_json && (value.text == "true" || value.text == "false")
                 ? of_number(value.text == "true" ? 1 : 0)
                 : std::nullopt;
    case kInt64:
      return is_json ? of_number(integer_of(value.text, buffer)) : std::nullopt;
    case kDouble:
    case kExactDouble:
      return is_json ? of_number(float_bits_of(type, value.text)) : std::nullopt;
    case kDecimal: {
      const bool fits = is_json && set_unscaled(value.text, type.precision, type.scale, buffer);
      return of_text(fits, buffer);
    }
    case kString:
      return of_text(is_text, value.text);
    case kBinary:
      return of_text(!is_json, value.text);
    case kJson:
      buffer.clear();
      append_json(value, buffer);
      return of_text(true, buffer);
    case kDate:
    case kTime:
    case kTimestamp:
    case kLocalTimestamp:
      return is_text ? of_number(time_count_of(type, value.text)) : std::nullopt;
  }
  return std::nullopt;
}

}  // namespace weir::parquet
