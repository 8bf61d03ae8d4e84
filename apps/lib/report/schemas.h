#pragma once

#include "apps/lib/report/json.h"

#include <weir/state/schemas/schema_registry.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// Errors: those of the registry.

namespace weir::report {

// The names of all subjects, sorted.
Result<std::vector<std::string>> list_subjects(SchemaRegistry& registry);
// nullopt if it has been deleted since it was listed.
Result<std::optional<SchemaHandle>> find_schema(SchemaRegistry& registry,
                                                const std::string& subject, std::int32_t version);
// The latest version of each subject, or all versions of `subject` unless that is empty.
Result<std::vector<SchemaHandle>> list_schemas(SchemaRegistry& registry,
                                               const std::string& subject);

struct SubjectReport {
  std::string subject;
  std::optional<std::string> compatibility;  // none if the registry does not tell
  std::vector<std::int32_t> versions;
};
Result<SubjectReport> describe_subject(SchemaRegistry& registry, const std::string& subject);

// Converts a Protobuf schema in Base64 to the text of a .proto file.
Result<RegisteredSchema> readable_schema(SchemaRegistry& registry, RegisteredSchema schema);

Json schema_summary_json(const RegisteredSchema& schema);
// The summary with the text and the references.
Json schema_version_json(const RegisteredSchema& schema);
Json subject_json(const SubjectReport& subject);

}  // namespace weir::report
