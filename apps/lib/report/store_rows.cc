#include "apps/lib/report/store_rows.h"

#include "apps/lib/report/json_values.h"

#include <weir/runtime/json_text.h>
#include <weir/state/serde_text.h>

namespace weir::report {
namespace {

constexpr std::size_t kRowTextBytesMax = 16U << 10U;
constexpr int kRowNestingMax = 200;  // printing recurses

Json with_hex(ByteView bytes, const std::string& decoded) {
  return {{"hex", hex_text(bytes)}, {"decoded", raw_json(decoded)}};
}

// Structs and custom serdes keep the "hex" key that version 0.1 printed for them.
Json stored_field_json(std::string_view layout, ByteView bytes) {
  const std::string json = state::value_json(layout, bytes);
  const bool adds_hex =
      (layout.starts_with("aggregate<") || layout.starts_with("custom<")) && !json.starts_with('{');
  return adds_hex ? with_hex(bytes, json) : raw_json(json);
}

Json stored_value_json(ByteView bytes, const RowTypes& types) {
  return types.decoded_value ? with_hex(bytes, *types.decoded_value)
                             : stored_field_json(types.value_layout, bytes);
}

std::string page_field_text(const Json& field, bool& is_truncated) {
  std::string text;
  if (field.is_string()) {
    text = field.get<std::string>();
  } else if (field.is_object() && field.size() == 1 && field.contains("hex") &&
             field.at("hex").is_string()) {
    text = "0x" + field.at("hex").get<std::string>();
  } else {
    text = json_text(field);
  }
  if (text.size() > kRowTextBytesMax) {
    std::size_t end = kRowTextBytesMax;
    while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80U) {
      --end;  // inside a character
    }
    text.resize(end);
    is_truncated = true;
  }
  return text;
}

Json page_row_json(const Json& row) {
  bool is_truncated = false;
  Json json = Json::object();
  json["key"] = page_field_text(row.at("key"), is_truncated);
  json["value"] = page_field_text(row.at("value"), is_truncated);
  json["truncated"] = is_truncated;
  for (const char* const key : {"timestamp", "start", "end"}) {
    const bool has_time = row.contains(key) && row.at(key).is_number_integer();
    json[key] = has_time ? wide(row.at(key).get<std::int64_t>()) : Json();
  }
  return json;
}

// A discarded value if the text is malformed or nested too deeply.
Json parse_store_page(const std::string& text) {
  bool is_too_deep = false;
  Json page = Json::parse(
      text,
      [&](int depth, Json::parse_event_t /*event*/, Json& /*parsed*/) {
        is_too_deep = is_too_deep || depth > kRowNestingMax;
        return !is_too_deep;
      },
      false);
  return is_too_deep ? Json(Json::value_t::discarded) : page;
}

Error malformed_store_page() {
  return {Errc::kCorrupt, "the instance's answer is not a page of a store (another version?)"};
}

}  // namespace

Json store_row_json(const StoreReader::Row& row, const RowTypes& types) {
  return {{"key", stored_field_json(types.key_layout, row.key)},
          {"value", stored_value_json(row.value, types)},
          {"timestamp", wide(row.timestamp)}};
}

Json store_row_json(const StoreReader::TimedRow& row, const RowTypes& types) {
  return {{"key", stored_field_json(types.key_layout, row.key)},
          {"start", wide(row.start)},
          {"end", wide(row.end)},
          {"value", stored_value_json(row.value, types)},
          {"timestamp", wide(row.timestamp)}};
}

Status store_page_status(const HttpAnswer& page) {
  if (page.status == 200) {
    return {};
  }
  const Json body = parse_store_page(page.body);
  if (!body.is_object() || !body.contains("error") || !body.at("error").is_string()) {
    return malformed_store_page();
  }
  const std::string message = body.at("error").get<std::string>();
  switch (page.status) {
    case 404:
      return {};
    case 400:
      return Error(Errc::kInvalidArgument, message);
    case 421:
      return Error(Errc::kFenced, message);
    case 503:
      return Error(Errc::kUnavailable, message);
    default:
      return Error(Errc::kIo, message);
  }
}

Result<Json> store_page_json(const HttpAnswer& page, const std::string& next_parameter) {
  Json json = {{"rows", Json::array()}, {"next", nullptr}};
  if (page.status == 404) {
    return json;
  }
  try {
    const Json body = parse_store_page(page.body);
    if (!body.contains("rows")) {  // the row of one key
      json["rows"].push_back(page_row_json(body));
      return json;
    }
    json["rows"] = array_of(body.at("rows"), page_row_json);
    if (const Json& next = body.at("next"); !next.is_null()) {
      const bool is_text = next.is_string();  // otherwise a string key that is not UTF-8
      json["next"][is_text ? next_parameter : next_parameter + "Hex"] =
          (is_text ? next : next.at("hex")).get<std::string>();
    }
  } catch (const Json::exception&) {
    return malformed_store_page();
  }
  return json;
}

}  // namespace weir::report
