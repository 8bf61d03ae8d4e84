#include "state/schemas/json_schema_validator.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::state {
namespace {

using nlohmann::json;

// Schemas that are being applied within each other, and in total. Beyond these, the result is an error.
constexpr int kValidationDepthMax = 1200;
constexpr std::size_t kValidationStepsMax = 4'000'000;
constexpr std::size_t kValidationStepsPerValue = 1000;
// A check with fewer steps is cheaper to repeat than to remember.
constexpr std::size_t kRememberedStepsMin = 16;
// At this number, all verdicts are forgotten.
constexpr std::size_t kRememberedVerdictsMax = 200'000;

void add_evaluated(const std::vector<bool>& found, std::vector<bool>* evaluated) {
  for (std::size_t i = 0; evaluated != nullptr && i < found.size(); ++i) {
    (*evaluated)[i] = (*evaluated)[i] || found[i];
  }
}

std::size_t count_json_values(const json& value) {
  std::size_t count = 1;
  if (value.is_structured()) {
    for (const json& child : value) {
      count += count_json_values(child);
    }
  }
  return count;
}

// Sets `path` to the JSON pointer of `target` if that is within `value`.
bool find_json_path(const json& value, const json* target, std::string& path) {
  if (&value == target || !value.is_structured()) {
    return &value == target;
  }
  for (const auto& child : value.items()) {
    if (find_json_path(child.value(), target, path)) {
      path.insert(0, "/" + child.key());
      return true;
    }
  }
  return false;
}

bool has_equal_json_items(const json::array_t& items) {
  std::vector<const json*> sorted;
  sorted.reserve(items.size());
  for (const json& item : items) {
    sorted.push_back(&item);
  }
  const auto is_less = [](const json* a, const json* b) { return JsonValueLess()(*a, *b); };
  std::ranges::sort(sorted, is_less);
  return std::ranges::adjacent_find(sorted, std::not_fn(is_less)) != sorted.end();
}

bool is_within(std::size_t count, JsonCountRange range) {
  return count >= range.min && count <= range.max;
}

std::string describe_range(JsonCountRange range, std::string_view things) {
  if (range.max == SIZE_MAX) {
    return fmt::format("the number of {} must be at least {}", things, range.min);
  }
  return range.min == 0
             ? fmt::format("the number of {} must be at most {}", things, range.max)
             : fmt::format("the number of {} must be {} to {}", things, range.min, range.max);
}

std::string describe_json_types(const JsonSchemaNode& schema) {
  std::string names;
  for (const JsonType type : kJsonTypes) {
    if (schema.allows(type) &&
        (type != JsonType::kInteger || !schema.allows(JsonType::kFraction))) {
      names.append(names.empty() ? "" : " or ").append(json_type_name(type));
    }
  }
  return names;
}

std::string describe_json_bound(std::string_view comparison, long double value) {
  return fmt::format("the number must be {} {}", comparison,
                     std::abs(value) < 0x1p64L && std::trunc(value) == value
                         ? fmt::format("{:.0f}", value)
                         : fmt::format("{}", static_cast<double>(value)));
}

}  // namespace

Result<bool> JsonSchemaValidator::accepts(const Node& schema, const json& value) {
  document_ = &value;
  const bool is_valid = check(schema, value, nullptr);
  verdicts_.clear();
  if (!stop_reason_.empty()) {
    return Error(Errc::kInvalidArgument,
                 "cannot validate the JSON: " + std::exchange(stop_reason_, {}));
  }
  return is_valid;
}

Status JsonSchemaValidator::validate(const Node& schema, const json& value) {
  WEIR_TRY_ASSIGN(const bool is_valid, accepts(schema, value));
  if (is_valid) {
    return {};
  }
  std::string path;
  find_json_path(value, violation_.value, path);
  return Error(Errc::kInvalidArgument,
               fmt::format("the JSON does not match its schema: {}{}",
                           path.empty() ? "" : "at '" + path + "': ", describe_violation()));
}

bool JsonSchemaValidator::fail(const Node& schema, const json& value, std::string_view keyword,
                               std::string_view name) {
  violation_ = {&schema, &value, keyword, name};
  return false;
}

bool JsonSchemaValidator::can_continue(const Node& schema) {
  if (++steps_ > kValidationStepsMax + extra_steps_) [[unlikely]] {
    extra_steps_ =
        extra_steps_ != 0 ? extra_steps_ : kValidationStepsPerValue * count_json_values(*document_);
    if (steps_ > kValidationStepsMax + extra_steps_) {
      stop_reason_ = "it takes too many steps; give the schema fewer overlapping alternatives";
    }
  }
  if (depth_ >= kValidationDepthMax) [[unlikely]] {
    stop_reason_ = "it is nested too deeply for its schema; flatten one of them";
  }
  if (!schema.defect.empty()) [[unlikely]] {
    stop_reason_ = schema.defect;
  }
  return stop_reason_.empty();
}

bool JsonSchemaValidator::matches(const JsonPattern& pattern, const std::string& text) {
  const Result<bool> found = stop_reason_.empty() ? pattern.search(text) : false;
  if (!found.ok()) {
    stop_reason_ = found.error().message();
  }
  return found.ok() && *found;
}

// Adds to `evaluated` only if the value is valid.
bool JsonSchemaValidator::check(const Node& schema, const json& value, Evaluated* evaluated) {
  if (!can_continue(schema)) {
    return false;
  }
  return schema.is_shared && value.is_structured() ? check_once(schema, value, evaluated)
                                                   : check_fully(schema, value, evaluated);
}

bool JsonSchemaValidator::check_once(const Node& schema, const json& value, Evaluated* evaluated) {
  const Question question(&schema, &value, evaluated != nullptr);
  if (const auto known = verdicts_.find(question); known != verdicts_.end()) {
    violation_ = known->second.violation;
    steps_ += known->second.evaluated.size() / 16;
    add_evaluated(known->second.evaluated, evaluated);
    return known->second.is_valid;
  }
  const std::size_t steps_before = steps_;
  Evaluated own(evaluated != nullptr ? value.size() : 0);
  const bool is_valid = check_fully(schema, value, evaluated != nullptr ? &own : nullptr);
  add_evaluated(own, evaluated);
  if (steps_ - steps_before >= kRememberedStepsMin) {
    if (verdicts_.size() == kRememberedVerdictsMax) {
      verdicts_.clear();
    }
    verdicts_.emplace(question, Verdict{is_valid, violation_, std::move(own)});
  }
  return is_valid;
}

bool JsonSchemaValidator::check_fully(const Node& schema, const json& value, Evaluated* evaluated) {
  const Node* const rest = value.is_object()  ? schema.unevaluated_properties
                           : value.is_array() ? schema.unevaluated_items
                                              : nullptr;
  ++depth_;
  bool is_valid = false;
  if (rest == nullptr && evaluated == nullptr) {
    is_valid = check_keywords(schema, value, nullptr);
  } else {
    Evaluated own(value.size());
    steps_ += own.size() / 16;
    is_valid = check_keywords(schema, value, &own) &&
               (rest == nullptr || check_unevaluated(*rest, value, own));
    for (std::size_t i = 0; is_valid && evaluated != nullptr && i < own.size(); ++i) {
      (*evaluated)[i] = (*evaluated)[i] || own[i] || rest != nullptr;
    }
  }
  --depth_;
  return is_valid;
}

bool JsonSchemaValidator::check_keywords(const Node& schema, const json& value,
                                         Evaluated* evaluated) {
  if (!schema.allows(json_type_of(value))) {
    return fail(schema, value, "type");
  }
  if (schema.values && !schema.values->contains(value)) {
    return fail(schema, value, "enum");
  }
  if ((value.is_number() && !check_number(schema, value)) ||
      (value.is_string() && !check_string(schema, value)) ||
      (value.is_array() && !check_array(schema, value, evaluated)) ||
      (value.is_object() && !check_object(schema, value, evaluated))) {
    return false;
  }
  return schema.children.empty() || check_in_place(schema, value, evaluated);
}

bool JsonSchemaValidator::check_number(const Node& schema, const json& value) {
  const auto number = value.get<long double>();
  if (!schema.minimum.admits(number)) {
    return fail(schema, value, "minimum");
  }
  if (!schema.negated_maximum.admits(-number)) {
    return fail(schema, value, "maximum");
  }
  return !schema.multiple_of || is_json_multiple(value, *schema.multiple_of) ||
         fail(schema, value, "multipleOf");
}

bool JsonSchemaValidator::check_string(const Node& schema, const json& value) {
  const auto& text = value.get_ref<const std::string&>();
  // A code point has one to four bytes.
  if (text.size() / 4 < schema.length.min || text.size() > schema.length.max) {
    const auto length = std::ranges::count_if(
        text, [](char c) { return (static_cast<unsigned char>(c) & 0xC0U) != 0x80; });
    if (!is_within(static_cast<std::size_t>(length), schema.length)) {
      return fail(schema, value, "length");
    }
  }
  return schema.pattern == nullptr || matches(*schema.pattern, text) ||
         fail(schema, value, "pattern");
}

bool JsonSchemaValidator::check_array(const Node& schema, const json& value, Evaluated* evaluated) {
  const auto& items = value.get_ref<const json::array_t&>();
  if (!is_within(items.size(), schema.item_count)) {
    return fail(schema, value, "items");
  }
  for (std::size_t i = 0; i < items.size(); ++i) {
    const Node* const item = i < schema.prefix_items.size() ? schema.prefix_items[i] : schema.items;
    if (item == nullptr) {
      break;
    }
    if (!check(*item, items[i], nullptr)) {
      return false;
    }
    if (evaluated != nullptr) {
      (*evaluated)[i] = true;
    }
  }
  if (schema.has_unique_items && has_equal_json_items(items)) {
    return fail(schema, value, "uniqueItems");
  }
  return schema.contains == nullptr ||
         check_contains(schema, value, schema.contains_evaluates ? evaluated : nullptr);
}

bool JsonSchemaValidator::check_contains(const Node& schema, const json& value,
                                         Evaluated* evaluated) {
  std::size_t count = 0;
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (check(*schema.contains, value[i], nullptr)) {
      ++count;
      if (evaluated != nullptr) {
        (*evaluated)[i] = true;
      }
    }
  }
  return is_within(count, schema.contains_count) || fail(schema, value, "contains");
}

bool JsonSchemaValidator::check_object(const Node& schema, const json& value,
                                       Evaluated* evaluated) {
  const auto& members = value.get_ref<const json::object_t&>();
  if (!is_within(members.size(), schema.property_count)) {
    return fail(schema, value, "properties");
  }
  for (const std::string& name : schema.required) {
    if (!members.contains(name)) {
      return fail(schema, value, "required", name);
    }
  }
  if (schema.children.empty()) {
    return true;
  }
  std::size_t index = 0;
  for (const auto& [name, member] : members) {
    if (schema.property_names != nullptr && !check(*schema.property_names, json(name), nullptr)) {
      return fail(schema, value, "propertyNames", name);
    }
    bool is_evaluated = false;
    if (!check_member(schema, name, member, is_evaluated)) {
      return false;
    }
    if (evaluated != nullptr && is_evaluated) {
      (*evaluated)[index] = true;
    }
    ++index;
  }
  return true;
}

bool JsonSchemaValidator::check_member(const Node& schema, const std::string& name,
                                       const json& member, bool& is_evaluated) {
  const auto apply = [&](const Node& inner) {
    is_evaluated = true;
    return check(inner, member, nullptr);
  };
  if (const auto listed = schema.properties.find(name);
      listed != schema.properties.end() && !apply(*listed->second)) {
    return false;
  }
  for (const auto& [pattern, inner] : schema.pattern_properties) {
    if (matches(*pattern, name) && !apply(*inner)) {
      return false;
    }
  }
  return is_evaluated || schema.additional_properties == nullptr ||
         apply(*schema.additional_properties);
}

bool JsonSchemaValidator::check_in_place(const Node& schema, const json& value,
                                         Evaluated* evaluated) {
  for (const Node* part : schema.all_of) {
    if (!check(*part, value, evaluated)) {
      return false;
    }
  }
  if ((!schema.any_of.empty() && !check_branches(schema, schema.any_of, value, evaluated)) ||
      (!schema.one_of.empty() && !check_branches(schema, schema.one_of, value, evaluated))) {
    return false;
  }
  if (schema.negated != nullptr && check(*schema.negated, value, nullptr)) {
    return fail(schema, value, "not");
  }
  if (schema.condition == nullptr) {
    return true;
  }
  const Node* const branch =
      check(*schema.condition, value, evaluated) ? schema.then : schema.otherwise;
  return branch == nullptr || check(*branch, value, evaluated);
}

bool JsonSchemaValidator::check_branches(const Node& schema, const Node::List& branches,
                                         const json& value, Evaluated* evaluated) {
  const bool is_one_of = &branches == &schema.one_of;
  const JsonType type = json_type_of(value);
  std::size_t tried = 0;
  std::size_t matched = 0;
  for (const Node* branch : branches) {
    if (branch->allows(type)) {
      ++tried;
      matched += check(*branch, value, evaluated) ? 1U : 0U;
    }
    if (matched > 0 && !is_one_of && evaluated == nullptr) {
      break;
    }
  }
  if (matched == 0) {
    // If only one branch has the value's type, its violation says more.
    return tried != 1 && fail(schema, value, is_one_of ? "oneOf" : "anyOf");
  }
  return !is_one_of || matched == 1 || fail(schema, value, "several");
}

bool JsonSchemaValidator::check_unevaluated(const Node& rest, const json& value,
                                            const Evaluated& evaluated) {
  std::size_t index = 0;
  for (const json& child : value) {
    if (!evaluated[index++] && !check(rest, child, nullptr)) {
      return false;
    }
  }
  return true;
}

std::string JsonSchemaValidator::describe_violation() const {
  const Node& schema = *violation_.schema;
  const JsonBound& maximum = schema.negated_maximum;
  const std::map<std::string_view, std::string> texts = {
      {"type", schema.types == 0
                   ? "the schema allows no value here"
                   : fmt::format("the type must be {}, not {}", describe_json_types(schema),
                                 violation_.value->type_name())},
      {"enum", "the value is not one that enum or const lists"},
      {"minimum", describe_json_bound(schema.minimum.is_exclusive ? "greater than" : "at least",
                                      schema.minimum.value)},
      {"maximum",
       describe_json_bound(maximum.is_exclusive ? "less than" : "at most", -maximum.value)},
      {"multipleOf", "the number must be a multiple of " + schema.multiple_of.value_or(1).dump()},
      {"length", describe_range(schema.length, "characters")},
      {"pattern", "the string does not match the pattern " +
                      (schema.pattern != nullptr ? schema.pattern->source() : "")},
      {"items", describe_range(schema.item_count, "items")},
      {"uniqueItems", "the items must be unique"},
      {"contains", describe_range(schema.contains_count, "items that match contains")},
      {"properties", describe_range(schema.property_count, "properties")},
      {"required", fmt::format("the required property '{}' is missing", violation_.name)},
      {"propertyNames", fmt::format("the name '{}' violates propertyNames", violation_.name)},
      {"not", "the value matches the schema in not"},
      {"anyOf", "the value matches no schema in anyOf"},
      {"oneOf", "the value matches no schema in oneOf"},
      {"several", "the value matches more than one schema in oneOf"}};
  return texts.at(violation_.keyword);
}

}  // namespace weir::state
