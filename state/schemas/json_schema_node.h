#pragma once

#include "state/schemas/json_schema_pattern.h"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace weir::state {

// The types of values. They are disjoint: a fraction is a number that is not an integer.
enum class JsonType : std::uint8_t {
  kArray,
  kBoolean,
  kInteger,
  kNull,
  kFraction,
  kObject,
  kString
};
inline constexpr JsonType kJsonTypes[] = {JsonType::kArray, JsonType::kBoolean,  JsonType::kInteger,
                                          JsonType::kNull,  JsonType::kFraction, JsonType::kObject,
                                          JsonType::kString};
// The bit of a type in a set of types.
constexpr unsigned json_type_bit(JsonType type) {
  return 1U << static_cast<unsigned>(type);
}
inline constexpr unsigned kEveryJsonType = 0x7F;

JsonType json_type_of(const nlohmann::json& value);
// A fraction is a "number".
std::string_view json_type_name(JsonType type);

// An order in which values are equivalent if JSON Schema calls them equal. The operators of
// nlohmann::json confuse large integers.
struct JsonValueLess {
  bool operator()(const nlohmann::json& a, const nlohmann::json& b) const;
};

// Takes a floating-point number as its shortest decimal, so 0.3 is a multiple of 0.1.
// Requires: both are numbers, and `step` is positive.
bool is_json_multiple(const nlohmann::json& number, const nlohmann::json& step);

// A lower bound, or a negated upper bound. A greater one is stricter.
struct JsonBound {
  long double value = -std::numeric_limits<long double>::infinity();
  bool is_exclusive = false;

  bool admits(long double number) const { return is_exclusive ? number > value : number >= value; }
  friend auto operator<=>(const JsonBound&, const JsonBound&) = default;
};

struct JsonCountRange {
  std::size_t min = 0;
  std::size_t max = SIZE_MAX;
};

// One schema, in a form that does not depend on its draft. A null pointer is an absent keyword.
// `$ref` and the dynamic references are in `all_of`, as is each dependency in the form of a condition.
struct JsonSchemaNode {
  using List = std::vector<const JsonSchemaNode*>;

  bool allows(JsonType type) const { return (types & json_type_bit(type)) != 0; }

  unsigned types = kEveryJsonType;                                // none for the schema `false`
  std::optional<std::set<nlohmann::json, JsonValueLess>> values;  // `enum` and `const`
  std::string format;                                             // only an annotation

  JsonBound minimum;
  JsonBound negated_maximum;
  std::optional<nlohmann::json> multiple_of;

  JsonCountRange length;
  const JsonPattern* pattern = nullptr;

  JsonCountRange item_count;
  List prefix_items;
  const JsonSchemaNode* items = nullptr;  // those after the prefix
  const JsonSchemaNode* unevaluated_items = nullptr;
  const JsonSchemaNode* contains = nullptr;
  JsonCountRange contains_count{.min = 1};
  bool contains_evaluates = true;  // whether its matches are exempt from `unevaluated_items`
  bool has_unique_items = false;

  JsonCountRange property_count;
  std::vector<std::string> required;
  std::map<std::string, const JsonSchemaNode*> properties;
  std::vector<std::pair<const JsonPattern*, const JsonSchemaNode*>> pattern_properties;
  const JsonSchemaNode* additional_properties = nullptr;
  const JsonSchemaNode* unevaluated_properties = nullptr;
  const JsonSchemaNode* property_names = nullptr;

  List all_of;
  List any_of;
  List one_of;
  const JsonSchemaNode* negated = nullptr;
  const JsonSchemaNode* condition = nullptr;
  const JsonSchemaNode* then = nullptr;
  const JsonSchemaNode* otherwise = nullptr;

  // Why one of its keywords cannot be checked; empty if all can.
  std::string defect;

  // Two nodes mean the same if their signatures are equal and their children mean the same. The
  // signature is empty if there are no keywords.
  std::string signature;
  List children;
  // Whether several keywords refer to it, so that it can be applied to one value repeatedly.
  bool is_shared = false;
};

// The schemas that can apply to the same value as `node`, apart from `negated`.
JsonSchemaNode::List json_schemas_in_place(const JsonSchemaNode& node);

}  // namespace weir::state
