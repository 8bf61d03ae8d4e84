#include "apps/lib/report/field_decoder.h"

#include "apps/lib/report/json_values.h"

#include <weir/runtime/endian.h>
#include <weir/runtime/json_text.h>
#include <weir/state/internal/type_layout.h>
#include <weir/state/schemas/topic_aware_registry.h>
#include <weir/state/serde_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::report {
namespace {

constexpr std::size_t kUnregisteredIdsMax = 100;

bool is_binary_field(ByteView bytes) {
  return bytes.find('\0') != ByteView::npos || !is_utf8(bytes);
}

bool is_json_field(ByteView bytes) {
  return !is_binary_field(bytes) && Json::accept(bytes);
}

Field hex_field(ByteView bytes) {
  return {.format = "hex", .text = hex_text(bytes)};
}

Field guessed_field(ByteView bytes) {
  if (is_binary_field(bytes)) {
    return hex_field(bytes);
  }
  const std::size_t first = bytes.find_first_not_of(" \t\r\n");
  const bool is_document = first != ByteView::npos &&
                           (bytes[first] == '{' || bytes[first] == '[') && Json::accept(bytes);
  return {.format = is_document ? "json" : "text", .text = std::string(bytes)};
}

Field fallback_field(ByteView bytes, std::string error) {
  Field field = guessed_field(bytes);
  field.error = std::move(error);
  return field;
}

template <class Decode>
Field windowed_field(const internal::OutputKeys& keys, ByteView bytes, const Decode& decode_key) {
  const std::optional<internal::OutputKeys::Window> window = keys.split(bytes);
  if (!window) {
    return fallback_field(bytes, "the bytes are too short for a windowed key");
  }
  Field field = decode_key(window->key);
  if (!field.error.empty()) {
    return fallback_field(bytes, "the key of the window: " + field.error);
  }
  const auto times =
      state::WindowedLayout{keys.layout(), keys.has_sessions()}.split(bytes).value_or(
          state::WindowedLayout::Parts());
  field.window = {(field.format == "hex" ? "0x" : "") + field.text, window->start, window->end,
                  times.start, times.end.value_or(0)};
  field.format = keys.has_sessions() ? "session_windowed" : "windowed";
  field.text += "@" + window->start + (window->end.empty() ? "" : "/" + window->end);
  return field;
}

Field field_by_layout(std::string_view layout, ByteView bytes) {
  const std::string name(layout.substr(0, layout.find_first_of("<@")));
  if (name == "hex") {
    return hex_field(bytes);
  }
  if (name == "text" || name == "string") {
    return is_utf8(bytes) ? Field{.format = "text", .text = std::string(bytes)}
                          : fallback_field(bytes, "the bytes are not UTF-8");
  }
  if (name == "json") {  // as stored, because parsing would round numbers
    return is_json_field(bytes) ? Field{.format = name, .text = std::string(bytes)}
                                : fallback_field(bytes, "the bytes are not JSON");
  }
  if (state::WindowedLayout::of(layout)) {
    const internal::OutputKeys keys(internal::OutputType{std::string(layout)});
    return windowed_field(keys, bytes,
                          [&](ByteView key) { return field_by_layout(keys.layout(), key); });
  }
  std::string text = state::value_text(layout, bytes);
  // value_text() answers in hex for bytes that it cannot decode, which can look like a number.
  if (text.size() == 2 * bytes.size() &&
      state::value_json(layout, bytes) == fmt::format(R"({{"hex":"{}"}})", text)) {
    const bool is_opaque = name == "custom" || name == "bytes";
    return fallback_field(bytes, is_opaque ? "" : "the bytes are not of type " + name);
  }
  return is_utf8(text) ? Field{.format = name, .text = std::move(text)} : hex_field(bytes);
}

// JSON has several spellings of a character, such as \u00e9 for a letter with an accent.
bool escaped_json_contains(const Field& field, std::string_view text) {
  if (field.format == "text" || field.text.find('\\') == std::string::npos) {
    return false;
  }
  const std::string quoted = json_string(text);
  const std::string_view escaped = std::string_view(quoted).substr(1, quoted.size() - 2);
  const std::string normalized = state::value_text("json", field.text);
  const bool is_parsed = normalized.find('"') != std::string::npos;
  return is_parsed && (normalized.find(text) != std::string::npos ||
                       normalized.find(escaped) != std::string::npos);
}

}  // namespace

bool is_number_format(std::string_view format) {
  return std::ranges::find(kNumberFormats, format, &NumberFormat::name) != std::end(kNumberFormats);
}

Status check_field_format(std::string_view format) {
  const auto windowed = state::WindowedLayout::of(format);
  const std::string_view name = windowed ? windowed->key : format;
  const bool is_simple = name == "text" || name == "string" || name == "json" || name == "hex" ||
                         is_number_format(name);
  if (is_simple || format == "auto" || format == "schema" || format == "avro" ||
      format == "protobuf") {
    return {};
  }
  std::string numbers;
  for (const NumberFormat& number : kNumberFormats) {
    numbers += fmt::format("{}, ", number.name);
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("there is no format {}; choose auto, text, json, hex, schema, avro, "
                           "protobuf, {}windowed<string> or session_windowed<string>",
                           json_string(format.substr(0, 64)), numbers));
}

FieldDecoder::FieldDecoder(std::string format, SchemaRegistry* registry, RecordPart part)
    : format_(std::move(format)), registry_(registry), part_(part) {
  if (registry_ != nullptr) {
    schemas_.emplace(*registry_, part_);
  }
}

void FieldDecoder::use_recorded_type(const internal::OutputType& type) {
  if (format_ != "auto") {
    return;
  }
  std::string layout = type.value_layout;
  if (part_ == RecordPart::kKey) {
    const internal::OutputKeys keys(type);
    layout = keys.layout();
    windowed_keys_ = keys.has_windows() ? std::optional(keys) : std::nullopt;
  }
  format_ = internal::is_binary_layout(layout) ? layout : format_;
}

void FieldDecoder::note_failure(const Error& error) {
  registry_failure_ = error;
  is_registry_down_ = is_retriable(error.code()) || error.code() == Errc::kUnauthorized;
}

// A number can start like a schema id, and asking the registry for each would be slow.
bool FieldDecoder::names_schema(ByteView bytes, HeadersView headers) {
  if (registry_ == nullptr || !has_schema_id(bytes, headers, part_)) {
    return false;
  }
  if (has_schema_id({}, headers, part_)) {
    return true;
  }
  const auto id = load_be<std::int32_t>(bytes.data() + 1);
  if (const auto known = is_registered_.find(id); known != is_registered_.end()) {
    return known->second;
  }
  if (id <= 0 || is_registry_down_) {
    return id > 0;
  }
  if (unregistered_ids_ >= kUnregisteredIdsMax) {
    note_failure(Error(Errc::kNotFound, "too many schema ids are not registered; choose a format"));
    return false;
  }
  const Result<SchemaHandle> schema = registry_->schema_by_id(id);
  if (!schema.ok() && schema.error().code() != Errc::kNotFound) {
    note_failure(schema.error());
  }
  unregistered_ids_ += schema.ok() ? 0U : 1U;
  return is_registered_[id] = schema.ok() || is_registry_down_;
}

Result<Field> FieldDecoder::decode_with_schema(ByteView bytes, HeadersView headers) {
  if (!schemas_) {
    return Error(Errc::kUnauthorized, "schemas cannot be read; this requires Read on _schemas");
  }
  WEIR_TRY(is_registry_down_ ? registry_failure_ : Status());
  Field field;
  const auto schema = schemas_->to_json(bytes, headers, field.text);
  if (!schema.ok()) {
    if (schema.error().code() != Errc::kCorrupt) {
      note_failure(schema.error());
    }
    return schema.error();
  }
  const RegisteredSchema& registered = *(*schema)->registered;
  const SchemaFormat format = registered.definition.format;
  field.format = format == SchemaFormat::kJsonSchema ? "json" : "protobuf";
  field.format = format == SchemaFormat::kAvro ? "avro" : field.format;
  if (registered.id > 0) {
    field.schema_id = registered.id;
    field.error = weir::internal::find_registry_mismatch(*registry_, topic_);
  }
  if (!is_utf8(field.text)) {
    return Error(Errc::kCorrupt, "a string in the record is not UTF-8");
  }
  return field;
}

Field FieldDecoder::decode_whole(ByteView bytes, HeadersView headers) {
  if (!windowed_keys_) {
    return decode_unwindowed(bytes, headers);
  }
  return windowed_field(*windowed_keys_, bytes,
                        [&](ByteView key) { return decode_unwindowed(key, headers); });
}

Field FieldDecoder::decode_unwindowed(ByteView bytes, HeadersView headers) {
  const bool is_auto = format_ == "auto";
  const bool uses_schema = format_ == "schema" || format_ == "avro" ||
                           (format_ == "protobuf" && has_schema_id(bytes, headers, part_)) ||
                           (is_auto && names_schema(bytes, headers));
  if (!uses_schema) {
    return is_auto ? guessed_field(bytes) : field_by_layout(format_, bytes);
  }
  Result<Field> field = decode_with_schema(bytes, headers);
  return field.ok() ? *std::move(field) : fallback_field(bytes, field.error().message());
}

std::optional<Field> FieldDecoder::decode(const NullableBytes& bytes, HeadersView headers,
                                          std::size_t bytes_max) {
  if (bytes.is_null()) {
    return std::nullopt;
  }
  Field field = decode_whole(bytes.view(), headers);
  field.size = bytes.size();
  if (field.text.size() > bytes_max) {
    std::size_t end = field.format == "hex" ? bytes_max - bytes_max % 2 : bytes_max;
    while (end > 0 && (static_cast<unsigned char>(field.text[end]) & 0xC0U) == 0x80U) {
      --end;
    }
    field.text = field.text.substr(0, end);  // also frees the rest
    field.is_truncated = true;
    field.window.reset();
  }
  return field;
}

bool FieldDecoder::is_shown_as_stored(ByteView bytes, HeadersView headers) const {
  return !windowed_keys_ && (format_ == "auto" || format_ == "text" || format_ == "json") &&
         bytes.find('\\') == ByteView::npos && !has_schema_id(bytes, headers, part_) &&
         !is_binary_field(bytes);
}

bool FieldDecoder::contains(const NullableBytes& bytes, HeadersView headers,
                            std::string_view text) {
  if (bytes.is_null() || bytes.view().find(text) != ByteView::npos) {
    return !bytes.is_null();
  }
  if (is_shown_as_stored(bytes.view(), headers)) {
    return false;
  }
  const Field field = decode_whole(bytes.view(), headers);
  return field.text.find(text) != std::string::npos || escaped_json_contains(field, text);
}

bool FieldDecoder::equals(const NullableBytes& bytes, HeadersView headers, std::string_view text) {
  if (bytes.is_null() || bytes.view() == text) {
    return !bytes.is_null();
  }
  if (is_shown_as_stored(bytes.view(), headers)) {
    return false;
  }
  const Field field = decode_whole(bytes.view(), headers);
  const std::string_view shown = field.text;
  return shown == text ||
         (field.format.ends_with("windowed") && shown.substr(0, shown.rfind('@')) == text) ||
         (field.format != "text" && shown.starts_with('"') && shown == json_string(text));
}

Json field_json(const std::optional<Field>& field) {
  if (!field) {
    return {};
  }
  Json json = {{"size", wide(std::uint64_t{field->size})},
               {"format", field->format},
               {"text", field->text},
               {"truncated", field->is_truncated}};
  if (field->schema_id) {
    json["schemaId"] = *field->schema_id;
  }
  if (!field->error.empty()) {
    json["error"] = field->error;
  }
  if (const std::optional<Field::Window>& window = field->window) {
    json["window"] = {
        {"key", window->key}, {"start", window->start}, {"end", null_if_empty(window->end)}};
  }
  return json;
}

}  // namespace weir::report
