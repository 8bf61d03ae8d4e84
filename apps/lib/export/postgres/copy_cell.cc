#include "apps/lib/export/postgres/copy_cell.h"

#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/export/postgres/rounding.h"

#include <weir/runtime/json_text.h>

#include <fmt/core.h>

#include <algorithm>
#include <charconv>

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
void append_bytea(std::string_view text, BytesForm form, std::string& out) {
  const auto append_byte = [&out](unsigned byte) {
    constexpr std::string_view kHexDigits = "0123456789abcdef";
    out.append(1, kHexDigits[(byte >> 4U) & 15U]).append(1, kHexDigits[byte & 15U]);
  };
  constexpr std::string_view kAlphabet =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  out += "\\\\x";
  if (form == BytesForm::kHexObject) {  // {"hex":"..."}
    text = text.substr(0, text.rfind('"'));
    out += text.substr(text.rfind('"') + 1);
    return;
  }
  unsigned bits = 0;
  unsigned count = 0;
  for (const char byte : text) {
    if (form == BytesForm::kText) {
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

// The server would also accept "now" and guess the meaning of "01/02/2026". A number is taken as
// milliseconds only from 1973 to 9999, which excludes seconds and microseconds of the present.
Status append_time(const Column& column, const ExportValue& value, std::string& out) {
  const std::string_view text = value.text;
  Timestamp time = 0;
  const char* const end = text.data() + text.size();
  if (std::from_chars(text.data(), end, time).ptr == end && time >= 100'000'000'000 &&
      time < 253'402'300'800'000) {
    append_iso_time(time, out);
    return {};
  }
  if (!starts_with_iso_date(text)) {
    return misfit(column, text, "is neither ISO 8601 nor milliseconds since 1970, as required for");
  }
  return append_escaped(column, text, out);
}

// The server rejects "3.0" for an integer.
std::string_view without_zero_fraction(std::string_view text) {
  const std::size_t point = text.find_last_not_of('0');
  return point != std::string_view::npos && text[point] == '.' ? text.substr(0, point) : text;
}

Status append_converted(const Column& column, const Cell& cell, std::string& out) {
  const std::string_view text = cell.value->text;
  switch (column.kind) {
    case ColumnKind::kJson:
      return append_escaped(column, cell.value->json, out);
    case ColumnKind::kBytes:
      append_bytea(text, cell.bytes_form, out);
      return {};
    case ColumnKind::kInteger:
      return append_escaped(column, without_zero_fraction(text), out);
    case ColumnKind::kBoolean:
      if (text != "true" && text != "false" && text != "1" && text != "0") {
        return misfit(column, text, "is not a value of");
      }
      break;
    case ColumnKind::kDate:
    case ColumnKind::kLocalTimestamp:
    case ColumnKind::kTimestamp:
      return append_time(column, *cell.value, out);
    default:
      break;
  }
  return append_escaped(column, text, out);
}

}  // namespace

Status append_copy_cell(const Column& column, const Cell& cell, Rounding rounding,
                        std::string& out) {
  if (cell.value == nullptr || cell.value->kind == ExportValue::Kind::kNull) {
    out += "\\N";
    return {};
  }
  const std::size_t start = out.size();
  WEIR_TRY(append_converted(column, cell, out));
  const std::string_view sent = column.kind == ColumnKind::kBoundedText
                                    ? cell.value->text
                                    : std::string_view(out).substr(start);
  if (rounding == Rounding::kReject && would_round(column, sent)) {
    return Error(Errc::kInvalidRecord,
                 misfit(column, cell.value->text, "would be rounded or truncated by").message() +
                     "; change the column's type, or use --allow-rounding");
  }
  return {};
}

}  // namespace weir::exporting
