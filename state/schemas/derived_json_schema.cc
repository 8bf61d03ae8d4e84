#include "state/schemas/derived_json_schema.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace weir::state {
namespace {

using nlohmann::json;
using weir::internal::JsonShape;

class JsonSchemaDeriver {
 public:
  // `pointer` is where the result is in the schema, for types that contain themselves.
  json derive(const JsonShape& shape, const std::string& pointer) {
    using Kind = JsonShape::Kind;
    switch (shape.kind) {
      case Kind::kBool:
        return typed("boolean");
      case Kind::kInteger:
      case Kind::kTime:
        return weir::internal::is_json_time_text(shape)
                   ? json{{"type", "string"}, {"format", "date-time"}}
                   : typed("integer");
      case Kind::kFloat:
      case Kind::kDecimal:
      case Kind::kEpoch:
        return typed("number");
      case Kind::kString:
        return typed("string");
      case Kind::kEnum:
        return derive_enum(shape);
      case Kind::kOptional:
        return {
            {"anyOf", json::array({typed("null"), derive(shape.element(), pointer + "/anyOf/1")})}};
      case Kind::kSequence:
        return {{"type", "array"}, {"items", derive(shape.element(), pointer + "/items")}};
      case Kind::kMap:
        return derive_map(shape, pointer);
      case Kind::kTuple:
        return derive_tuple(shape.members, pointer);
      case Kind::kObject:
        return derive_object(shape, pointer);
      case Kind::kConverted:
        break;
    }
    return json::object();
  }

 private:
  static json typed(const char* type) { return {{"type", type}}; }

  static json derive_enum(const JsonShape& shape) {
    json schema = typed("string");
    for (const weir::internal::JsonEnumerator& enumerator : shape.enumerators) {
      schema["enum"].push_back(enumerator.name);
    }
    return schema;
  }

  json derive_map(const JsonShape& shape, const std::string& pointer) {
    if (shape.key().kind == JsonShape::Kind::kString) {
      return {{"type", "object"},
              {"additionalProperties", derive(shape.element(), pointer + "/additionalProperties")}};
    }
    const weir::internal::JsonMember entry[] = {{{}, shape.key}, {{}, shape.element}};
    return {{"type", "array"}, {"items", derive_tuple(entry, pointer + "/items")}};
  }

  json derive_tuple(std::span<const weir::internal::JsonMember> members,
                    const std::string& pointer) {
    json schema = {{"type", "array"}, {"minItems", members.size()}, {"maxItems", members.size()}};
    for (std::size_t i = 0; i < members.size(); ++i) {
      schema["items"].push_back(derive(members[i].shape(), fmt::format("{}/items/{}", pointer, i)));
    }
    return schema;
  }

  json derive_object(const JsonShape& shape, const std::string& pointer) {
    const auto outer = std::ranges::find(enclosing_, &shape, &Enclosing::first);
    if (outer != enclosing_.end()) {
      return {{"$ref", outer->second}};
    }
    enclosing_.emplace_back(&shape, pointer);
    json schema = {{"type", "object"}, {"additionalProperties", false}};
    for (const weir::internal::JsonMember& member : shape.members) {
      schema["properties"][std::string(member.name)] =
          derive(member.shape(), fmt::format("{}/properties/{}", pointer, member.name));
      if (member.shape().kind != JsonShape::Kind::kOptional) {
        schema["required"].push_back(member.name);
      }
    }
    enclosing_.pop_back();
    return schema;
  }

  using Enclosing = std::pair<const JsonShape*, std::string>;
  std::vector<Enclosing> enclosing_;
};

}  // namespace

std::string derive_json_schema(const JsonShape& shape, const std::string& title) {
  json schema = JsonSchemaDeriver().derive(shape, "#");
  schema["$schema"] = "http://json-schema.org/draft-07/schema#";
  schema["title"] = title;
  return schema.dump();
}

}  // namespace weir::state
