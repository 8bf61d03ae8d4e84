#include "apps/weir/json_input.h"

#include "apps/lib/input/iso_time.h"
#include "apps/lib/input/json/json_splitter.h"
#include "apps/lib/input/json_lines.h"
#include "apps/lib/input/text/escape.h"
#include "apps/weir/serde_text.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>

namespace weir::cli {
namespace {

using InputJson = nlohmann::ordered_json;

// Removes the next number of valid JSON from `rest`, with all that precedes it.
std::string_view take_json_number(std::string_view& rest) {
  std::size_t at = 0;
  for (bool is_quoted = false; is_quoted || (rest[at] != '-' && (rest[at] < '0' || rest[at] > '9'));
       ++at) {
    is_quoted = is_quoted != (rest[at] == '"');
    at += rest[at] == '\\' ? 1U : 0U;
  }
  const std::string_view number = rest.substr(at, exporting::json_number_size(rest.substr(at)));
  rest.remove_prefix(at + number.size());
  return number;
}

// As dump(), for the result of parse_json_line().
std::string exact_json(const InputJson& json) {
  if (json.is_binary()) {
    return {json.get_binary().begin(), json.get_binary().end()};
  }
  if (!json.is_structured()) {
    return json.dump();
  }
  std::string text = json.is_object() ? "{" : "[";
  for (const auto& item : json.items()) {
    text += text.size() > 1 ? "," : "";
    if (json.is_object()) {
      text.append(InputJson(item.key()).dump()).append(":");
    }
    text += exact_json(item.value());
  }
  return text + (json.is_object() ? '}' : ']');
}

// A number that is no 64-bit integer becomes a binary value with its text, which keeps its digits.
Result<InputJson> parse_json_line(std::string_view line) {
  constexpr int kDepthMax = 100;  // serializing a value recurses
  bool too_deep = false;
  std::string_view unread = line;
  InputJson json = InputJson::parse(
      line,
      [&](int depth, InputJson::parse_event_t event, InputJson& parsed) {
        too_deep = too_deep || depth > kDepthMax;
        if (!too_deep && event == InputJson::parse_event_t::value && parsed.is_number()) {
          const std::string_view number = take_json_number(unread);
          if (parsed.is_number_float()) {
            parsed = InputJson::binary(std::vector<std::uint8_t>(number.begin(), number.end()));
          }
        }
        return !too_deep;
      },
      false);
  if (too_deep) {
    return Error(Errc::kInvalidRecord,
                 "it is nested more than 100 levels deep; pass the value as a string");
  }
  if (json.is_array()) {
    return Error(Errc::kInvalidRecord, kJsonArrayAdvice);
  }
  if (json.contains("payload") && json.contains("value")) {
    return Error(Errc::kInvalidRecord, "it has both value and payload; remove one");
  }
  if (!json.contains("value") && !json.contains("payload")) {
    return Error(Errc::kInvalidRecord, R"(expected a JSON object such as {"key":"k","value":"v"}; )"
                                       "to store lines as they are, omit --input-format");
  }
  return json;
}

Result<std::optional<std::string>> field_bytes(const InputJson& field) {
  if (field.is_null()) {
    return std::optional<std::string>();
  }
  if (field.is_object() && field.size() == 1 && field.contains("hex") && field["hex"].is_string()) {
    const Result<std::string> bytes = value_bytes("hex", field["hex"].get<std::string>());
    if (!bytes.ok()) {
      return Error(Errc::kInvalidRecord, "hex must contain pairs of hexadecimal digits");
    }
    return std::optional(*bytes);
  }
  return std::optional(field.is_string() ? field.get<std::string>() : exact_json(field));
}

Error invalid_headers() {
  return {
      Errc::kInvalidRecord,
      R"(headers must be an object, or a list of [name, value] pairs, of {"key":...,"value":...} )"
      "objects, or of alternating names and values"};
}

Status add_json_header(const InputJson& name, const InputJson& value, Headers& headers) {
  WEIR_TRY_ASSIGN(const auto name_bytes, field_bytes(name));
  WEIR_TRY_ASSIGN(const auto value_bytes, field_bytes(value));
  if (!name_bytes) {
    return invalid_headers();
  }
  headers.add(*name_bytes, value_bytes ? NullableBytes(*value_bytes) : NullableBytes());
  return {};
}

Status add_header_entry(const InputJson& entry, Headers& headers) {
  if (entry.is_array() && entry.size() == 2) {
    return add_json_header(entry[0], entry[1], headers);
  }
  const char* const name = entry.contains("name") ? "name" : "key";
  if (entry.size() == 2 && entry.contains(name) && entry.contains("value")) {
    return add_json_header(entry[name], entry["value"], headers);
  }
  return invalid_headers();
}

Status add_json_headers(const InputJson& field, Headers& headers) {
  if (field.is_array() && !field.empty() && field.size() % 2 == 0 && field[0].is_string()) {
    for (std::size_t i = 0; i < field.size(); i += 2) {  // as kcat prints them
      WEIR_TRY(add_json_header(field[i], field[i + 1], headers));
    }
    return {};
  }
  for (const auto& header : field.items()) {
    WEIR_TRY(field.is_object() ? add_json_header(InputJson(header.key()), header.value(), headers)
                               : add_header_entry(header.value(), headers));
  }
  return {};
}

Result<Timestamp> field_timestamp(const InputJson& field) {
  if (field.is_null() || exact_json(field) == "-1") {
    return kNoTimestamp;
  }
  const Result<Timestamp> time =
      parse_time(field.is_string() ? field.get<std::string>() : exact_json(field));
  if (!time.ok()) {
    return Error(Errc::kInvalidRecord, "timestamp: " + time.error().message());
  }
  return *time;
}

Status read_json_field(const std::string& name, const InputJson& field, JsonInputRecord& record) {
  constexpr auto kIgnored =
      std::to_array<std::string_view>({"topic", "offset", "decodedKey", "decodedValue", "tstype",
                                       "broker", "key_schema_id", "value_schema_id"});
  if (name == "key") {
    WEIR_TRY_ASSIGN(record.key, field_bytes(field));
  } else if (name == "value" || name == "payload") {
    WEIR_TRY_ASSIGN(record.value, field_bytes(field));
  } else if (name == "timestamp" || name == "ts") {
    WEIR_TRY_ASSIGN(record.timestamp, field_timestamp(field));
  } else if (name == "partition") {
    if (field.is_number_unsigned() && field.get<std::uint64_t>() <= INT32_MAX) {
      record.partition = PartitionId(field.get<std::int32_t>());
    }
  } else if (name == "headers") {
    WEIR_TRY(add_json_headers(field, record.headers));
  } else if (std::ranges::find(kIgnored, name) == kIgnored.end()) {
    return Error(Errc::kInvalidRecord,
                 fmt::format("unknown field '{}'; use key, value, headers, timestamp and partition",
                             escaped(name)));
  }
  return {};
}

std::optional<std::string> first_field_json(const InputJson& line,
                                            std::initializer_list<const char*> names) {
  for (const char* name : names) {
    if (line.contains(name)) {
      return exact_json(line[name]);
    }
  }
  return std::nullopt;
}

}  // namespace

Result<JsonInputRecord> parse_json_record(std::string_view line, JsonFieldForms forms) {
  WEIR_TRY_ASSIGN(const InputJson json, parse_json_line(line));
  JsonInputRecord record;
  for (const auto& field : json.items()) {
    WEIR_TRY(read_json_field(field.key(), field.value(), record));
  }
  if (forms == JsonFieldForms::kBytesAndJson) {
    record.key_json = first_field_json(json, {"decodedKey", "key"});
    record.value_json = first_field_json(json, {"decodedValue", "value", "payload"});
  }
  return record;
}

}  // namespace weir::cli
