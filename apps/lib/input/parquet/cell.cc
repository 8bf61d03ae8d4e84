#include "apps/lib/input/parquet/cell.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <bit>
#include <chrono>
#include <cmath>
#include <iterator>
#include <utility>

namespace weir::parquet {
namespace {

std::int64_t ten_to(int scale) {
  return kPowersOfTen.at(static_cast<std::size_t>(scale));
}

// The quotient, rounded down, and the remainder.
std::pair<std::int64_t, std::int64_t> divide_down(std::int64_t number, std::int64_t divisor) {
  const std::int64_t rest = number % divisor;
  return rest < 0 ? std::pair((number / divisor) - 1, rest + divisor)
                  : std::pair(number / divisor, rest);
}

// The calendar repeats every 400 years, and std::chrono's years end at 32767.
std::string date_text(std::int64_t days) {
  const auto [eras, day] = divide_down(days, 146'097);
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(day))};
  const std::int64_t year = static_cast<int>(date.year()) + (400 * eras);
  return fmt::format("{}{:04}-{:02}-{:02}", year < 0 ? "-" : "", std::abs(year),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()));
}

void append_number(const Cell& cell, std::string& json) {
  const fmt::format_int text(cell.number);
  std::string_view digits(text.data(), text.size());
  if (digits.starts_with('-')) {
    json += '-';
    digits.remove_prefix(1);
  }
  json.append(digits.size() <= cell.scale ? cell.scale + 1U - digits.size() : 0, '0') += digits;
  if (cell.scale > 0) {
    json.insert(json.size() - cell.scale, 1, '.');
  }
}

void append_float(double number, std::string& json) {
  if (std::isnan(number)) {
    json += R"("NaN")";
  } else if (std::isinf(number)) {
    json += number > 0 ? R"("Infinity")" : R"("-Infinity")";
  } else {
    const std::size_t start = json.size();
    fmt::format_to(std::back_inserter(json), "{}", number);
    json += json.find_first_of(".e", start) == std::string::npos ? ".0" : "";
  }
}

}  // namespace

void append_cell(const Cell& cell, std::string& row) {
  const std::size_t start = row.size();
  row.resize(start + cell_bytes(cell));
  put_cell(cell, &row[start]);
}

std::string time_of_day_text(std::int64_t count, int scale) {
  const auto [seconds, fraction] = divide_down(count, ten_to(scale));
  std::string text =
      fmt::format("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60);
  if (fraction != 0) {
    text += fmt::format(".{:0{}}", fraction, scale);
    text.erase(text.find_last_not_of('0') + 1);
  }
  return text;
}

void append_json(const Cell& cell, std::string& json) {
  using enum Cell::Kind;
  switch (cell.kind) {
    case kNull:
      json += "null";
      return;
    case kBoolean:
      json += cell.number != 0 ? "true" : "false";
      return;
    case kNumber:
      append_number(cell, json);
      return;
    case kFloat:
      append_float(std::bit_cast<double>(cell.number), json);
      return;
    case kInstant:
    case kLocalTime: {
      const auto [days, time] = divide_down(cell.number, 86'400 * ten_to(cell.scale));
      json += fmt::format(R"("{}T{}{}")", date_text(days), time_of_day_text(time, cell.scale),
                          cell.kind == kInstant ? "Z" : "");
      return;
    }
    case kDate:
      json += json_string(date_text(cell.number));
      return;
    case kText:
      json += json_string(cell.text);
      return;
    case kBytes:
      json += json_bytes(cell.text);
      return;
    case kJson:
      json += cell.text;
      return;
  }
}

}  // namespace weir::parquet
