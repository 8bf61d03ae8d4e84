#include "apps/lib/export/postgres/copy_cell.h"

#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/export/postgres/rounding.h"
#include "apps/lib/input/json/json_splitter.h"

#include <weir/runtime/iso_8601.h>
#include <weir/runtime/json_text.h>
#include <weir/state/schemas/connect_decoder.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace weir::exporting {
namespace {

Error misfit(const Column& column, std::string_view text, std::string_view problem) {
  constexpr std::size_t kShownBytesMax = 100;
  return column_error(column.name,
                      fmt::format("{} {} type {}", json_string(text.substr(0, kShownBytesMax)),
                                  problem, column.type));
}

Status append_escaped(const Column& column, std::string_view text, std::string& out) {
  const auto is_special = [](char byte) {
    return byte == '\\' || static_cast<unsigned char>(byte) < 0x20;
  };
  if (std::ranges::none_of(text, is_special)) {
    out += text;
    return {};
  }
  constexpr std::string_view kSpecial = "\\\n\r\t";
  for (const char byte : text) {
    if (byte == '\0') {
      return column_error(column.name, "PostgreSQL cannot store a NUL character in text");
    }
    if (const std::size_t at = kSpecial.find(byte); at != std::string_view::npos) {
      out.append(1, '\\').append(1, "\\nrt"[at]);
    } else {
      out += byte;
    }
  }
  return {};
}

// The input is what the schema's converter wrote, so it is valid.
void append_bytea(std::string_view text, CellForm form, std::string& out) {
  const auto append_byte = [&out](unsigned byte) {
    constexpr std::string_view kHexDigits = "0123456789abcdef";
    out.append(1, kHexDigits[(byte >> 4U) & 15U]).append(1, kHexDigits[byte & 15U]);
  };
  constexpr std::string_view kAlphabet =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  out += "\\\\x";
  if (form == CellForm::kHexObject) {  // {"hex":"..."}
    text = text.substr(0, text.rfind('"'));
    out += text.substr(text.rfind('"') + 1);
    return;
  }
  if (form == CellForm::kBits) {
    for (; !text.empty(); text.remove_suffix(std::min<std::size_t>(text.size(), 8))) {
      const std::string_view low = text.substr(text.size() - std::min<std::size_t>(text.size(), 8));
      unsigned byte = 0;
      std::from_chars(low.data(), low.data() + low.size(), byte, 2);
      append_byte(byte);
    }
    return;
  }
  unsigned bits = 0;
  unsigned count = 0;
  for (const char byte : text) {
    if (form == CellForm::kText) {
      append_byte(static_cast<unsigned char>(byte));
    } else if (byte != '=') {
      bits = ((bits & 0xFFU) << 6U) | static_cast<unsigned>(kAlphabet.find(byte) & 63U);
      count += 6;
      if (count >= 8) {
        count -= 8;
        append_byte(bits >> count);
      }
    }
  }
}

bool starts_with_iso_date(std::string_view text) {
  const auto is_digit = [](char byte) { return byte >= '0' && byte <= '9'; };
  return text.size() >= 10 && std::ranges::all_of(text.substr(0, 4), is_digit) && text[4] == '-' &&
         text[7] == '-';
}

bool is_bare_number(const ExportValue& value) {
  return value.kind == ExportValue::Kind::kNumber ||
         (!value.text.empty() &&
          value.text.find_first_not_of(" +-.0123456789") == std::string_view::npos &&
          value.text.find('-', value.text.find_first_of("0123456789")) == std::string_view::npos);
}

// The SQL reverses what release 0.3 made of such numbers.
Error unknown_unit(const Column& column, std::string_view text) {
  std::string message =
      misfit(column, text, "is a number without a unit, which does not fit").message() +
      "; send ISO 8601, or name the unit in a schema, as Kafka Connect does with "
      "schemas.enable=true";
  if (column.table_sql.empty()) {
    return Error(Errc::kInvalidRecord, std::move(message));
  }
  const std::string name = quote_identifier(column.name);
  std::string_view unit = "seconds";
  std::string number = fmt::format("extract(epoch FROM {})", name);
  if (column.kind == ColumnKind::kLocalTime || column.kind == ColumnKind::kTime) {
    unit = "HHMMSS";
    number = fmt::format("to_char({}::time, 'HH24MISS.US')::numeric", name);
  } else if (column.kind != ColumnKind::kInterval) {
    unit = "milliseconds since 1970";
    number += " * 1000";
  }
  return Error(
      Errc::kInvalidRecord,
      fmt::format("{0}. To store numbers instead, with the present values as {1}, run: "
                  "ALTER TABLE {2} ALTER {3} DROP DEFAULT, ALTER {3} TYPE numeric USING {4}",
                  message, unit, column.table_sql, name, number));
}

// ISO 8601 gives a sign to a year outside 0 to 9999, and its year 0 is 1 BC.
std::optional<std::string> with_expanded_year(std::string_view text) {
  const bool has_sign = text.starts_with('+') || text.starts_with('-');
  if (!has_sign && !text.starts_with("0000-")) {
    return std::nullopt;
  }
  const char* const digits = text.data() + (has_sign ? 1 : 0);
  const char* const end = text.data() + text.size();
  std::uint32_t year = 0;
  const auto [stop, problem] = std::from_chars(digits, end, year);
  const std::string_view rest(stop, end);
  if (problem != std::errc() || stop - digits < 4 || rest.size() < 6 || rest[0] != '-' ||
      rest[3] != '-') {
    return std::nullopt;
  }
  return text.starts_with('+') && year > 0
             ? fmt::format("{:04}{}", year, rest)
             : fmt::format("{:04}{} BC", std::uint64_t{year} + 1, rest);
}

// The server would also accept "now" and guess the meaning of "01/02/2026".
Status append_time(const Column& column, const ExportValue& value, std::string& out) {
  if (const std::optional<std::string> expanded = with_expanded_year(value.text)) {
    return append_escaped(column, *expanded, out);
  }
  if (starts_with_iso_date(value.text) || value.text == "infinity" || value.text == "-infinity") {
    return append_escaped(column, value.text, out);
  }
  if (const std::optional<Timestamp> time = as_milliseconds(value.text)) {
    append_iso_time(*time, out);
    return {};
  }
  return is_bare_number(value) && std::ranges::count(value.text, '.') <= 1
             ? unknown_unit(column, value.text)
             : misfit(column, value.text, "is not ISO 8601, as required for");
}

// The server would skip the punctuation of an object, and pair its numbers with the wrong units.
Status append_avro_duration(const Column& column, const ExportValue& value, std::string& out) {
  TextArena arena;
  std::vector<ExportMember> members;
  JsonSplitter(arena).split(value.json, members).status().ignore("it was split before");
  std::string text;
  for (const std::string_view unit : {"months", "days", "milliseconds"}) {
    const auto found = std::ranges::find(members, unit, &ExportMember::name);
    if (column.kind != ColumnKind::kInterval || members.size() != 3 || found == members.end() ||
        found->value.kind != ExportValue::Kind::kNumber) {
      return misfit(column, value.json, "is not a value of");
    }
    text += fmt::format("{} {} ", found->value.text, unit);
  }
  out += text;
  return {};
}

// Debezium's form.
Status append_point(const Column& column, const ExportValue& value, std::string& out) {
  TextArena arena;
  std::vector<ExportMember> members;
  JsonSplitter(arena).split(value.json, members).status().ignore("it was split before");
  const auto x = std::ranges::find(members, "x", &ExportMember::name);
  const auto y = std::ranges::find(members, "y", &ExportMember::name);
  if (x == members.end() || y == members.end()) {
    return misfit(column, value.json, "is not a value of");
  }
  return append_escaped(column, fmt::format("({},{})", x->value.text, y->value.text), out);
}

// The server would read 120000 as noon, or as an interval of that many seconds, and accept "now".
Status append_time_of_day_or_interval(const Column& column, const ExportValue& value,
                                      std::string& out) {
  if (value.kind == ExportValue::Kind::kObject || value.kind == ExportValue::Kind::kArray) {
    return append_avro_duration(column, value, out);
  }
  if (is_bare_number(value)) {
    return unknown_unit(column, value.text);
  }
  if (column.kind != ColumnKind::kInterval && value.text.find(':') == std::string_view::npos) {
    return misfit(column, value.text, "is not HH:MM[:SS], as required for");
  }
  return append_escaped(column, value.text, out);
}

// Gives back the number that the record holds: days, or ticks since 1970 or midnight.
Status append_ticks(const Column& column, std::string_view text, std::string& out) {
  constexpr std::size_t kDateBytes = 10;
  constexpr std::int64_t kSecondsPerDay = 86'400;
  const bool has_date = starts_with_iso_date(text);
  const auto time = internal::parse_iso_8601((has_date ? "" : "1970-01-01T") + std::string(text));
  if (time && has_date && text.size() == kDateBytes) {
    append_integer(time->seconds.count() / kSecondsPerDay, out);
    return {};
  }
  const std::string_view fraction = text.substr(std::min(text.find('.'), text.size() - 1) + 1);
  const std::size_t digits = std::min(fraction.find_first_not_of("0123456789"), fraction.size());
  if (!time || (digits != 3 && digits != 6 && digits != 9)) {
    return misfit(column, text, "is a time without a unit, which does not fit");
  }
  const std::uint64_t tick_ns = digits == 3 ? 1'000'000 : (digits == 6 ? 1000 : 1);
  // The whole second before the earliest time is out of range, so the sum may wrap.
  const std::uint64_t ticks =
      (static_cast<std::uint64_t>(time->seconds.count()) * (1'000'000'000 / tick_ns)) +
      (static_cast<std::uint64_t>(time->fraction.count()) / tick_ns);
  append_integer(static_cast<std::int64_t>(ticks), out);
  return {};
}

// The server rejects "3.0" for an integer.
std::string_view without_zero_fraction(std::string_view text) {
  const std::size_t point = text.find_last_not_of('0');
  return point != std::string_view::npos && text[point] == '.' ? text.substr(0, point) : text;
}

Status append_converted(const Column& column, const Cell& cell, std::string& out) {
  const std::string_view text = cell.value->text;
  if (cell.form == CellForm::kTicks && !text.empty()) {
    return append_ticks(column, text, out);
  }
  if (cell.form == CellForm::kBits && column.kind != ColumnKind::kBytes) {
    return misfit(column, text, "is a bit string, which does not fit");
  }
  switch (column.kind) {
    case ColumnKind::kJson:
      return append_escaped(column, cell.value->json, out);
    case ColumnKind::kBytes:
      append_bytea(text, cell.form, out);
      return {};
    case ColumnKind::kInteger:
      return append_escaped(column, without_zero_fraction(text), out);
    case ColumnKind::kNumeric:
    case ColumnKind::kReal:
    case ColumnKind::kDouble:
      if (const std::string_view special = internal::special_number(text); !special.empty()) {
        return append_escaped(column, special, out);
      }
      break;
    case ColumnKind::kOther:
      if (column.type == "point" && cell.value->kind == ExportValue::Kind::kObject) {
        return append_point(column, *cell.value, out);
      }
      break;
    case ColumnKind::kBoolean:
      if (text != "true" && text != "false" && text != "1" && text != "0") {
        return misfit(column, text, "is not a value of");
      }
      break;
    case ColumnKind::kDate:
    case ColumnKind::kLocalTimestamp:
    case ColumnKind::kTimestamp:
      return append_time(column, *cell.value, out);
    case ColumnKind::kInterval:
    case ColumnKind::kLocalTime:
    case ColumnKind::kTime:
      return append_time_of_day_or_interval(column, *cell.value, out);
    default:
      break;
  }
  return append_escaped(column, text, out);
}

// Such as a postal code, which a number column cannot tell from a shorter one.
bool loses_leading_zeros(const Column& column, std::string_view text) {
  return column.kind >= ColumnKind::kInteger && column.kind <= ColumnKind::kDouble &&
         text.size() > 1 && text[0] == '0' && text[1] >= '0' && text[1] <= '9';
}

Status append_value(const Column& column, const Cell& cell, Rounding rounding, std::string& out) {
  const std::size_t start = out.size();
  WEIR_TRY(append_converted(column, cell, out));
  const std::string_view sent = column.kind == ColumnKind::kBoundedText
                                    ? cell.value->text
                                    : std::string_view(out).substr(start);
  if (rounding == Rounding::kReject &&
      (would_round(column, sent) || loses_leading_zeros(column, sent))) {
    return Error(Errc::kInvalidRecord,
                 misfit(column, cell.value->text, "would be rounded or truncated by").message() +
                     "; change the column's type, or use --allow-rounding");
  }
  return {};
}

// An array literal has its own escapes, whose backslashes COPY needs doubled.
Status append_element(const Column& element, Cell cell, Rounding rounding, std::string& out) {
  const ExportValue& value = *cell.value;
  if (element.kind == ColumnKind::kBytes && cell.form != CellForm::kHexObject) {
    return misfit(element, value.text, "is not bytes of an Avro schema, as required for");
  }
  if (element.kind >= ColumnKind::kDate && is_bare_number(value)) {
    return unknown_unit(element, value.text);
  }
  if (value.kind != ExportValue::Kind::kObject || !value.json.starts_with(R"({"hex":")")) {
    cell.form = CellForm::kText;
  }
  std::string text;
  WEIR_TRY(append_value(element, cell, rounding, text));
  out += '"';
  for (std::size_t i = 0; i < text.size(); ++i) {
    const std::string_view unit = std::string_view(text).substr(i, text[i] == '\\' ? 2 : 1);
    out.append(unit == "\"" || unit == R"(\\)" ? R"(\\)" : "").append(unit);
    i += unit.size() - 1;
  }
  out += '"';
  return {};
}

// An inner array is a further dimension, unless the elements are JSON.
Status append_array(const Column& element, const Cell& cell, Rounding rounding, int dimensions,
                    std::string& out) {
  constexpr int kDimensionsMax = 6;  // PostgreSQL's
  if (dimensions > kDimensionsMax) {
    return column_error(element.name, "an array has at most 6 dimensions; use a jsonb column");
  }
  TextArena arena;
  const auto items = JsonSplitter(arena).elements(cell.value->json);
  if (!items.ok()) {
    return column_error(element.name, items.error().message());
  }
  out += '{';
  const char* separator = "";
  for (const ExportMember& item : *items) {
    out += std::exchange(separator, ",");
    if (item.value.kind == ExportValue::Kind::kNull) {
      out += "NULL";
    } else if (item.value.kind == ExportValue::Kind::kArray && element.kind != ColumnKind::kJson) {
      WEIR_TRY(append_array(element, {&item.value, cell.form}, rounding, dimensions + 1, out));
    } else {
      WEIR_TRY(append_element(element, {&item.value, cell.form}, rounding, out));
    }
  }
  out += '}';
  return {};
}

}  // namespace

std::optional<Timestamp> as_milliseconds(std::string_view text) {
  Timestamp time = 0;
  const char* const end = text.data() + text.size();
  if (std::from_chars(text.data(), end, time).ptr != end || time < 100'000'000'000 ||
      time >= 253'402'300'800'000) {
    return std::nullopt;
  }
  // As milliseconds, these are some months of 1976.
  if (time >= 198'001'010'000 && time < 210'000'000'000 &&
      internal::parse_iso_8601(fmt::format("{}-{}-{}T{}:{}", text.substr(0, 4), text.substr(4, 2),
                                           text.substr(6, 2), text.substr(8, 2),
                                           text.substr(10)))) {
    return std::nullopt;
  }
  if (time < 4'102'444'800'000) {
    return time;
  }
  std::string iso;
  append_iso_time(time, iso);
  const bool is_sentinel = iso.starts_with("9999") || iso.ends_with("-01-01T00:00:00.000Z") ||
                           iso.ends_with("-12-31T00:00:00.000Z") ||
                           iso.substr(4).starts_with("-12-31T23:59:59");
  return is_sentinel ? std::optional(time) : std::nullopt;
}

Status append_copy_cell(const Column& column, const Cell& cell, Rounding rounding,
                        std::string& out) {
  if (cell.value == nullptr || cell.value->kind == ExportValue::Kind::kNull) {
    out += "\\N";
    return {};
  }
  if (column.kind == ColumnKind::kArray && cell.value->kind == ExportValue::Kind::kArray) {
    const Column element{.name = column.name,
                         .kind = column.element_kind,
                         .type = column.type,
                         .limit = column.limit};
    return append_array(element, cell, rounding, 1, out);
  }
  return append_value(column, cell, rounding, out);
}

}  // namespace weir::exporting
