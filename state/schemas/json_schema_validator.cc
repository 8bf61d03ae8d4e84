#include "state/schemas/json_schema_validator.h"

// Without this, Valijson aborts the process on an invalid schema.
#define VALIJSON_USE_EXCEPTIONS 1

#include <boost/regex.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <valijson/adapters/nlohmann_json_adapter.hpp>
#include <valijson/schema.hpp>
#include <valijson/schema_parser.hpp>
#include <valijson/validator.hpp>

namespace weir::state {
namespace {

using nlohmann::json;
using valijson::adapters::NlohmannJsonAdapter;

// Valijson's `pattern` uses std::regex, which overflows the stack on a long string. This keyword
// replaces it. `patternProperties` still uses std::regex, so names have a limit.
constexpr const char* kPatternKeyword = "x-pattern";
constexpr std::size_t kPatternNameBytesMax = 1000;

class BoundedPattern final : public valijson::constraints::PolyConstraint {
 public:
  explicit BoundedPattern(const std::string& pattern)
      : pattern_(pattern, boost::regex::ECMAScript | boost::regex::no_mod_m) {}

  bool validate(const valijson::adapters::Adapter& target, const std::vector<std::string>& context,
                valijson::ValidationResults* results) const override {
    if (!target.isString() || boost::regex_search(target.asString(), pattern_)) {
      return true;
    }
    if (results != nullptr) {
      results->pushError(context, "The string does not match the pattern " + pattern_.str());
    }
    return false;
  }

 private:
  Constraint* cloneInto(void* memory) const override { return new (memory) BoundedPattern(*this); }
  std::size_t sizeOf() const override { return sizeof(BoundedPattern); }

  boost::regex pattern_;
};

class BoundedPatternBuilder final : public valijson::ConstraintBuilder {
 public:
  valijson::constraints::Constraint* make(const valijson::adapters::Adapter& node) const override {
    return new BoundedPattern(node.asString());
  }
};

void rename_patterns(json& schema) {
  if (schema.contains("pattern")) {
    schema[kPatternKeyword] = schema["pattern"];
    schema.erase("pattern");
  }
  for (const auto& member : schema.items()) {
    const JsonKeywordKind kind = json_keyword_kind(member.key(), member.value());
    if (kind == JsonKeywordKind::kSchema) {
      rename_patterns(member.value());
    } else if (kind == JsonKeywordKind::kSchemaList || kind == JsonKeywordKind::kSchemaMap) {
      std::for_each(member.value().begin(), member.value().end(), rename_patterns);
    }
  }
}

bool has_long_name(const json& value) {
  if (!value.is_structured()) {
    return false;
  }
  for (auto member = value.begin(); member != value.end(); ++member) {
    if ((value.is_object() && member.key().size() > kPatternNameBytesMax) ||
        has_long_name(*member)) {
      return true;
    }
  }
  return false;
}

// "/lines/1" for "<root>", "[lines]", "[1]".
std::string member_path(const std::vector<std::string>& context) {
  std::string path;
  for (const std::string& part : context) {
    if (part.starts_with('[')) {
      const std::size_t border = part.starts_with("[\"") ? 2 : 1;
      path += "/" + part.substr(border, part.size() - 2 * border);
    }
  }
  return path;
}

class ValijsonValidator final : public JsonSchemaValidator {
 public:
  // Throws what Valijson and Boost.Regex throw.
  explicit ValijsonValidator(const JsonSchemaBundle& bundle)
      : limits_names_(bundle.keywords().contains("patternProperties")) {
    json definitions = bundle.definitions();
    std::for_each(definitions.begin(), definitions.end(), rename_patterns);
    const json document = {{"allOf", json::array({json{{"$ref", "#/definitions/0"}}})},
                           {"definitions", std::move(definitions)}};
    valijson::SchemaParser parser;
    parser.addConstraintBuilder(kPatternKeyword, new BoundedPatternBuilder());  // takes ownership
    parser.populateSchema(NlohmannJsonAdapter(document), schema_);
  }

  Status validate(const json& document) const override {
    if (limits_names_ && has_long_name(document)) {
      return violation(fmt::format("a member's name has more than {} bytes", kPatternNameBytesMax));
    }
    valijson::ValidationResults results;
    try {
      valijson::Validator validator;
      const NlohmannJsonAdapter adapter(document);
      if (validator.validate(schema_, adapter, nullptr)) {
        return {};
      }
      validator.validate(schema_, adapter, &results);
    } catch (const std::exception& cause) {
      return violation(cause.what());
    }
    if (results.numErrors() == 0) {
      return violation("the schema accepts no value here");
    }
    const std::string path = member_path(results.begin()->context);
    return violation(path.empty() ? results.begin()->description
                                  : fmt::format("at '{}': {}", path, results.begin()->description));
  }

 private:
  static Error violation(std::string_view cause) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the JSON does not match its schema: {}", cause));
  }

  const bool limits_names_;
  valijson::Schema schema_;
};

}  // namespace

Result<std::unique_ptr<const JsonSchemaValidator>> JsonSchemaValidator::create(
    const JsonSchemaBundle& schema) {
  for (const char* keyword : {"unevaluatedProperties", "unevaluatedItems", "minContains",
                              "maxContains", "$dynamicRef", "$recursiveRef"}) {
    if (schema.keywords().contains(keyword)) {
      return Error(Errc::kUnsupported,
                   fmt::format("cannot validate against a JSON Schema that uses {}", keyword));
    }
  }
  try {
    return std::unique_ptr<const JsonSchemaValidator>(std::make_unique<ValijsonValidator>(schema));
  } catch (const std::exception& cause) {
    return Error(Errc::kUnsupported,
                 fmt::format("cannot validate against the JSON Schema: {}", cause.what()));
  }
}

}  // namespace weir::state
