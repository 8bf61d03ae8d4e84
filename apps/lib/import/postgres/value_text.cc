#include "apps/lib/import/postgres/value_text.h"

#include "apps/lib/export/postgres/connection.h"

#include <weir/runtime/internal/text.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace weir::importing {
namespace {

using ValueKind = ValueType::Kind;

struct BuiltInType {
  std::uint32_t oid;
  ValueKind kind;
  std::string_view connect_type;
  std::string_view connect_name = {};
};
// The first entry of a kind has its schema.
constexpr BuiltInType kBuiltInTypes[] = {
    {25, ValueKind::kText, "string"},
    {16, ValueKind::kBoolean, "boolean"},
    {21, ValueKind::kInt32, "int32"},
    {23, ValueKind::kInt32, "int32"},
    {20, ValueKind::kInt64, "int64"},
    {26, ValueKind::kInt64, "int64"},
    {700, ValueKind::kFloat, "float"},
    {701, ValueKind::kDouble, "double"},
    {1700, ValueKind::kDecimal, "string", "weir.Decimal"},
    {790, ValueKind::kMoney, "string", "weir.Decimal"},
    {17, ValueKind::kBytes, "bytes"},
    {114, ValueKind::kJson, "string", "weir.Json"},
    {3802, ValueKind::kJson, "string", "weir.Json"},
    {2950, ValueKind::kUuid, "string", "io.debezium.data.Uuid"},
    {1082, ValueKind::kDate, "string", "io.debezium.time.IsoDate"},
    {1083, ValueKind::kTime, "string", "io.debezium.time.IsoTime"},
    {1114, ValueKind::kLocalTimestamp, "string", "io.debezium.time.IsoTimestamp"},
    {1184, ValueKind::kTimestamp, "string", "io.debezium.time.ZonedTimestamp"},
    {1186, ValueKind::kInterval, "string", "io.debezium.time.Interval"}};

void append_json_string(std::string_view text, std::string& out) {
  out += '"';
  std::size_t plain_from = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    if (byte >= ' ' && byte != '"' && byte != '\\') [[likely]] {
      continue;
    }
    out.append(text, plain_from, i - plain_from);
    out += byte < ' ' ? fmt::format("\\u{:04x}", byte) : "\\";
    plain_from = byte < ' ' ? i + 1 : i;
  }
  out.append(text, plain_from) += '"';
}

// ISO 8601 gives a sign to a year outside 0 to 9999, and its year 0 is 1 BC.
void append_calendar(std::string_view text, std::string& out) {
  out += '"';
  const bool is_bc = text.ends_with(" BC");
  const std::size_t year_end = text.find('-', 1);
  if (year_end != std::string_view::npos && (is_bc || year_end > 4)) {
    const std::int64_t digits = exporting::leading_integer(text);
    const std::int64_t year = is_bc ? 1 - digits : digits;
    out += year == 0 ? "0000" : fmt::format("{:+05}", year);
    text = text.substr(year_end, text.size() - year_end - (is_bc ? 3 : 0));
  }
  const bool is_utc = text.ends_with("+00");
  const std::size_t start = out.size();
  out += text.substr(0, text.size() - (is_utc ? 3 : 0));
  if (const std::size_t blank = out.find(' ', start); blank != std::string::npos) {
    out[blank] = 'T';
  }
  out += is_utc ? "Z\"" : "\"";
}

void append_base64_of_hex(std::string_view text, std::string& out) {
  const auto digit = [](char hex) { return hex <= '9' ? hex - '0' : hex - 'a' + 10; };
  std::string bytes;
  for (std::size_t i = 2; i + 1 < text.size(); i += 2) {
    bytes += static_cast<char>((digit(text[i]) * 16) + digit(text[i + 1]));
  }
  out.append(1, '"').append(internal::to_base64(bytes)).append(1, '"');
}

// Every locale writes all digits, and a minus sign or parentheses.
void append_money(std::string_view text, std::size_t scale, std::string& out) {
  out += text.find_first_of("-(") == std::string_view::npos ? "\"" : "\"-";
  const std::size_t start = out.size();
  std::ranges::copy_if(text, std::back_inserter(out),
                       [](char byte) { return byte >= '0' && byte <= '9'; });
  if (scale > 0 && out.size() - start > scale) {
    out.insert(out.size() - scale, 1, '.');
  }
  out += '"';
}

void append_scalar(ValueType type, std::string_view text, std::string& out) {
  switch (type.kind) {
    case ValueKind::kBoolean:
      out += text == "t" ? "true" : "false";
      return;
    case ValueKind::kInt32:
    case ValueKind::kInt64:
    case ValueKind::kFloat:
    case ValueKind::kDouble:
      if (text == "NaN" || text.ends_with("Infinity")) {
        break;
      }
      out += text;
      return;
    case ValueKind::kMoney:
      append_money(text, type.money_scale, out);
      return;
    case ValueKind::kBytes:
      append_base64_of_hex(text, out);
      return;
    case ValueKind::kDate:
    case ValueKind::kLocalTimestamp:
    case ValueKind::kTimestamp:
      append_calendar(text, out);
      return;
    default:
      break;
  }
  append_json_string(text, out);
}

// Removes an element, which is quoted if necessary, from the front of an array's text.
std::string take_array_element(std::string_view& text) {
  const bool is_quoted = text.front() == '"';
  std::string element;
  std::size_t i = is_quoted ? 1 : 0;
  for (; i < text.size() && (is_quoted ? text[i] != '"' : text[i] != ',' && text[i] != '}'); ++i) {
    i += text[i] == '\\' && i + 1 < text.size() ? 1U : 0U;
    element += text[i];
  }
  text.remove_prefix(std::min(text.size(), i + (is_quoted ? 1 : 0)));
  return element;
}

// False if JSON cannot tell the array from another: it has its own bounds, or its dimensions or
// NULLs look like elements.
bool append_array_json(ValueType type, std::string_view text, std::string& out) {
  const ValueKind kind = type.kind;
  const bool has_nested_elements = kind == ValueKind::kJson || kind == ValueKind::kBytes;
  if (text.starts_with('[') || (has_nested_elements && text.starts_with("{{"))) {
    return false;
  }
  while (!text.empty()) {
    if (const std::size_t mark = std::string_view("{},").find(text.front());
        mark != std::string_view::npos) {
      out += "[],"[mark];
      text.remove_prefix(1);
      continue;
    }
    const bool is_quoted = text.front() == '"';
    const std::string element = take_array_element(text);
    if (!is_quoted && element == "NULL") {
      out += "null";
    } else if (kind == ValueKind::kJson && internal::trimmed(element, " \t\r\n") == "null") {
      return false;
    } else {
      append_scalar(type, element, out);
    }
  }
  return true;
}

}  // namespace

ValueKind ValueType::kind_of(std::uint32_t oid) {
  const auto* const found = std::ranges::find(kBuiltInTypes, oid, &BuiltInType::oid);
  return found == std::end(kBuiltInTypes) ? Kind::kText : found->kind;
}

std::string ValueType::schema() const {
  const BuiltInType& type = *std::ranges::find(kBuiltInTypes, kind, &BuiltInType::kind);
  std::string scalar = fmt::format(R"("type":"{}")", type.connect_type);
  if (!type.connect_name.empty()) {
    scalar += fmt::format(R"(,"name":"{}")", type.connect_name);
  }
  return is_array ? fmt::format(R"("type":"array","items":{{{}}})", scalar) : scalar;
}

std::string_view ValueType::canonical(std::string_view text) const {
  if (kind == Kind::kDecimal && !is_array && text.find('.') != std::string_view::npos) {
    text = text.substr(0, text.find_last_not_of('0') + 1);
    text.remove_suffix(text.ends_with('.') ? 1 : 0);
  }
  return (kind == Kind::kFloat || kind == Kind::kDouble) && text == "-0" ? "0" : text;
}

void ValueType::append_json(std::string_view text, std::string& out) const {
  if (!is_array) [[likely]] {
    append_scalar(*this, text, out);
  } else if (const std::size_t start = out.size(); !append_array_json(*this, text, out)) {
    out.resize(start);
    append_json_string(text, out);
  }
}

}  // namespace weir::importing
