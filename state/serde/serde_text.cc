#include "state/serde/json_canonical.h"
#include "state/serde/json_parser.h"
#include "state/serde/protobuf_text.h"

#include <weir/runtime/internal/text.h>
#include <weir/runtime/json_text.h>
#include <weir/state/aggregate_serde.h>
#include <weir/state/decimal.h>
#include <weir/state/internal/type_layout.h>
#include <weir/state/json_document.h>
#include <weir/state/serde_text.h>
#include <weir/state/stored_schemas.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <ctime>
#include <optional>
#include <vector>

namespace weir::state {
namespace {

using weir::internal::MemberReader;
using Decoded = std::optional<std::string>;  // nullopt: the bytes do not match the type

// Neither function uses Serde<T>, which a program may have specialised.
template <class T>
Decoded format_number(ByteView bytes) {
  MemberReader in{bytes};
  T value{};
  return weir::internal::read_member(in, value) && in.rest.empty()
             ? Decoded(fmt::format("{}", value))
             : std::nullopt;
}

template <class T>
Decoded encode_integer(std::string_view text) {
  const std::optional<T> value = weir::internal::parse_integer<T>(text);
  if (!value) {
    return std::nullopt;
  }
  std::string bytes;
  weir::internal::write_member(*value, bytes);
  return bytes;
}

Decoded encode_bool(std::string_view text) {
  if (text != "true" && text != "false") {
    return std::nullopt;
  }
  return std::string(1, text == "true" ? '\1' : '\0');
}

// Hex takes precedence if it has the type's full width, as in version 0.1.
template <class T>
Decoded encode_float(std::string_view text) {
  Decoded hex = weir::internal::parse_hex(text);
  T value{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if ((hex && hex->size() == sizeof(T)) || error != std::errc() ||
      end != text.data() + text.size()) {
    return hex;
  }
  std::string bytes;
  weir::internal::write_member(value, bytes);
  return bytes;
}

struct NumberType {
  std::string_view name;
  std::size_t size;
  Decoded (*format)(ByteView);
  Decoded (*encode)(std::string_view);
};

template <class T>
constexpr NumberType number_type(Decoded (*encode)(std::string_view) = encode_integer<T>) {
  return {weir::internal::number_name<T>(), sizeof(T), format_number<T>, encode};
}

constexpr NumberType kNumberTypes[] = {number_type<std::int8_t>(),
                                       number_type<std::int16_t>(),
                                       number_type<std::int32_t>(),
                                       number_type<std::int64_t>(),
                                       number_type<std::uint8_t>(),
                                       number_type<std::uint16_t>(),
                                       number_type<std::uint32_t>(),
                                       number_type<std::uint64_t>(),
                                       number_type<bool>(encode_bool),
                                       number_type<float>(encode_float<float>),
                                       number_type<double>(encode_float<double>)};

const NumberType* find_number_type(std::string_view name) {
  const auto* found = std::ranges::find(kNumberTypes, name, &NumberType::name);
  return found == std::end(kNumberTypes) ? nullptr : found;
}

// The tick count if the time has no calendar form.
Decoded format_time_point(const TypeLayout& type, ByteView bytes) {
  constexpr std::int64_t kNanosPerSecond = 1'000'000'000;
  const std::int64_t num =
      weir::internal::parse_integer<std::int64_t>(type.arguments[0].name).value_or(0);
  const std::int64_t den =
      weir::internal::parse_integer<std::int64_t>(type.arguments[1].name).value_or(0);
  std::int64_t scaled = 0;
  if (bytes.size() != sizeof(scaled) || den <= 0 || kNanosPerSecond % den != 0 ||
      __builtin_mul_overflow(load_be<std::int64_t>(bytes.data()), num, &scaled)) {
    return format_number<std::int64_t>(bytes);
  }
  const std::time_t seconds = scaled / den - (scaled % den < 0 ? 1 : 0);
  std::tm time{};
  if (gmtime_r(&seconds, &time) == nullptr) {
    return format_number<std::int64_t>(bytes);
  }
  std::string text = fmt::format("{:04}", std::int64_t{time.tm_year} + 1900);
  for (const auto& [mark, field] : {std::pair('-', time.tm_mon + 1),
                                    {'-', time.tm_mday},
                                    {'T', time.tm_hour},
                                    {':', time.tm_min},
                                    {':', time.tm_sec}}) {
    text += {mark, static_cast<char>('0' + (field / 10)), static_cast<char>('0' + (field % 10))};
  }
  if (scaled % den != 0) {
    text += fmt::format(".{:09}", (scaled % den + den) % den * (kNanosPerSecond / den));
    text.erase(text.find_last_not_of('0') + 1);
  }
  text += 'Z';
  return text;
}

// Nullopt for other types.
std::optional<int> decimal_scale(const TypeLayout& type) {
  const int scale = type.is("decimal", 1)
                        ? weir::internal::parse_integer<int>(type.arguments[0].name).value_or(-1)
                        : -1;
  return scale >= 0 && scale <= weir::internal::kDecimalScaleMax ? std::optional(scale)
                                                                 : std::nullopt;
}

bool has_exact_fraction(const TypeLayout& type) {
  return decimal_scale(type) || type.is("epoch", 2) ||
         std::ranges::any_of(type.arguments, has_exact_fraction);
}

// A parsed document holds a fraction as a double, which would change the digits of an exact one.
Decoded format_json(const TypeLayout& type, ByteView bytes) {
  if (has_exact_fraction(type) && weir::internal::JsonParser().parse(bytes)) {
    std::string compact(bytes.size() + simdjson::SIMDJSON_PADDING, '\0');
    if (std::size_t size = 0;
        simdjson::minify(bytes.data(), bytes.size(), compact.data(), size) == simdjson::SUCCESS) {
      compact.resize(size);
      return compact;
    }
  }
  const Result<nlohmann::json> document = weir::internal::parse_json_document(bytes);
  return document.ok() ? Decoded(document->dump()) : std::nullopt;
}

// The text of a type without parts. A custom serde's bytes are shown if they are printable.
Decoded format_scalar(const TypeLayout& type, ByteView bytes) {
  if (const NumberType* number = find_number_type(type.name)) {
    return number->format(bytes);
  }
  if (type.is("timestamp", 2)) {
    return format_time_point(type, bytes);
  }
  if (const std::optional<int> scale = decimal_scale(type);
      scale && bytes.size() == sizeof(std::int64_t)) {
    return weir::internal::decimal_text(load_be<std::int64_t>(bytes.data()), *scale);
  }
  const auto is_control = [](unsigned char byte) { return byte < 0x20 || byte == 0x7f; };
  const bool is_text = type.name == "string" || (type.name == "custom" && is_utf8(bytes) &&
                                                 std::ranges::none_of(bytes, is_control));
  return is_text ? Decoded(bytes) : std::nullopt;
}

// Null for other types, and in a program without Avro.
const weir::internal::AvroFormat* avro_format(const TypeLayout& type) {
  return type.name == "avro" ? weir::internal::StoredSchemas::instance().avro() : nullptr;
}

std::atomic<MessagePrinter> g_message_printer{nullptr};

Decoded format_known_message(const TypeLayout& type, ByteView bytes) {
  const MessagePrinter print = type.is("protobuf", 1) ? g_message_printer.load() : nullptr;
  return print != nullptr ? print(type.arguments[0].name, bytes) : std::nullopt;
}

std::string render_json(const TypeLayout& type, ByteView bytes);

// The callers of value_json() split a windowed key themselves, unless it is part of another value.
std::string render_element(const TypeLayout& type, ByteView bytes) {
  const bool is_session = type.is("session_windowed", 1);
  const auto parts = is_session || type.is("windowed", 1)
                         ? WindowedLayout{{}, is_session}.split(bytes)
                         : std::nullopt;
  if (!parts.has_value()) {
    return render_json(type, bytes);
  }
  return fmt::format("[{},{}{}]", render_element(type.arguments[0], parts->key), parts->start,
                     parts->end.has_value() ? fmt::format(",{}", *parts->end) : "");
}
Decoded render_member(const TypeLayout& type, MemberReader& in);

// The members of a struct, or the elements of a list.
Decoded render_members(const TypeLayout& type, std::size_t count, MemberReader& in) {
  if (type.arguments.empty()) {
    return std::nullopt;
  }
  std::vector<std::string> members;
  for (std::size_t i = 0; i < count; ++i) {
    Decoded member = render_member(type.arguments[i % type.arguments.size()], in);
    if (!member) {
      return std::nullopt;
    }
    members.push_back(*std::move(member));
  }
  return fmt::format("[{}]", fmt::join(members, ","));
}

Decoded render_member(const TypeLayout& type, MemberReader& in) {
  if (type.name == "struct") {
    return render_members(type, type.arguments.size(), in);
  }
  if (std::size_t count = 0; type.name == "list") {
    return in.length(count) ? render_members(type, count, in) : std::nullopt;
  }
  if (bool is_present = false; type.is("optional", 1)) {
    if (!weir::internal::read_member(in, is_present)) {
      return std::nullopt;
    }
    return is_present ? render_member(type.arguments[0], in) : "null";
  }
  if (const NumberType* number = find_number_type(type.name)) {
    char fixed[sizeof(std::int64_t)];
    return in.fixed(fixed, number->size) ? Decoded(render_json(type, ByteView(fixed, number->size)))
                                         : std::nullopt;
  }
  ByteView bytes;
  if (!in.bytes(bytes)) {
    return std::nullopt;
  }
  return render_element(type.is("serde", 1) ? type.arguments[0] : type, bytes);
}

Decoded render_container(const TypeLayout& type, ByteView bytes) {
  std::vector<std::string> items;
  while (!bytes.empty()) {
    const Result<NullableBytes> element = weir::internal::take_element(bytes);
    if (!element.ok()) {
      return std::nullopt;
    }
    items.push_back(element->is_null()
                        ? "null"
                        : render_element(type.arguments[items.size() % type.arguments.size()],
                                         element->view()));
  }
  if (items.size() % type.arguments.size() != 0) {
    return std::nullopt;
  }
  if (type.name != "map") {
    return fmt::format("[{}]", fmt::join(items, ","));
  }
  std::vector<std::string> entries;
  for (std::size_t i = 0; i < items.size(); i += 2) {
    entries.push_back(fmt::format(
        "{}:{}", items[i].starts_with('"') ? items[i] : json_string(items[i]), items[i + 1]));
  }
  return fmt::format("{{{}}}", fmt::join(entries, ","));
}

// The key of an ordered map, and the place of a field. The field itself is in the row's value.
Decoded render_map_row(const TypeLayout& type, ByteView bytes) {
  const Result<NullableBytes> key = weir::internal::take_element(bytes);
  if (!key.ok()) {
    return std::nullopt;
  }
  return fmt::format(R"([{},"{}"])", render_element(type.arguments[0], key->view_or_empty()),
                     hex_text(bytes));
}

Decoded render_composite(const TypeLayout& type, ByteView bytes) {
  if (type.name == "aggregate" && bytes.starts_with('\1')) {
    MemberReader in{bytes.substr(1)};
    const Decoded members = render_members(type, type.arguments.size(), in);
    return in.rest.empty() ? members : std::nullopt;
  }
  if (type.is("vector", 1) || type.is("set", 1) || type.is("pair", 2) || type.is("map", 2) ||
      (type.name == "tuple" && !type.arguments.empty())) {
    return render_container(type, bytes);
  }
  if (type.name == "variant" && !bytes.empty() &&
      static_cast<unsigned char>(bytes.front()) < type.arguments.size()) {
    const TypeLayout alternative{"tuple", {type.arguments[static_cast<unsigned char>(bytes[0])]}};
    const Decoded list = render_container(alternative, bytes.substr(1));
    return list && *list != "[]" ? Decoded(list->substr(1, list->size() - 2)) : std::nullopt;
  }
  if (type.is("ranked", 1) && bytes.size() >= sizeof(std::int64_t)) {
    return fmt::format("[{},{}]", load_be<std::int64_t>(bytes.data()),
                       render_json(type.arguments[0], bytes.substr(sizeof(std::int64_t))));
  }
  if (type.is("ordered", 2)) {
    return render_map_row(type, bytes);
  }
  if (type.name == "no_key") {
    return "null";
  }
  if (type.name == "protobuf") {
    return protobuf_fields_json(bytes);
  }
  if (type.name == "json") {
    return format_json(type, bytes);
  }
  const auto* avro = avro_format(type);
  return avro != nullptr ? avro->to_json(bytes) : std::nullopt;
}

std::string render_json(const TypeLayout& type, ByteView bytes) {
  if (const Decoded text = format_scalar(type, bytes)) {
    const bool is_literal = (find_number_type(type.name) != nullptr || decimal_scale(type)) &&
                            !text->ends_with("inf") && !text->ends_with("nan");
    return is_literal ? *text : json_bytes(ByteView(*text));
  }
  if (Decoded message = format_known_message(type, bytes)) {
    return *std::move(message);
  }
  const Decoded json = render_composite(type, bytes);
  if (json && type.name == "protobuf") {  // keeps the key that version 0.2 printed
    return fmt::format(R"({{"hex":"{}","decoded":{}}})", hex_text(bytes), *json);
  }
  return json ? *json : fmt::format(R"({{"hex":"{}"}})", hex_text(bytes));
}

// The rows of a result have the same few layouts. The result is valid until the next call.
const TypeLayout& parsed_layout(std::string_view layout) {
  struct Parsed {
    std::string text;
    TypeLayout type;  // borrows from the text
  };
  thread_local std::array<Parsed, 4> recent;
  thread_local std::size_t misses = 0;
  if (const auto* const found = std::ranges::find(recent, layout, &Parsed::text);
      found != recent.end()) {
    return found->type;
  }
  Parsed& oldest = recent.at(misses++ % recent.size());
  oldest = {std::string(layout), {}};
  layout = oldest.text;
  oldest.type = take_layout(layout);
  return oldest.type;
}

}  // namespace

std::string value_json(std::string_view layout, ByteView bytes) {
  if (layout == "string") {
    return json_bytes(bytes);
  }
  const bool is_json = layout == "json" || layout.starts_with("json<");
  return is_json && weir::internal::is_canonical_json(bytes)
             ? std::string(bytes)
             : render_json(parsed_layout(layout), bytes);
}

void set_message_printer(MessagePrinter print) {
  g_message_printer = print;
}

std::string key_excerpt(std::string_view layout, NullableBytes key) {
  constexpr std::size_t kBytesMax = 200;
  if (key.size() > kBytesMax) {
    return json_bytes(key.view().substr(0, kBytesMax)) + "...";
  }
  return layout.empty() || key.is_null() ? json_bytes(key) : value_json(layout, key.view());
}

std::string value_text(std::string_view layout, ByteView bytes) {
  const TypeLayout& type = parsed_layout(layout);
  const auto* avro = avro_format(type);
  Decoded text = avro != nullptr ? avro->to_text(bytes) : format_scalar(type, bytes);
  if (!text) {
    text = render_composite(type, bytes);
  }
  return text ? *std::move(text) : hex_text(bytes);
}

Result<std::string> value_bytes(std::string_view layout, std::string_view text) {
  const TypeLayout type = take_layout(layout);
  if (const auto* avro = avro_format(type); avro != nullptr && type.arguments.size() == 2) {
    return avro->from_text(type.arguments[1].name, text);
  }
  const std::string_view name = type.name;
  if (name == "string") {
    return std::string(text);
  }
  if (const std::optional<int> scale = decimal_scale(type)) {
    WEIR_TRY_ASSIGN(const std::int64_t unscaled, weir::internal::unscaled_decimal(text, *scale));
    std::string bytes;
    weir::internal::write_member(unscaled, bytes);
    return bytes;
  }
  const NumberType* number = find_number_type(name == "timestamp" ? "long" : name);
  const auto encode = number != nullptr ? number->encode : weir::internal::parse_hex;
  if (Decoded bytes = encode(text)) {
    return *std::move(bytes);
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("'{}' is not a valid key of type {}{}", text, name,
                           encode == weir::internal::parse_hex ? " (give it in hex)" : ""));
}

}  // namespace weir::state
