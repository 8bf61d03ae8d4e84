#pragma once

#include "state/schemas/schema_source.h"

#include <nlohmann/json.hpp>

#include <set>
#include <string>

namespace weir::state {

// A JSON Schema of any draft and its references, rewritten as one document of draft 7:
// - Every `$ref` is "#/definitions/N" and has no siblings. The root is "#/definitions/0".
// - Every schema is an object; false is {"not":{}}. `type` is a sorted array.
// - Annotations and unknown keywords are removed, except that `format` becomes kFormat.
// - No cycle of references applies to the same value.
class JsonSchemaBundle {
 public:
  static constexpr const char* kFormat = "x-format";

  // Errors: kInvalidArgument.
  static Result<JsonSchemaBundle> create(const nlohmann::json& schema, SchemaSources references);

  const nlohmann::json& definitions() const { return definitions_; }
  const nlohmann::json& root() const { return resolve(definitions_.at("0")); }
  // Follows `$ref` until it reaches a schema that has none.
  const nlohmann::json& resolve(const nlohmann::json& schema) const;
  // The keywords that occur anywhere.
  const std::set<std::string>& keywords() const { return keywords_; }

 private:
  JsonSchemaBundle() = default;

  nlohmann::json definitions_;
  std::set<std::string> keywords_;
};

// What the value of a keyword is. Each kind of schemas can be visited with items().
enum class JsonKeywordKind { kUnknown, kValue, kSchema, kSchemaList, kSchemaMap };
JsonKeywordKind json_keyword_kind(std::string_view keyword, const nlohmann::json& value);

}  // namespace weir::state
