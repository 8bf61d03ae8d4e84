#include "apps/lib/report/json.h"

#include <weir/runtime/json_text.h>

#include <nlohmann/json.hpp>

#include <vector>

namespace weir::report {
namespace {

// JSON text has no binary values, so their subtypes are free to mark text that is printed as it is.
constexpr std::uint8_t kWideSubtype = 1;
constexpr std::uint8_t kRawSubtype = 2;

Json marked_text(const std::string& text, std::uint8_t subtype) {
  return Json::binary(std::vector<std::uint8_t>(text.begin(), text.end()), subtype);
}

// dump() knows no subtypes, and escapes some control characters differently from released output.
void append_json(std::string& text, const Json& value, WideIntegers integers) {
  const char* separator = "";
  if (value.is_object()) {
    text += '{';
    for (const auto& [key, member] : value.get_ref<const Json::object_t&>()) {
      text.append(separator).append(json_string(key)).append(":");
      append_json(text, member, integers);
      separator = ",";
    }
    text += '}';
  } else if (value.is_array()) {
    text += '[';
    for (const Json& item : value.get_ref<const Json::array_t&>()) {
      text += separator;
      append_json(text, item, integers);
      separator = ",";
    }
    text += ']';
  } else if (value.is_string()) {
    text += json_string(value.get_ref<const std::string&>());
  } else if (value.is_binary()) {
    const Json::binary_t& bytes = value.get_binary();
    const bool is_quoted = bytes.subtype() == kWideSubtype && integers == WideIntegers::kStrings;
    const char* const quote = is_quoted ? "\"" : "";
    text.append(quote).append(bytes.begin(), bytes.end()).append(quote);
  } else {
    text += value.dump();
  }
}

}  // namespace

Json wide(std::int64_t value) {
  return marked_text(std::to_string(value), kWideSubtype);
}
Json wide(std::uint64_t value) {
  return marked_text(std::to_string(value), kWideSubtype);
}
Json wide(Offset value) {
  return wide(value.value());
}

Json raw_json(const std::string& text) {
  return marked_text(text, kRawSubtype);
}

std::string json_text(const Json& value, WideIntegers integers) {
  std::string text;
  append_json(text, value, integers);
  return text;
}

}  // namespace weir::report
