#include "apps/lib/console/record_routes.h"
#include "apps/lib/report/background_calls.h"
#include "apps/lib/report/json_values.h"
#include "apps/lib/report/schemas.h"

namespace weir::console {
namespace {

constexpr std::size_t kListedSubjectsMax = 1000;
// A remote registry takes one request for each subject.
constexpr Duration kSubjectListTimeMax = std::chrono::seconds(5);
constexpr Duration kSubjectNamesTimeMax = std::chrono::seconds(3);

// The built-in registry waits for its topic while that is offline.
Result<std::vector<std::string>> subject_names(const Request& request) {
  auto& calls = request.view().state->get<report::BackgroundCalls>(
      [] { return std::make_shared<report::BackgroundCalls>(); });
  auto names =
      report::answer_by(system_clock().monotonic() + kSubjectNamesTimeMax,
                        calls.start<std::vector<std::string>>([registry = request.view().schemas] {
                          return report::list_subjects(*registry);
                        }));
  if (!names.ok() && names.error().code() == Errc::kTimedOut) {
    return Error(Errc::kTimedOut,
                 "the schemas were not read in time; check the nodes or the schema registry");
  }
  return names;
}

Result<Json> get_subjects(Request& request) {
  WEIR_TRY(require_schemas(request));
  WEIR_TRY_ASSIGN(const Slots::Slot slot, request.begin_scan());
  SchemaRegistry& registry = *request.view().schemas;
  WEIR_TRY_ASSIGN(std::vector<std::string> names, subject_names(request));
  const std::string part = request.text("contains").value_or("");
  std::erase_if(names,
                [&part](const std::string& name) { return name.find(part) == std::string::npos; });
  const MonotonicTime deadline = system_clock().monotonic() + kSubjectListTimeMax;
  Json subjects = Json::array();
  std::size_t listed = 0;
  for (; listed < std::min(names.size(), kListedSubjectsMax) && !request.is_stopping() &&
         system_clock().monotonic() < deadline;
       ++listed) {
    WEIR_TRY_ASSIGN(const auto latest,
                    report::find_schema(registry, names[listed], SchemaRegistry::kLatestVersion));
    if (latest) {
      subjects.push_back(report::schema_summary_json(**latest));
    }
  }
  return Json{{"subjects", std::move(subjects)}, {"complete", listed == names.size()}};
}

Result<Json> get_subject(Request& request) {
  WEIR_TRY(require_schemas(request));
  WEIR_TRY_ASSIGN(const report::SubjectReport subject,
                  report::describe_subject(*request.view().schemas, request.path("subject")));
  return report::subject_json(subject);
}

Result<Json> get_schema_version(Request& request) {
  WEIR_TRY(require_schemas(request));
  std::int32_t version = SchemaRegistry::kLatestVersion;
  if (request.path("version") != "latest") {
    WEIR_TRY_ASSIGN(version, natural_number<std::int32_t>("version", request.path("version")));
  }
  SchemaRegistry& registry = *request.view().schemas;
  WEIR_TRY_ASSIGN(const SchemaHandle stored,
                  registry.schema_version(request.path("subject"), version));
  WEIR_TRY_ASSIGN(const RegisteredSchema schema, report::readable_schema(registry, *stored));
  return report::schema_version_json(schema);
}

}  // namespace

std::vector<Route> schema_routes() {
  return {{.path = "/schemas", .query = {"contains"}, .handler = get_subjects},
          {.path = "/schemas/{subject}", .handler = get_subject},
          {.path = "/schemas/{subject}/versions/{version}", .handler = get_schema_version}};
}

}  // namespace weir::console
