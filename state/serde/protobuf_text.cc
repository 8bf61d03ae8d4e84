#include "state/serde/protobuf_text.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <climits>
#include <map>
#include <vector>

namespace weir::state {
namespace {

using google::protobuf::UnknownField;
using google::protobuf::UnknownFieldSet;

// Deeper messages are shown in hex.
constexpr int kMessageDepthMax = 16;

std::string field_set_json(const UnknownFieldSet& fields, int depth);

std::optional<std::string> message_json(ByteView bytes, int depth) {
  UnknownFieldSet fields;
  if (depth > kMessageDepthMax || bytes.size() > INT_MAX ||
      !fields.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return std::nullopt;
  }
  return field_set_json(fields, depth);
}

// The wire format does not tell strings, messages, bytes and packed numbers apart.
std::string delimited_json(ByteView bytes, int depth) {
  const auto is_control = [](unsigned char byte) { return byte < 0x20 || byte == 0x7f; };
  if (is_utf8(bytes) && std::ranges::none_of(bytes, is_control)) {
    return json_string(bytes);
  }
  return message_json(bytes, depth + 1).value_or(fmt::format(R"({{"hex":"{}"}})", hex_text(bytes)));
}

std::string wire_value_json(const UnknownField& field, int depth) {
  switch (field.type()) {
    case UnknownField::TYPE_VARINT:
      return std::to_string(static_cast<std::int64_t>(field.varint()));
    case UnknownField::TYPE_FIXED32:
      return fmt::format(R"("0x{:08x}")", field.fixed32());
    case UnknownField::TYPE_FIXED64:
      return fmt::format(R"("0x{:016x}")", field.fixed64());
    case UnknownField::TYPE_LENGTH_DELIMITED:
      return delimited_json(field.length_delimited(), depth);
    case UnknownField::TYPE_GROUP:
      break;
  }
  return field_set_json(field.group(), depth + 1);
}

std::string field_set_json(const UnknownFieldSet& fields, int depth) {
  std::map<int, std::vector<std::string>> by_number;
  for (int i = 0; i < fields.field_count(); ++i) {
    by_number[fields.field(i).number()].push_back(wire_value_json(fields.field(i), depth));
  }
  std::vector<std::string> members;
  members.reserve(by_number.size());
  for (const auto& [number, values] : by_number) {
    members.push_back(values.size() == 1
                          ? fmt::format(R"("{}":{})", number, values.front())
                          : fmt::format(R"("{}":[{}])", number, fmt::join(values, ",")));
  }
  return fmt::format("{{{}}}", fmt::join(members, ","));
}

}  // namespace

std::optional<std::string> protobuf_fields_json(ByteView bytes) {
  return message_json(bytes, 0);
}

}  // namespace weir::state
