#include "apps/lib/report/schemas.h"

#include "apps/lib/report/json_values.h"

#include <weir/state/schemas/parsed_schema.h>
#include <weir/state/schemas/registry_json.h>

#include <algorithm>
#include <utility>

namespace weir::report {

Result<std::vector<std::string>> list_subjects(SchemaRegistry& registry) {
  WEIR_TRY_ASSIGN(std::vector<std::string> names, registry.subjects());
  std::ranges::sort(names);
  return names;
}

Result<std::optional<SchemaHandle>> find_schema(SchemaRegistry& registry,
                                                const std::string& subject, std::int32_t version) {
  const Result<SchemaHandle> schema = registry.schema_version(subject, version);
  if (!schema.ok() && schema.error().code() != Errc::kNotFound) {
    return schema.error();
  }
  return schema.ok() ? std::optional(*schema) : std::nullopt;
}

Result<std::vector<SchemaHandle>> list_schemas(SchemaRegistry& registry,
                                               const std::string& subject) {
  std::vector<std::pair<std::string, std::int32_t>> wanted;
  if (subject.empty()) {
    WEIR_TRY_ASSIGN(const std::vector<std::string> names, registry.subjects());
    for (const std::string& name : names) {
      wanted.emplace_back(name, SchemaRegistry::kLatestVersion);
    }
  } else {
    WEIR_TRY_ASSIGN(const std::vector<std::int32_t> versions, registry.versions(subject));
    for (const std::int32_t version : versions) {
      wanted.emplace_back(subject, version);
    }
  }
  std::ranges::sort(wanted);
  std::vector<SchemaHandle> schemas;
  for (const auto& [name, version] : wanted) {
    WEIR_TRY_ASSIGN(const auto schema, find_schema(registry, name, version));
    if (schema) {
      schemas.push_back(*schema);
    }
  }
  return schemas;
}

Result<SubjectReport> describe_subject(SchemaRegistry& registry, const std::string& subject) {
  WEIR_TRY_ASSIGN(std::vector<std::int32_t> versions, registry.versions(subject));
  std::ranges::sort(versions);
  // A registry can require another permission for its configuration.
  const Result<std::string> level = registry.compatibility_level(subject);
  return SubjectReport{subject, level.ok() ? std::optional(*level) : std::nullopt,
                       std::move(versions)};
}

Result<RegisteredSchema> readable_schema(SchemaRegistry& registry, RegisteredSchema schema) {
  if (schema.definition.format == SchemaFormat::kProtobuf) {
    WEIR_TRY_ASSIGN(const auto parsed, ParsedSchema::parse(schema.definition, registry));
    schema.definition.text = parsed->text();
  }
  return schema;
}

Json schema_summary_json(const RegisteredSchema& schema) {
  return {{"subject", schema.subject},
          {"version", schema.version},
          {"id", schema.id},
          {"guid", schema.guid.is_zero() ? Json() : Json(schema_guid_text(schema.guid))},
          {"schemaType", schema_format_name(schema.definition.format)}};
}

Json schema_version_json(const RegisteredSchema& schema) {
  Json json = schema_summary_json(schema);
  json["schema"] = schema.definition.text;
  json["references"] = array_of(schema.definition.references, [](const SchemaReference& one) {
    return Json{{"name", one.name}, {"subject", one.subject}, {"version", one.version}};
  });
  return json;
}

Json subject_json(const SubjectReport& subject) {
  return {{"subject", subject.subject},
          {"compatibility", or_null(subject.compatibility)},
          {"versions", subject.versions}};
}

}  // namespace weir::report
