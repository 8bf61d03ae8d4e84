#include "state/schemas/json_schema_resources.h"

#include <fmt/format.h>

#include <sstream>

namespace weir::state {
namespace {

using nlohmann::json;

constexpr std::pair<std::string_view, JsonDraft> kMetaSchemaPaths[] = {
    {"draft-04/schema", JsonDraft::k4},
    {"draft-06/schema", JsonDraft::k6},
    {"draft-07/schema", JsonDraft::k7},
    {"draft/2019-09/schema", JsonDraft::k2019},
    {"draft/2020-12/schema", JsonDraft::k2020}};

// The values that keywords can have. @ stands for any schema. A later row replaces an earlier one.
struct MetaSchemaRow {
  const char* keywords;
  std::string_view schema;
  JsonDraft first = JsonDraft::k4;
  JsonDraft last = JsonDraft::k2020;
};

constexpr MetaSchemaRow kMetaSchemaRows[] = {
    {"$schema description format pattern title", R"({"type":"string"})"},
    {"id", R"({"type":"string"})", JsonDraft::k4, JsonDraft::k4},
    {"$id $ref", R"({"type":"string"})", JsonDraft::k6},
    {"$comment contentEncoding contentMediaType", R"({"type":"string"})", JsonDraft::k7},
    {"$recursiveRef", R"({"type":"string"})", JsonDraft::k2019},
    {"$dynamicRef", R"({"type":"string"})", JsonDraft::k2020},
    {"$id", R"({"type":"string","pattern":"^[^#]*#?$"})", JsonDraft::k2019},
    {"$anchor", R"({"type":"string","pattern":"^[A-Za-z][\\w.:-]*$"})", JsonDraft::k2019},
    {"uniqueItems exclusiveMaximum exclusiveMinimum", R"({"type":"boolean"})"},
    {"readOnly", R"({"type":"boolean"})", JsonDraft::k7},
    {"$recursiveAnchor deprecated writeOnly", R"({"type":"boolean"})", JsonDraft::k2019},
    {"$anchor $dynamicAnchor $recursiveAnchor",
     R"({"type":"string","pattern":"^[A-Za-z_][\\w.-]*$"})", JsonDraft::k2020},
    {"$vocabulary", R"({"type":"object","additionalProperties":{"type":"boolean"}})",
     JsonDraft::k2019},
    {"maximum minimum", R"({"type":"number"})"},
    {"exclusiveMaximum exclusiveMinimum", R"({"type":"number"})", JsonDraft::k6},
    {"multipleOf", R"({"type":"number","minimum":0,"not":{"enum":[0]}})"},
    {"maxItems maxLength maxProperties minItems minLength minProperties",
     R"({"type":"integer","minimum":0})"},
    {"maxContains minContains", R"({"type":"integer","minimum":0})", JsonDraft::k2019},
    {"enum", R"({"type":"array","minItems":1,"uniqueItems":true})"},
    {"enum examples", R"({"type":"array"})", JsonDraft::k6},
    {"type", R"({"anyOf":[{"$ref":"#/$defs/type"},
        {"type":"array","minItems":1,"uniqueItems":true,"items":{"$ref":"#/$defs/type"}}]})"},
    {"required", R"({"$ref":"#/$defs/names"})"},
    {"not", "@"},
    {"additionalProperties", R"({"anyOf":[{"type":"boolean"},@]})"},
    {"additionalItems", R"({"anyOf":[{"type":"boolean"},@]})", JsonDraft::k4, JsonDraft::k2019},
    {"contains propertyNames", "@", JsonDraft::k6},
    {"else if then", "@", JsonDraft::k7},
    {"contentSchema unevaluatedItems unevaluatedProperties", "@", JsonDraft::k2019},
    {"items", R"({"anyOf":[@,{"type":"array","minItems":1,"items":@}]})"},
    {"items", "@", JsonDraft::k2020},
    {"allOf anyOf oneOf", R"({"type":"array","minItems":1,"items":@})"},
    {"prefixItems", R"({"type":"array","minItems":1,"items":@})", JsonDraft::k2020},
    {"definitions patternProperties properties", R"({"type":"object","additionalProperties":@})"},
    {"$defs dependentSchemas", R"({"type":"object","additionalProperties":@})", JsonDraft::k2019},
    {"dependencies",
     R"({"type":"object","additionalProperties":{"anyOf":[@,{"$ref":"#/$defs/names"}]}})"},
    {"dependentRequired", R"({"type":"object","additionalProperties":{"$ref":"#/$defs/names"}})",
     JsonDraft::k2019}};

json build_meta_schema(const std::string& uri, JsonDraft draft) {
  json meta = json::parse(R"({"type":["object","boolean"],"$dynamicAnchor":"meta","$defs":{
      "type":{"enum":["array","boolean","integer","null","number","object","string"]},
      "names":{"type":"array","uniqueItems":true,"items":{"type":"string"}}}})");
  meta["$schema"] = uri;
  meta["$recursiveAnchor"] = draft == JsonDraft::k2019;
  if (draft == JsonDraft::k4) {
    meta.merge_patch(json::parse(R"({"type":"object","$defs":{"names":{"minItems":1}},
        "dependencies":{"exclusiveMaximum":["maximum"],"exclusiveMinimum":["minimum"]}})"));
  }
  const std::string_view self = draft == JsonDraft::k2020   ? R"({"$dynamicRef":"#meta"})"
                                : draft == JsonDraft::k2019 ? R"({"$recursiveRef":"#"})"
                                                            : R"({"$ref":"#"})";
  for (const MetaSchemaRow& row : kMetaSchemaRows) {
    std::string text;
    for (const char& c : row.schema) {
      text += c == '@' ? self : std::string_view(&c, 1);
    }
    std::istringstream keywords(draft >= row.first && draft <= row.last ? row.keywords : "");
    for (std::string keyword; keywords >> keyword;) {
      meta["properties"][keyword] = json::parse(text);
    }
  }
  return meta;
}

}  // namespace

std::optional<json> json_meta_schema(const std::string& uri) {
  for (const auto& [path, draft] : kMetaSchemaPaths) {
    if (uri == fmt::format("http://json-schema.org/{}", path) ||
        uri == fmt::format("https://json-schema.org/{}", path)) {
      return std::make_optional(build_meta_schema(uri, draft));
    }
  }
  return std::nullopt;
}

}  // namespace weir::state
