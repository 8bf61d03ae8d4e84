#include "apps/lib/export/files/declared_type.h"

#include "apps/lib/input/json/json_splitter.h"

#include <weir/runtime/internal/text.h>
#include <weir/state/decimal.h>

#include <algorithm>
#include <array>
#include <charconv>

namespace weir::exporting {
namespace {

using parquet::Cell;
using parquet::ColumnType;

constexpr int kDecimalDigits = 38;  // the most that other readers keep exactly
constexpr int kWideDecimalDigits = 76;

std::int64_t argument_of(const state::TypeLayout& type, std::size_t index) {
  const std::string_view text = type.arguments[index].name;
  std::int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

const state::TypeLayout* unwrapped(const state::TypeLayout* type) {
  while (type->is("json", 1) || type->is("optional", 1) || type->is("serde", 1)) {
    type = &type->arguments.front();
  }
  return type;
}

// An epoch holds nanoseconds, whatever it counts.
int places_of_time(const state::TypeLayout& type) {
  const std::int64_t per_second = argument_of(type, 1);
  if (type.name == "epoch" || per_second > 1'000'000) {
    return 9;
  }
  return per_second > 1000 ? 6 : 3;
}

// The count may have a fraction. Returns nullopt unless the time is whole nanoseconds.
std::optional<Cell> time_of_count(std::string_view text, const DeclaredType& unit) {
  const std::size_t point = text.find('.');
  const int places =
      point == std::string_view::npos ? 0 : static_cast<int>(text.size() - point - 1);
  const auto& powers = parquet::kPowersOfTen;
  const auto scale = places + (std::ranges::find(powers, unit.denominator) - powers.begin());
  if (scale > 9) {
    return std::nullopt;
  }
  const Result<std::int64_t> count = internal::unscaled_decimal(text, places);
  Cell time{Cell::Kind::kInstant, static_cast<std::uint8_t>(scale)};
  return count.ok() && !__builtin_mul_overflow(*count, unit.numerator, &time.number)
             ? std::optional(time)
             : std::nullopt;
}

// Of {"hex":"..."}.
std::optional<std::string> bytes_of_hex(std::string_view json) {
  constexpr std::string_view kStart = R"({"hex":")";
  if (!json.starts_with(kStart)) {
    return std::nullopt;
  }
  std::string bytes;
  for (json.remove_prefix(kStart.size()); json.size() > 2; json.remove_prefix(2)) {
    std::uint8_t byte = 0;
    if (std::from_chars(json.data(), json.data() + 2, byte, 16).ptr != json.data() + 2) {
      return std::nullopt;
    }
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

}  // namespace

DeclaredType DeclaredType::of(const SchemaField& field, std::optional<SchemaFormat> format) {
  using enum ColumnType::Kind;
  using Type = SchemaField::Type;
  const bool is_protobuf = format == SchemaFormat::kProtobuf;
  switch (field.type) {
    case Type::kBoolean:
      return {{kBoolean}};
    case Type::kInt32:
    case Type::kInt64:
      return {{kInt64}};
    case Type::kFloat:
    case Type::kDouble:
      return {{format == SchemaFormat::kJsonSchema ? kExactDouble : kDouble}};
    case Type::kDecimal:
      return {{kDecimal, field.precision, field.scale}};
    case Type::kString:
    case Type::kUuid:
      return {{kString}};
    case Type::kBytes:
      return {{kBinary}, is_protobuf};
    case Type::kDate:
      return {{kDate}};
    case Type::kTime:
      return {{kTime, 0, 6}};
    case Type::kTimestamp:
      return {{kTimestamp, 0, is_protobuf ? 9 : 6}};
    case Type::kLocalTimestamp:
      return {{kLocalTimestamp, 0, 6}};
    case Type::kJson:
      break;
  }
  return {{kJson}};
}

DeclaredType DeclaredType::of(const state::TypeLayout& layout) {
  using enum ColumnType::Kind;
  constexpr std::array<std::string_view, 4> kIntegers{"short", "integer", "long", "duration"};
  const state::TypeLayout& type = *unwrapped(&layout);
  const std::string_view name = type.name;
  if (type.is("timestamp", 2) || type.is("epoch", 2)) {
    return {
        {kTimestamp, 0, places_of_time(type)}, false, argument_of(type, 0), argument_of(type, 1)};
  }
  if (type.is("decimal", 1) || name == "uint64") {
    return {{kDecimal, 20, name == "uint64" ? 0 : static_cast<int>(argument_of(type, 0))}};
  }
  if (name.starts_with("int") || name.starts_with("uint") ||
      std::ranges::count(kIntegers, name) > 0) {
    return {{kInt64}};
  }
  if (name == "float" || name == "double") {
    return {{kDouble}};
  }
  if (name == "bool" || name == "bytes") {
    return {{name == "bool" ? kBoolean : kBinary}};
  }
  return {{name == "string" ? kString : kNull}};
}

DeclaredType DeclaredType::of_member(const state::TypeLayout& layout, std::string_view name) {
  const state::TypeLayout& type = *unwrapped(&layout);
  if (type.name != "object") {
    return of(type);
  }
  const auto member = std::ranges::find(type.arguments, name, &state::TypeLayout::member_name);
  return member == type.arguments.end() || member->arguments.empty() ? DeclaredType()
                                                                     : of(member->arguments[0]);
}

std::vector<ColumnType> DeclaredType::candidates() const {
  using enum ColumnType::Kind;
  const ColumnType whole{kDecimal, kDecimalDigits, 0};
  const ColumnType fraction{kDecimal, kDecimalDigits, 18};
  if (type.kind == kNull) {
    return {{kBoolean}, {kInt64}, {kExactDouble}, whole, fraction, {kString}, {kJson}};
  }
  if (type.kind == kExactDouble) {
    return {type, whole, fraction};
  }
  if (type.kind == kDecimal && (type.precision == 0 || type.precision > kWideDecimalDigits)) {
    return {whole, fraction, {kDecimal, kWideDecimalDigits, kDecimalDigits}};
  }
  // Nanoseconds end in the year 2262.
  if (type.kind >= kTime && type.scale > 3) {
    return {type, {type.kind, 0, type.scale == 9 ? 6 : 9}};
  }
  return {type};
}

Cell DeclaredType::cell_of(const ExportValue& value, std::string& buffer) const {
  using enum ColumnType::Kind;
  const bool is_text = value.kind == ExportValue::Kind::kString;
  std::optional<std::string> bytes;
  if (type.kind == kBinary) {
    bytes = is_base64 ? internal::from_base64(value.text) : bytes_of_hex(value.json);
  }
  if (bytes) {
    return Cell::of_text(Cell::Kind::kBytes, buffer = *std::move(bytes));
  }
  if (numerator > 0 && value.kind == ExportValue::Kind::kNumber) {
    if (const std::optional<Cell> time = time_of_count(value.text, *this)) {
      buffer.clear();
      parquet::append_json(*time, buffer);
      return Cell::of_text(Cell::Kind::kText, internal::trimmed(buffer, "\""));
    }
  }
  const bool is_quoted_number =
      is_text && type.kind >= kInt64 && type.kind <= kDecimal && !value.text.empty() &&
      (type.kind == kDouble || json_number_size(value.text) == value.text.size());
  return Cell::of_text(is_text && !is_quoted_number ? Cell::Kind::kText : Cell::Kind::kJson,
                       value.text);
}

}  // namespace weir::exporting
