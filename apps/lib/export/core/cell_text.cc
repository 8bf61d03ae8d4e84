#include "apps/lib/export/core/cell_text.h"

#include "apps/lib/input/json/json_splitter.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>

namespace weir::exporting {
namespace {

// Leading apostrophes are passed over so that a reader can remove the one that is added.
bool looks_like_formula(std::string_view text) {
  if (json_number_size(text) == text.size()) {
    return false;
  }
  text.remove_prefix(std::min(text.find_first_not_of("' "), text.size()));
  // The last four are the full-width forms, which spreadsheets accept in East Asian locales.
  constexpr std::string_view kStarts[] = {"=",  "+",      "-",      "@",      "\t",    "\r",
                                          "\n", "\uFF1D", "\uFF0B", "\uFF0D", "\uFF20"};
  return std::ranges::any_of(kStarts, [&](std::string_view one) { return text.starts_with(one); });
}

// Semicolons and tabs are separators in some locales.
bool needs_csv_quotes(char byte) {
  return byte == ',' || byte == '"' || byte == ';' || static_cast<unsigned char>(byte) < 0x20;
}

}  // namespace

void append_csv_text(std::string_view text, std::string& out) {
  const bool is_formula = looks_like_formula(text);
  if (!is_formula && !text.empty() && std::ranges::none_of(text, needs_csv_quotes)) {
    out += text;
    return;
  }
  out += is_formula ? "\"'" : "\"";
  for (const char byte : text) {
    out.append(byte == '"' ? 2 : 1, byte);
  }
  out += '"';
}

void append_integer(std::int64_t value, std::string& out) {
  std::array<char, 20> digits{};
  const char* const end = std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr;
  out.append(digits.data(), static_cast<std::size_t>(end - digits.data()));
}

void append_iso_time(Timestamp time, std::string& out) {
  constexpr std::int64_t kMillisPerDay = 86'400'000;
  // The calendar repeats every 400 years, and std::chrono's years end at 32767.
  constexpr std::int64_t kDaysPer400Years = 146'097;
  const std::int64_t days = time / kMillisPerDay;
  const std::int64_t millis = time % kMillisPerDay;
  const std::chrono::year_month_day date{
      std::chrono::sys_days(std::chrono::days(days % kDaysPer400Years))};
  append_integer(static_cast<int>(date.year()) + (days / kDaysPer400Years * 400), out);

  const std::size_t start = out.size();
  out += "-00-00T00:00:00.000Z";
  const auto put = [&](std::size_t last, std::int64_t value) {
    for (char* digit = &out[start + last]; value > 0; value /= 10) {
      *digit-- = static_cast<char>('0' + (value % 10));
    }
  };
  put(2, static_cast<unsigned>(date.month()));
  put(5, static_cast<unsigned>(date.day()));
  put(8, millis / 3'600'000);
  put(11, millis / 60'000 % 60);
  put(14, millis / 1000 % 60);
  put(18, millis % 1000);
}

Error column_error(std::string_view column, std::string_view problem) {
  constexpr std::size_t kShownBytesMax = 100;
  return Error(
      Errc::kInvalidRecord,
      fmt::format("column {}: {}", json_string(column.substr(0, kShownBytesMax)), problem));
}

Error metadata_name_error(std::string_view column) {
  return column_error(
      column, "a member has the name of a metadata column; export with another --metadata-prefix");
}

}  // namespace weir::exporting
