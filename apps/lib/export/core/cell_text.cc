#include "apps/lib/export/core/cell_text.h"

#include "apps/lib/input/json/formula.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <strings.h>

namespace weir::exporting {
namespace {

// Semicolons and tabs are separators in some locales.
bool needs_csv_quotes(char byte) {
  return byte == ',' || byte == '"' || byte == ';' || static_cast<unsigned char>(byte) < 0x20;
}

// Readers drop these unless they are quoted.
bool has_outer_blanks(std::string_view text) {
  return text.starts_with(' ') || text.ends_with(' ') || text.starts_with("\uFEFF");
}

// Which texts with digits are numbers or dates depends on the locale.
bool spreadsheet_may_convert(const std::string& text) {
  constexpr std::size_t kLiteralBytesMax = 255;  // in a formula of Excel
  return text.size() <= kLiteralBytesMax && text.find_first_of("\"\r\n") == std::string::npos &&
         (text.empty() || text.find_first_of("0123456789") != std::string::npos ||
          ::strcasecmp(text.c_str(), "true") == 0 || ::strcasecmp(text.c_str(), "false") == 0);
}

}  // namespace

void append_csv_text(std::string_view text, std::string& out, CsvText form) {
  if (form == CsvText::kSpreadsheet && spreadsheet_may_convert(std::string(text))) {
    out.append(R"("="")").append(text).append(R"(""")");
    return;
  }
  const bool is_formula = form != CsvText::kPlain && looks_like_formula(text);
  if (form == CsvText::kGuarded && !is_formula && !text.empty() && !has_outer_blanks(text) &&
      std::ranges::none_of(text, needs_csv_quotes)) {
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
