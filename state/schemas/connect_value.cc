#include "state/schemas/connect_value.h"

#include "state/avro/logical_text.h"

#include <weir/runtime/internal/text.h>
#include <weir/runtime/internal/warn_once.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>
#include <weir/state/schemas/connect_decoder.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::state {
namespace {

using avro::detail::JsonTree;
using weir::internal::JsonShape;
__extension__ using WideTicks = __int128;

constexpr std::int64_t kConnectNanosPerSecond = 1'000'000'000;

Error connect_misfit(const JsonTree& value, std::string_view problem) {
  return {Errc::kCorrupt, fmt::format("{} {}", value.excerpt(), problem)};
}

void set_scalar(JsonTree& value, JsonTree::Kind kind, std::string text) {
  value.kind = kind;
  value.text = std::move(text);
  value.children.clear();
}

// The seconds and their fraction, with all digits of the unit.
std::string seconds_text(std::uint64_t ticks, std::uint64_t per_second) {
  return fmt::format("{}.{}", ticks / per_second,
                     std::to_string(per_second + (ticks % per_second)).substr(1));
}

// A duration, or a time, which in MySQL can be negative or longer than a day.
std::string elapsed_text(const ConnectType& type, std::int64_t ticks) {
  const auto per_second = static_cast<std::uint64_t>(type.ticks_per_second);
  const auto bits = static_cast<std::uint64_t>(ticks);
  const std::uint64_t size = ticks < 0 ? 0 - bits : bits;
  const char* const sign = ticks < 0 ? "-" : "";
  if (type.encoding == ConnectType::Encoding::kDuration) {
    return fmt::format("PT{}{}S", sign, seconds_text(size, per_second));
  }
  const std::uint64_t minutes = size / per_second / 60;
  const std::uint64_t rest = size % (per_second * 60);
  return fmt::format("{}{:02}:{:02}:{}{}", sign, minutes / 60, minutes % 60,
                     rest < per_second * 10 ? "0" : "", seconds_text(rest, per_second));
}

// The numbers that PostgreSQL's infinities become in a snapshot and in the stream of changes.
std::optional<std::string> infinity_text(const ConnectType& type, std::int64_t ticks) {
  const bool is_date = type.type == SchemaField::Type::kDate;
  const auto is = [&](std::int64_t day, std::int64_t snapshot_day, std::int64_t time) {
    return is_date ? ticks == day || ticks == snapshot_day
                   : ticks == time || (type.ticks_per_second == 1000 && ticks == time / 1000);
  };
  if (is(-2'147'472'692, -622'191'234, 9'223'372'036'825'200'000) ||
      ticks == (is_date ? 2'146'033'979 : INT64_MAX)) {
    return "infinity";
  }
  if (is(-2'147'472'691, -625'821'272, -9'223'372'036'832'400'000) || ticks == INT64_MIN) {
    return "-infinity";
  }
  return std::nullopt;
}

std::string calendar_text(const ConnectType& type, std::int64_t ticks) {
  if (std::optional<std::string> infinity = infinity_text(type, ticks)) {
    return *infinity;
  }
  avro::Node node;
  node.logical = avro::Logical::kDate;
  node.ticks_per_second = type.ticks_per_second;
  WideTicks per_400_years = 146'097;
  if (type.type != SchemaField::Type::kDate) {
    node.logical = type.type == SchemaField::Type::kTimestamp ? avro::Logical::kTimestamp
                                                              : avro::Logical::kLocalTimestamp;
    per_400_years *= WideTicks{86'400} * type.ticks_per_second;
  }
  if (std::optional<std::string> text = avro::detail::format_calendar(node, ticks)) {
    return *text;
  }
  // ISO 8601's expanded years. The calendar repeats every 400 years.
  const std::string near =
      avro::detail::format_calendar(node, static_cast<std::int64_t>(ticks % per_400_years))
          .value_or("0000");
  const std::int64_t year = avro::detail::parse_integer(near.substr(0, 4)).value_or(0) +
                            (400 * static_cast<std::int64_t>(ticks / per_400_years));
  return fmt::format("{:+05}{}", year, near.substr(4));
}

std::optional<std::string> connect_bytes(const JsonTree& value, ConnectConversion how) {
  if (const JsonTree* const hex = value.find("hex")) {
    return weir::internal::parse_hex(hex->text);
  }
  if (value.kind != JsonTree::Kind::kString) {
    return std::nullopt;
  }
  return how.is_avro ? value.text : weir::internal::from_base64(value.text);
}

Status convert_decimal(JsonTree& value, const JsonTree* unscaled, std::int64_t scale,
                       ConnectConversion how) {
  constexpr std::int64_t kScaleMax = 16'383;  // PostgreSQL's
  const auto bytes = unscaled != nullptr ? connect_bytes(*unscaled, how) : std::nullopt;
  std::optional<std::string> text;
  if (bytes && scale >= -kScaleMax && scale <= kScaleMax) {
    text = avro::detail::format_decimal(*bytes, static_cast<int>(std::max<std::int64_t>(scale, 0)));
  }
  if (!text) {
    return connect_misfit(value, "is not a decimal of at most 512 bytes with a valid scale");
  }
  text->append(scale < 0 && *text != "0" ? static_cast<std::size_t>(-scale) : 0, '0');
  set_scalar(value, JsonTree::Kind::kString, std::move(*text));
  return {};
}

Status convert_variable_decimal(JsonTree& value, ConnectConversion how) {
  const JsonTree* const scale = value.find("scale");
  const auto digits = scale != nullptr ? avro::detail::parse_integer(scale->text) : std::nullopt;
  return convert_decimal(value, value.find("value"), digits.value_or(INT32_MAX), how);
}

// Without a schema, this type can be told by its members.
bool looks_like_variable_decimal(const JsonTree& value) {
  return value.children.size() == 2 && value.children[0].key == "scale" &&
         value.children[0].kind == JsonTree::Kind::kNumber && value.children[1].key == "value" &&
         value.children[1].kind == JsonTree::Kind::kString;
}

Status convert_ticks(JsonTree& value, const ConnectType& type) {
  const auto ticks = value.kind == JsonTree::Kind::kNumber ? avro::detail::parse_integer(value.text)
                                                           : std::nullopt;
  if (!ticks) {
    return connect_misfit(value, "is not the integer that its schema declares");
  }
  const bool is_elapsed =
      type.encoding == ConnectType::Encoding::kDuration || type.type == SchemaField::Type::kTime;
  set_scalar(value, JsonTree::Kind::kString,
             is_elapsed ? elapsed_text(type, *ticks) : calendar_text(type, *ticks));
  return {};
}

// No database has a year of seven digits beyond PostgreSQL's last date, so Debezium uses them.
void convert_utc_text(JsonTree& value) {
  constexpr std::int64_t kYearMax = 5'874'897;
  std::erase(value.text, 'Z');
  const std::string_view text = value.text;
  if ((text.starts_with('+') || text.starts_with('-')) &&
      avro::detail::parse_integer(text.substr(1, text.find('-', 1) - 1)) > kYearMax) {
    value.text = text.starts_with('+') ? "infinity" : "-infinity";
  }
}

Status convert_bits(JsonTree& value, const ConnectType& type, ConnectConversion how) {
  const std::optional<std::string> bytes = connect_bytes(value, how);
  if (!bytes) {
    return connect_misfit(value, "is not the bytes of a bit string");
  }
  std::string digits;
  for (std::size_t bit = bytes->size() * 8; bit-- > 0;) {
    digits += ((static_cast<unsigned char>((*bytes)[bit / 8]) >> (bit % 8)) & 1U) != 0 ? '1' : '0';
  }
  const auto length = static_cast<std::size_t>(type.precision);
  digits.insert(0, length - std::min(length, digits.size()), '0');
  digits.erase(0, digits.size() - length);
  set_scalar(value, JsonTree::Kind::kString, std::move(digits));
  return {};
}

Status replace_with_json(JsonTree& value, std::string_view json) {
  Result<JsonTree> parsed = JsonTree::parse(json);
  if (!parsed.ok()) {
    return connect_misfit(value, "is " + parsed.error().message());
  }
  parsed->key = std::move(value.key);
  value = std::move(*parsed);
  return {};
}

Status embed_document(JsonTree& value, bool is_text_kept) {
  WEIR_TRY(replace_with_json(value, value.text));
  static weir::internal::WarnOnce warning;
  if (value.kind == JsonTree::Kind::kNull && !is_text_kept && warning.is_due()) {
    WEIR_WARN("the JSON column {} holds the document null, which is read like SQL's NULL",
              json_string(value.key));
  }
  return {};
}

Status decode_connect_value(JsonTree& value, const ConnectType& type, ConnectConversion how) {
  using Encoding = ConnectType::Encoding;
  switch (type.encoding) {
    case Encoding::kPlain:
      break;
    case Encoding::kTicks:
    case Encoding::kDuration:
      return convert_ticks(value, type);
    case Encoding::kDecimal:
      if (value.kind != JsonTree::Kind::kNumber) {
        return convert_decimal(value, &value, type.scale, how);
      }
      value.kind = JsonTree::Kind::kString;  // decimal.format=NUMERIC
      break;
    case Encoding::kVariableDecimal:
      return convert_variable_decimal(value, how);
    case Encoding::kBase64:
      if (const std::optional<std::string> bytes = connect_bytes(value, how)) {
        return replace_with_json(value, json_bytes(ByteView(*bytes)));
      }
      return connect_misfit(value, "is not Base64");
    case Encoding::kBits:
      return convert_bits(value, type, how);
    case Encoding::kJsonText:
    case Encoding::kExactJsonText:
      return how.embeds_json ? embed_document(value, how.keeps_documents &&
                                                         type.encoding == Encoding::kExactJsonText)
                             : Status();
    case Encoding::kUtcText:
      convert_utc_text(value);
      break;
  }
  return {};
}

// [-]DIGITS[.FRACTION] seconds.
std::optional<WideTicks> nanos_of_seconds(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  text.remove_prefix(is_negative ? 1 : 0);
  const std::size_t point = std::min(text.find('.'), text.size());
  const auto whole = avro::detail::parse_integer(text.substr(0, point));
  const auto fraction = avro::detail::parse_integer(fmt::format("0{}e9", text.substr(point)));
  if (!whole || !fraction) {
    return std::nullopt;
  }
  return ((WideTicks{*whole} * kConnectNanosPerSecond) + *fraction) * (is_negative ? -1 : 1);
}

// [-]HH:MM:SS[.FRACTION]
std::optional<WideTicks> nanos_of_clock(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  text.remove_prefix(is_negative ? 1 : 0);
  WideTicks nanos = 0;
  for (int parts = 0; parts < 3; ++parts) {
    const std::string_view part = parts < 2 ? text.substr(0, text.find(':')) : text;
    const std::optional<WideTicks> number = nanos_of_seconds(part);
    if (!number) {
      return std::nullopt;
    }
    nanos = (nanos * 60) + *number;
    text.remove_prefix(std::min(part.size() + 1, text.size()));
  }
  return is_negative ? -nanos : nanos;
}

// ISO 8601, in which each part has its own sign. A day has 24 hours.
Result<WideTicks> nanos_of_interval(const JsonTree& value) {
  WideTicks nanos = 0;
  bool is_in_time = false;
  for (std::string_view text = std::string_view(value.text).substr(1); !text.empty();) {
    const std::size_t end = std::min(text.find_first_of("YMDTHS"), text.size() - 1);
    const char unit = text[end];
    const std::optional<WideTicks> number = nanos_of_seconds(text.substr(0, end));
    text.remove_prefix(end + 1);
    const std::size_t index = std::string_view("DHMS").find(unit);
    if (unit == 'T' && end == 0) {
      is_in_time = true;
    } else if (number && (unit == 'Y' || (unit == 'M' && !is_in_time))) {
      if (*number != 0) {
        return connect_misfit(
            value, "has months or years, which have no fixed length; declare a std::string");
      }
    } else if (number && index != std::string_view::npos) {
      constexpr int kSeconds[] = {86'400, 3600, 60, 1};
      nanos += *number * kSeconds[index];
    } else {
      return connect_misfit(value, "is not a duration of ISO 8601; declare a std::string");
    }
  }
  return nanos;
}

Status fit_duration(JsonTree& value, const JsonShape& shape) {
  std::optional<WideTicks> nanos;
  if (value.text.starts_with('P')) {
    WEIR_TRY_ASSIGN(nanos, nanos_of_interval(value));
  } else {
    nanos = nanos_of_clock(value.text);
  }
  const WideTicks divisor = WideTicks{shape.tick_numerator} * kConnectNanosPerSecond;
  const WideTicks limit = (WideTicks{1} << 126U) / shape.tick_denominator;
  const bool is_in_range = nanos && *nanos <= limit && *nanos >= -limit;
  const WideTicks scaled = is_in_range ? *nanos * shape.tick_denominator : 0;
  if (!is_in_range || scaled % divisor != 0 || scaled / divisor > INT64_MAX ||
      scaled / divisor < INT64_MIN) {
    return connect_misfit(
        value, "does not fit the member's duration; declare a finer one, or std::string");
  }
  set_scalar(value, JsonTree::Kind::kNumber,
             std::to_string(static_cast<std::int64_t>(scaled / divisor)));
  return {};
}

// A number is in the member's unit. Most mistakes of that unit give a year far out of range.
Status check_time_unit(const JsonTree& value, const JsonShape& shape) {
  const WideTicks ticks = avro::detail::parse_integer(value.text).value_or(0);
  const WideTicks seconds = ticks * shape.tick_numerator / shape.tick_denominator;
  if (seconds < -62'167'219'200 || seconds > 253'402'300'799) {
    return connect_misfit(value,
                          "is outside the years 0 to 9999 in the member's unit; declare the unit "
                          "of the column, or write the events with their schema");
  }
  return {};
}

Status fit_number(JsonTree& value, const JsonShape& shape) {
  if (const std::string_view special = weir::internal::special_number(value.text);
      !special.empty()) {
    value.text = special;
    return shape.kind == JsonShape::Kind::kFloat
               ? Status()
               : connect_misfit(value, "is not an integer; declare a double or a std::string");
  }
  const Result<JsonTree> number = JsonTree::parse(value.text);
  if (!number.ok() || number->kind != JsonTree::Kind::kNumber) {
    return connect_misfit(value,
                          "is not a number; declare another type or, for a decimal in JSON without "
                          "a schema, set the connector's decimal.handling.mode to string");
  }
  // A decimal with a zero fraction keeps all its digits in an integer.
  const std::optional<std::int64_t> whole = avro::detail::parse_integer(number->text);
  set_scalar(value, JsonTree::Kind::kNumber, whole ? std::to_string(*whole) : number->text);
  return {};
}

Status fit_bytes(JsonTree& value, const JsonShape& element, ConnectConversion how) {
  const std::optional<std::string> bytes = connect_bytes(value, how);
  if (!bytes) {
    return connect_misfit(value, "is not binary data");
  }
  set_scalar(value, JsonTree::Kind::kArray, {});
  for (const char byte : *bytes) {
    const int number = static_cast<unsigned char>(byte);
    set_scalar(value.children.emplace_back(), JsonTree::Kind::kNumber,
               std::to_string(element.is_signed && number > 127 ? number - 256 : number));
  }
  return {};
}

// What this leaves unfit, JsonSerde refuses.
Status fit_connect_value(JsonTree& value, const JsonShape& shape, bool has_schema) {
  using Kind = JsonShape::Kind;
  if (shape.kind == Kind::kTime && value.kind == JsonTree::Kind::kNumber) {
    return check_time_unit(value, shape);
  }
  if (shape.kind == Kind::kSequence && value.kind != JsonTree::Kind::kArray &&
      shape.element().kind == Kind::kInteger && shape.element().size == 1) {
    return fit_bytes(value, shape.element(), {.is_avro = has_schema});
  }
  if ((shape.kind == Kind::kInteger || shape.kind == Kind::kFloat) &&
      value.kind == JsonTree::Kind::kString) {
    return shape.tick_denominator != 0 ? fit_duration(value, shape) : fit_number(value, shape);
  }
  return {};
}

// `parent` is the type of the struct, the array or the map that contains the value.
Status convert_connect_child(JsonTree& child, const ConnectType* parent, const JsonShape* shape,
                             ConnectConversion how) {
  if (parent == nullptr) {
    return convert_connect_value(child, nullptr, shape, how);
  }
  // A map whose keys are not strings is an array of pairs.
  if (parent->key != nullptr && child.key.empty() && child.children.size() == 2) {
    WEIR_TRY(convert_connect_value(child.children[0], parent->key, nullptr, how));
    return convert_connect_value(child.children[1], parent->element, shape, how);
  }
  static const ConnectType undeclared;
  const ConnectType* const type =
      parent->element != nullptr ? parent->element : parent->member(child.key);
  return convert_connect_value(child, type != nullptr ? type : &undeclared, shape, how);
}

Status convert_connect_children(JsonTree& value, const ConnectType* type, const JsonShape* shape,
                                ConnectConversion how) {
  const bool is_struct = shape != nullptr && shape->kind == JsonShape::Kind::kObject;
  const JsonShape* const element =
      shape != nullptr && shape->element != nullptr ? &shape->element() : nullptr;
  for (JsonTree& child : value.children) {
    const JsonShape* const target = is_struct ? shape_of_member(*shape, child.key) : element;
    if (is_struct && target == nullptr) {
      continue;
    }
    if (Status status = convert_connect_child(child, type, target, how); !status.ok()) {
      return child.key.empty() ? status : std::move(status).error().with_context(child.key);
    }
  }
  return {};
}

}  // namespace

const JsonShape* shape_of_member(const JsonShape& shape, std::string_view name) {
  const auto found = std::ranges::find(shape.members, name, &weir::internal::JsonMember::name);
  return found == shape.members.end() ? nullptr : &found->shape();
}

Status convert_connect_value(JsonTree& value, const ConnectType* type, const JsonShape* shape,
                             ConnectConversion how) {
  if (value.kind == JsonTree::Kind::kNull) {
    return {};
  }
  while (shape != nullptr && shape->kind == JsonShape::Kind::kOptional) {
    shape = &shape->element();
  }
  if (type != nullptr && type->encoding == ConnectType::Encoding::kBits && shape != nullptr &&
      shape->kind != JsonShape::Kind::kString) {
    return shape->kind == JsonShape::Kind::kSequence
               ? fit_bytes(value, shape->element(), how)
               : connect_misfit(value,
                                "is a bit string; declare a std::string or a vector of bytes");
  }
  if (type != nullptr) {
    const bool wants_text = shape != nullptr && shape->kind == JsonShape::Kind::kString;
    WEIR_TRY(decode_connect_value(
        value, *type, {how.is_avro, how.embeds_json && !wants_text, how.keeps_documents}));
  } else if (looks_like_variable_decimal(value) &&
             (shape == nullptr || shape->kind != JsonShape::Kind::kObject)) {
    WEIR_TRY(convert_variable_decimal(value, how));
  }
  if (shape != nullptr) {
    WEIR_TRY(fit_connect_value(value, *shape, type != nullptr));
  }
  return convert_connect_children(value, type, shape, how);
}

bool is_unavailable_value(const JsonTree& column) {
  constexpr std::string_view kPlaceholder = "__debezium_unavailable_value";
  // The placeholder in Base64, in hexadecimal and as a UUID; then the points that stand for a
  // geometry and a geography, in Base64 and in hexadecimal.
  constexpr std::string_view kForms[] = {kPlaceholder,
                                         "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==",
                                         "5f5f646562657a69756d5f756e617661696c61626c655f76616c7565",
                                         "b68a35a7-17ad-35b3-af2a-ae46edb4545a",
                                         "AQEAACDmEAAAAAAA/IPXl8EAAAD8g9eXwQ==",
                                         "AQEAACDmEAAADCHn/f9/ZkAYQs77/39WQA==",
                                         "0101000020e6100000000000fc83d797c1000000fc83d797c1",
                                         "0101000020e61000000c21e7fdff7f66401842cefbff7f5640"};
  // An array of numbers has an element for each byte. An hstore is a string of JSON.
  const auto is_byte = [](const JsonTree& element, char byte) {
    return avro::detail::parse_integer(element.text) == byte;
  };
  return std::ranges::find(kForms, column.text) != std::end(kForms) ||
         (column.text.starts_with("{\"") && column.text.substr(2).starts_with(kPlaceholder)) ||
         std::ranges::equal(column.children, kPlaceholder, is_byte) ||
         std::ranges::any_of(column.children, is_unavailable_value);
}

}  // namespace weir::state
