#include "state/schemas/json_schema_compatibility.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <utility>

namespace weir::state {
namespace {

using nlohmann::json;
using JsonTypes = std::set<std::string>;

// Beyond these, the comparison is undecided.
constexpr std::size_t kComparisonStepsMax = 200'000;
constexpr std::size_t kComparisonDepthMax = 200;
constexpr std::size_t kReasonsMax = 20;

// Keywords that are only compared for equality.
constexpr const char* kOpaqueKeywords[] = {"not",         "contains",      "propertyNames",
                                           "minContains", "dependencies",  "maxContains",
                                           "$dynamicRef", "$recursiveRef", "patternProperties"};

const json& any_value() {
  static const json schema = json::object();
  return schema;
}

const json& member_or_any(const json& schema, const char* keyword) {
  const auto found = schema.find(keyword);
  return found == schema.end() ? any_value() : *found;
}

bool accepts_nothing(const json& schema) {
  return schema.contains("not") && schema["not"].empty();
}

std::optional<json> listed_values(const json& schema) {
  if (schema.contains("const")) {
    return std::make_optional(json::array({schema["const"]}));
  }
  return schema.contains("enum") ? std::make_optional(schema["enum"]) : std::nullopt;
}

bool list_has(const json& list, const json& value) {
  return list.is_array() && std::find(list.begin(), list.end(), value) != list.end();
}

std::string type_of_value(const json& value) {
  const bool is_whole = value.is_number() && std::trunc(value.get<double>()) == value.get<double>();
  return is_whole ? "integer" : value.type_name();
}

// "number" stands for the numbers that are not integers, so that the types are disjoint.
JsonTypes possible_types(const json& schema) {
  JsonTypes types = {"array", "boolean", "integer", "null", "number", "object", "string"};
  if (schema.contains("type")) {
    types = schema["type"].get<JsonTypes>();
    if (types.contains("number")) {
      types.insert("integer");
    }
  }
  if (const std::optional<json> values = listed_values(schema)) {
    std::erase_if(types, [&](const std::string& type) {
      return std::none_of(values->begin(), values->end(),
                          [&](const json& value) { return type_of_value(value) == type; });
    });
  }
  return types;
}

// A lower bound; an upper bound is negated. A greater pair is stricter.
using Bound = std::pair<long double, bool>;

Bound declared_bound(const json& schema, const char* inclusive, const char* exclusive, int sign) {
  Bound bound{-std::numeric_limits<long double>::infinity(), false};
  for (const char* keyword : {inclusive, exclusive}) {
    if (keyword != nullptr && schema.contains(keyword)) {
      bound = std::max(bound, {sign * schema[keyword].get<long double>(), keyword == exclusive});
    }
  }
  return bound;
}

struct BoundKeyword {
  const char* type;
  const char* inclusive;
  const char* exclusive;
  int sign;
};
constexpr BoundKeyword kBoundKeywords[] = {{"integer", "minimum", "exclusiveMinimum", 1},
                                           {"integer", "maximum", "exclusiveMaximum", -1},
                                           {"number", "minimum", "exclusiveMinimum", 1},
                                           {"number", "maximum", "exclusiveMaximum", -1},
                                           {"string", "minLength", nullptr, 1},
                                           {"string", "maxLength", nullptr, -1},
                                           {"array", "minItems", nullptr, 1},
                                           {"array", "maxItems", nullptr, -1},
                                           {"object", "minProperties", nullptr, 1},
                                           {"object", "maxProperties", nullptr, -1}};

Bound effective_bound(const json& schema, const BoundKeyword& keyword) {
  Bound bound = declared_bound(schema, keyword.inclusive, keyword.exclusive, keyword.sign);
  if (std::string_view(keyword.type) == "integer" && std::isfinite(bound.first)) {
    return {bound.second ? std::floor(bound.first) + 1 : std::ceil(bound.first), false};
  }
  const bool is_count = keyword.exclusive == nullptr && keyword.sign > 0;
  return is_count ? std::max(bound, Bound{0, false}) : bound;
}

void append_reasons(std::vector<std::string>& to, std::vector<std::string> reasons) {
  for (std::string& reason : reasons) {
    if (to.size() < kReasonsMax && std::ranges::count(to, reason) == 0) {
      to.push_back(std::move(reason));
    }
  }
}

// One value of the writer, restricted to one type, and a schema of the reader.
struct Question {
  const json& reader;
  const json& writer;
  const std::string& type;
  const std::string& path;
};

struct Findings : SchemaCompatibility {
  void add(SchemaCompatibility other) {
    append_reasons(problems, std::move(other.problems));
    append_reasons(undecided, std::move(other.undecided));
  }
  void problem(const Question& at, std::string_view text) {
    append_reasons(problems, {fmt::format("#{}: {}", at.path, text)});
  }
  void doubt(const Question& at, std::string_view keyword) {
    append_reasons(undecided, {fmt::format("#{}: the effect of the change in {} is unknown",
                                           at.path, keyword)});
  }
};

class JsonSchemaComparison {
 public:
  JsonSchemaComparison(const JsonSchemaBundle& reader, const JsonSchemaBundle& writer)
      : readers_(reader), writers_(writer) {}

  Findings compare(const json& reader, const json& writer, const std::string& path) {
    Findings findings;
    for (const std::string& type : possible_types(writers_.resolve(writer))) {
      findings.add(answer({reader, writer, type, path}));
    }
    return findings;
  }

 private:
  using Visit = std::tuple<const json*, const json*, std::string>;

  Findings answer(const Question& unresolved) {
    const Question at{readers_.resolve(unresolved.reader), writers_.resolve(unresolved.writer),
                      unresolved.type, unresolved.path};
    Findings findings;
    if (at.reader.empty() || accepts_nothing(at.writer) ||
        !possible_types(at.writer).contains(at.type)) {
      return findings;
    }
    if (++steps_ > kComparisonStepsMax || active_.size() > kComparisonDepthMax) {
      findings.undecided.emplace_back("the schemas are too large to compare");
      return findings;
    }
    // A recursive schema that returns to the same question adds nothing to the answer.
    const auto [visit, is_new] = active_.emplace(&at.reader, &at.writer, at.type);
    if (is_new) {
      findings = is_same(at.reader, at.writer) ? Findings() : narrow_writer(at);
      active_.erase(visit);
    }
    return findings;
  }

  // It is enough if the reader accepts what one part of the writer's schema accepts.
  Findings narrow_writer(const Question& at) {
    Findings findings = split_reader(at);
    for (const char* keyword : {"anyOf", "oneOf", "allOf"}) {
      if (findings.is_compatible() || !at.writer.contains(keyword)) {
        continue;
      }
      Findings all;
      for (const json& branch : at.writer[keyword]) {
        Findings one = answer({at.reader, branch, at.type, at.path});
        if (one.is_compatible() && std::string_view(keyword) == "allOf") {
          return one;
        }
        all.add(std::move(one));
      }
      const bool is_exact = at.writer.size() == 1 && (std::string_view(keyword) != "allOf" ||
                                                      at.writer[keyword].size() == 1);
      if (is_exact || (all.is_compatible() && !at.writer[keyword].empty())) {
        return all;
      }
      // The parts together can exclude what each of them allows.
      append_reasons(findings.undecided, std::exchange(findings.problems, {}));
    }
    return findings;
  }

  Findings split_reader(const Question& at) {
    Findings findings;
    if (accepts_nothing(at.reader)) {
      findings.problem(at, "the writer can write it, but the reader does not allow it");
      return findings;
    }
    if (!possible_types(at.reader).contains(at.type)) {
      findings.problem(at, fmt::format("the reader does not accept the type {}", at.type));
      return findings;
    }
    for (const json& part : member_or_any(at.reader, "allOf")) {
      findings.add(answer({part, at.writer, at.type, at.path}));
    }
    for (const char* keyword : {"anyOf", "oneOf"}) {
      if (at.reader.contains(keyword) && !is_same_keyword(at, keyword)) {
        findings.add(choose_branch(at, keyword));
      }
    }
    compare_values(at, findings);
    compare_opaque_keywords(at, findings);
    if (at.type == "object") {
      compare_objects(at, findings);
    } else if (at.type == "array") {
      compare_arrays(at, findings);
    }
    return findings;
  }

  Findings choose_branch(const Question& at, const std::string& keyword) {
    std::vector<const json*> candidates;
    for (const json& branch : at.reader[keyword]) {
      if (possible_types(readers_.resolve(branch)).contains(at.type)) {
        candidates.push_back(&branch);
      }
    }
    if (candidates.size() == 1) {
      return answer({*candidates.front(), at.writer, at.type, at.path});
    }
    Findings findings;
    for (const json* branch : candidates) {
      // A value that matches two branches violates oneOf.
      if (answer({*branch, at.writer, at.type, at.path}).is_compatible() &&
          (keyword == "anyOf" || std::ranges::all_of(candidates, [&](const json* other) {
             return other == branch || are_disjoint(readers_.resolve(*other), at.writer, at.type);
           }))) {
        return findings;
      }
    }
    if (candidates.empty()) {
      findings.problem(at, fmt::format("the reader does not accept the type {}", at.type));
    } else {
      findings.doubt(at, keyword);
    }
    return findings;
  }

  static bool have_disjoint_values(const json& reader, const json& writer) {
    const std::optional<json> read = listed_values(reader);
    const std::optional<json> written = listed_values(writer);
    return read && written && std::none_of(read->begin(), read->end(), [&](const json& value) {
             return list_has(*written, value);
           });
  }

  // Recognizes different constants, also in a property that the writer requires.
  bool are_disjoint(const json& reader, const json& writer, const std::string& type) const {
    if (type != "object") {
      return have_disjoint_values(reader, writer);
    }
    const json& required = member_or_any(writer, "required");
    return std::any_of(required.begin(), required.end(), [&](const json& item) {
      const auto& name = item.get_ref<const std::string&>();
      const json& read = readers_.resolve(property(reader, name));
      return accepts_nothing(read) ||
             have_disjoint_values(read, writers_.resolve(property(writer, name)));
    });
  }

  static void compare_values(const Question& at, Findings& findings) {
    const std::optional<json> written = listed_values(at.writer);
    if (const std::optional<json> read = listed_values(at.reader)) {
      const json all = written                ? *written
                       : at.type == "boolean" ? json::array({true, false})
                                              : json::array({nullptr});
      if (!written && at.type != "boolean" && at.type != "null") {
        findings.problem(at, "the reader accepts only the values that it lists");
      }
      for (const json& value : all) {
        if (type_of_value(value) == at.type && !list_has(*read, value)) {
          findings.problem(at, fmt::format("the reader does not list the value {}", value.dump()));
        }
      }
    }
    Findings limits;
    compare_limits(at, limits);
    if (written) {  // the listed values can be within the limits
      append_reasons(limits.undecided, std::exchange(limits.problems, {}));
    }
    findings.add(std::move(limits));
  }

  static void compare_limits(const Question& at, Findings& findings) {
    for (const BoundKeyword& keyword : kBoundKeywords) {
      if (keyword.type == at.type &&
          effective_bound(at.reader, keyword) > effective_bound(at.writer, keyword)) {
        findings.problem(at, fmt::format("the reader has a stricter {}", keyword.inclusive));
      }
    }
    if (at.reader.contains("multipleOf") && (at.type == "integer" || at.type == "number")) {
      const double step = at.writer.value("multipleOf", at.type == "integer" ? 1.0 : 0.0);
      if (step == 0 || std::fmod(step, at.reader["multipleOf"].get<double>()) != 0) {
        findings.problem(at, "the reader has a stricter multipleOf");
      }
    }
    if (at.type == "string" && at.reader.contains("pattern")) {
      if (!at.writer.contains("pattern")) {
        findings.problem(at, "only the reader has a pattern");
      } else if (at.reader["pattern"] != at.writer["pattern"]) {
        findings.doubt(at, "pattern");
      }
    }
  }

  void compare_opaque_keywords(const Question& at, Findings& findings) {
    for (const char* keyword : kOpaqueKeywords) {
      if (at.reader.contains(keyword) && !is_same_keyword(at, keyword)) {
        findings.doubt(at, keyword);
      }
    }
    if (at.reader.contains("if") && !(is_same_keyword(at, "if") && is_same_keyword(at, "then") &&
                                      is_same_keyword(at, "else"))) {
      findings.doubt(at, "if, then or else");
    }
    // These depend on all other keywords, of which at least one differs.
    for (const char* keyword : {"unevaluatedProperties", "unevaluatedItems"}) {
      if (at.reader.contains(keyword)) {
        findings.doubt(at, fmt::format("a schema with {}", keyword));
      }
    }
  }

  // A schema that the property has to match. With patterns, additionalProperties may not apply.
  static const json& property(const json& schema, const std::string& name) {
    const json& properties = member_or_any(schema, "properties");
    if (properties.contains(name)) {
      return properties[name];
    }
    return schema.contains("patternProperties") ? any_value()
                                                : member_or_any(schema, "additionalProperties");
  }

  void compare_objects(const Question& at, Findings& findings) {
    for (const json& name : member_or_any(at.reader, "required")) {
      if (!list_has(member_or_any(at.writer, "required"), name)) {
        findings.problem(
            at, fmt::format("the reader requires {}, which the writer can omit", name.dump()));
      }
    }
    const json& read = member_or_any(at.reader, "properties");
    const json& written = member_or_any(at.writer, "properties");
    for (const auto& entry : read.items()) {
      const std::string path = at.path + "/" + entry.key();
      const json& source = property(at.writer, entry.key());
      Findings inner = compare(entry.value(), source, path);
      if (!inner.problems.empty() && !written.contains(entry.key()) && source.empty()) {
        inner.problems = {fmt::format(
            "#{}: the writer does not list this property and allows additional ones of any type; "
            "set additionalProperties to false in a schema that is to gain properties",
            path)};
      }
      findings.add(std::move(inner));
    }
    const json& others = member_or_any(at.reader, "additionalProperties");
    for (const auto& entry : written.items()) {
      if (!read.contains(entry.key())) {
        findings.add(compare(others, entry.value(), at.path + "/" + entry.key()));
      }
    }
    findings.add(compare(others, member_or_any(at.writer, "additionalProperties"), at.path + "/*"));
    if (!others.empty() && !is_same_keyword(at, "patternProperties")) {
      findings.doubt(at, "patternProperties");
    }
  }

  static std::size_t listed_items(const json& schema) {
    const json& items = member_or_any(schema, "items");
    return items.is_array() ? items.size() : 0;
  }

  static const json& item(const json& schema, std::size_t index) {
    const json& items = member_or_any(schema, "items");
    if (!items.is_array()) {
      return items;
    }
    return index < items.size() ? items[index] : member_or_any(schema, "additionalItems");
  }

  void compare_arrays(const Question& at, Findings& findings) {
    if (at.reader.value("uniqueItems", false) && !at.writer.value("uniqueItems", false)) {
      findings.problem(at, "only the reader requires unique items");
    }
    const std::size_t listed = std::max(listed_items(at.reader), listed_items(at.writer));
    for (std::size_t i = 0; i <= listed && i < at.writer.value("maxItems", listed + 1); ++i) {
      findings.add(compare(item(at.reader, i), item(at.writer, i),
                           at.path + "/" + (i < listed ? std::to_string(i) : "*")));
    }
  }

  bool is_same(const json& reader, const json& writer) {
    Pairs pairs{{&reader, &writer}};
    return are_same(pairs);
  }

  bool is_same_keyword(const Question& at, const std::string& keyword) {
    if (!at.reader.contains(keyword) || !at.writer.contains(keyword)) {
      return at.reader.contains(keyword) == at.writer.contains(keyword);
    }
    Pairs pairs;
    return pair_up(keyword, at.reader[keyword], at.writer[keyword], pairs) && are_same(pairs);
  }

  using Pairs = std::vector<std::pair<const json*, const json*>>;

  // Adds the schemas within two values of a keyword. False if the values differ otherwise.
  static bool pair_up(const std::string& keyword, const json& read, const json& written,
                      Pairs& pairs) {
    const JsonKeywordKind kind = json_keyword_kind(keyword, read);
    if (kind == JsonKeywordKind::kUnknown || kind == JsonKeywordKind::kValue) {
      return read == written;
    }
    if (read.type() != written.type()) {
      return false;
    }
    if (kind == JsonKeywordKind::kSchema) {
      pairs.emplace_back(&read, &written);
      return true;
    }
    auto other = written.begin();
    for (auto one = read.begin(); one != read.end(); ++one, ++other) {
      if (other == written.end() || (read.is_object() && one.key() != other.key())) {
        return false;
      }
      pairs.emplace_back(&*one, &*other);
    }
    return other == written.end();
  }

  // Structural equality through references.
  bool are_same(Pairs& pending) {
    std::set<Pairs::value_type> seen;
    while (!pending.empty()) {
      const json& reader = readers_.resolve(*pending.back().first);
      const json& writer = writers_.resolve(*pending.back().second);
      pending.pop_back();
      if (!seen.emplace(&reader, &writer).second) {
        continue;
      }
      if (reader.size() != writer.size() || ++steps_ > kComparisonStepsMax) {
        return false;
      }
      for (const auto& member : reader.items()) {
        if (!writer.contains(member.key()) ||
            !pair_up(member.key(), member.value(), writer[member.key()], pending)) {
          return false;
        }
      }
    }
    return true;
  }

  const JsonSchemaBundle& readers_;
  const JsonSchemaBundle& writers_;
  std::set<Visit> active_;
  std::size_t steps_ = 0;
};

}  // namespace

SchemaCompatibility compare_json_schemas(const JsonSchemaBundle& reader,
                                         const JsonSchemaBundle& writer) {
  Findings findings =
      JsonSchemaComparison(reader, writer).compare(reader.root(), writer.root(), "");
  return {std::move(findings.problems), std::move(findings.undecided)};
}

}  // namespace weir::state
