#include "apps/lib/registry/rest_api.h"

#include "apps/lib/registry/rest_errors.h"

#include <weir/runtime/internal/text.h>
#include <weir/runtime/json_text.h>
#include <weir/state/schemas/registry_json.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>

namespace weir::registry {
namespace {

using log::TopicOperation;
using Snapshot = LogRegistry::Snapshot;

constexpr std::size_t kListedSchemasMax = 1'000;  // in one answer; a client pages on with offset

HttpAnswer rest_answer(std::string json) {
  return {.content_type = kRestContentType, .body = std::move(json)};
}

// The items are numbers or JSON.
template <class Item>
HttpAnswer list_answer(const std::vector<Item>& items) {
  return rest_answer(fmt::format("[{}]", fmt::join(items, ",")));
}

std::string string_list(std::vector<std::string> texts) {
  std::ranges::transform(texts, texts.begin(), json_string);
  return fmt::format("[{}]", fmt::join(texts, ","));
}

std::string entry_or_empty(const std::map<std::string, std::string>& entries, const char* name) {
  const auto found = entries.find(name);
  return found == entries.end() ? "" : found->second;
}

// One request. Each public function answers one route.
class RestCall {
 public:
  using Action = Result<HttpAnswer> (RestCall::*)();

  RestCall(LogRegistry& registry, const HttpRequest& request)
      : registry_(registry),
        request_(request),
        subject_(entry_or_empty(request.parameters, "subject")) {}

  HttpAnswer run(Action action) {
    const Status valid = read_version();
    Result<HttpAnswer> answer = valid.ok() ? (this->*action)() : valid.error();
    if (answer.ok()) {
      return std::move(answer).value();
    }
    const int code = code_of(answer.error());
    // For an unknown id, the registry's own message names an option of Weir's tool.
    return refuse(code, code == kSchemaNotFound && subject_.empty()
                            ? "if the data was written with another registry, use that one"
                            : answer.error().message());
  }

  // NOLINTBEGIN(readability-make-member-function-const): all have the type Action
  Result<HttpAnswer> root() { return rest_answer("{}"); }
  Result<HttpAnswer> types() { return rest_answer(R"(["AVRO","JSON","PROTOBUF"])"); }

  Result<HttpAnswer> contexts() { return list_answer(page_of(std::vector<std::string>{R"(".")"})); }
  Result<HttpAnswer> mode() { return rest_answer(R"({"mode":"READWRITE"})"); }

  Result<HttpAnswer> set_mode() {
    auto body = nlohmann::json::parse(request_.body, nullptr, /*allow_exceptions=*/false);
    if (!body.is_object() || body["mode"] != "READWRITE") {
      return refuse(kNotPermitted, "this registry has only the mode READWRITE; use ACLs instead");
    }
    return mode();
  }

  Result<HttpAnswer> schema_alone() {
    WEIR_TRY_ASSIGN(RegisteredSchema found, in_requested_form(find_schema()));
    found.subject.clear();
    found.version = 0;
    return rest_answer(registered_schema_json(found));
  }

  Result<HttpAnswer> schema_text() {
    WEIR_TRY_ASSIGN(RegisteredSchema found, in_requested_form(find_schema()));
    return rest_answer(std::move(found.definition.text));
  }

  Result<HttpAnswer> schema_subjects() {
    WEIR_TRY_ASSIGN(const std::vector<SchemaHandle> uses, versions_with_schema());
    std::set<std::string> names;
    for (const SchemaHandle& use : uses) {
      names.insert(use->subject);
    }
    return rest_answer(string_list(page_of(std::vector(names.begin(), names.end()))));
  }

  Result<HttpAnswer> schema_versions() {
    WEIR_TRY_ASSIGN(std::vector<SchemaHandle> uses, versions_with_schema());
    std::vector<std::string> items;
    for (const SchemaHandle& use : page_of(std::move(uses))) {
      items.push_back(
          fmt::format(R"({{"subject":{},"version":{}}})", json_string(use->subject), use->version));
    }
    return list_answer(items);
  }

  Result<HttpAnswer> schemas() {
    WEIR_TRY_ASSIGN(const Snapshot catalog, registry_.current());
    std::vector<SchemaHandle> found;
    for (const std::string& name : with_prefix(catalog->subjects(deleted()))) {
      const std::vector<SchemaHandle> all = catalog->versions(name, deleted());
      found.insert(found.end(), is_set("latestOnly") ? all.end() - 1 : all.begin(), all.end());
    }
    found = page_of(std::move(found));
    found.resize(std::min(found.size(), kListedSchemasMax));
    std::vector<std::string> items;
    for (const SchemaHandle& one : found) {
      WEIR_TRY_ASSIGN(const RegisteredSchema listed, in_requested_form(one));
      items.push_back(registered_schema_json(listed));
    }
    return list_answer(items);
  }

  Result<HttpAnswer> subjects() {
    WEIR_TRY_ASSIGN(const Snapshot catalog, registry_.current());
    return rest_answer(string_list(page_of(with_prefix(catalog->subjects(deleted_in_list())))));
  }

  Result<HttpAnswer> versions() {
    WEIR_TRY_ASSIGN(const Snapshot catalog, registry_.current());
    WEIR_TRY_ASSIGN(auto numbers, catalog->version_numbers(subject_, deleted_in_list()));
    return list_answer(page_of(std::move(numbers)));
  }

  Result<HttpAnswer> referrers() {
    WEIR_TRY_ASSIGN(const Snapshot catalog, registry_.current());
    scope_ = *version_ == SchemaRegistry::kLatestVersion ? Deleted::kExcluded : Deleted::kIncluded;
    WEIR_TRY_ASSIGN(const SchemaHandle target, catalog->version(subject_, *version_, scope_));
    std::set<std::int32_t> ids;
    for (const SchemaHandle& referrer : catalog->referrers(*target, Deleted::kExcluded)) {
      ids.insert(referrer->id);
    }
    return list_answer(page_of(std::vector(ids.begin(), ids.end())));
  }

  Result<HttpAnswer> version() {
    WEIR_TRY_ASSIGN(const RegisteredSchema schema, in_requested_form(find_version()));
    return rest_answer(registered_schema_json(schema));
  }

  Result<HttpAnswer> version_text() {
    WEIR_TRY_ASSIGN(RegisteredSchema schema, in_requested_form(find_version()));
    return rest_answer(std::move(schema.definition.text));
  }

  Result<HttpAnswer> register_schema() {
    if (const Status valid = check_subject_name(subject_); !valid.ok()) {
      return refuse(kInvalidSubject, valid.error().message());
    }
    WEIR_TRY_ASSIGN(const RegisteredSchema given, given_schema());
    auto members = nlohmann::json::parse(request_.body, nullptr, /*allow_exceptions=*/false);
    if (given.id > 0 || given.version > 0 || !members["ruleSet"].empty() ||
        !members["metadata"].empty()) {
      return refuse(kNotPermitted,
                    "this registry assigns ids and versions itself, and stores no ruleSet or "
                    "metadata; remove those members");
    }
    WEIR_TRY_ASSIGN(const auto outcome, registry_.try_register(subject_, given.definition));
    if (outcome.schema == nullptr) {
      return refuse(kIncompatibleSchema, outcome.refusal);
    }
    WEIR_TRY_ASSIGN(const RegisteredSchema schema, in_requested_form(outcome.schema));
    return rest_answer(registered_schema_json(schema));
  }

  Result<HttpAnswer> look_up() {
    WEIR_TRY_ASSIGN(const RegisteredSchema given, given_schema());
    WEIR_TRY_ASSIGN(const Snapshot catalog, registry_.current());
    WEIR_TRY_ASSIGN(const Candidate candidate, catalog->validate(given.definition));
    WEIR_TRY_ASSIGN(const RegisteredSchema schema,
                    in_requested_form(catalog->find_equal(subject_, candidate, deleted())));
    return rest_answer(registered_schema_json(schema));
  }

  Result<HttpAnswer> check_compatibility() {
    WEIR_TRY_ASSIGN(const RegisteredSchema given, given_schema());
    WEIR_TRY_ASSIGN(std::vector<std::string> reasons,
                    version_ ? incompatibilities_with_version(given.definition)
                             : registry_.incompatibilities(subject_, given.definition));
    const bool is_compatible = reasons.empty();
    return rest_answer(fmt::format(R"({{"is_compatible":{},"messages":{}}})", is_compatible,
                                   string_list(std::move(reasons))));
  }

  Result<HttpAnswer> delete_versions() {
    scope_ = Deleted::kIncluded;
    const auto kind = is_set("permanent") ? DeletionKind::kPermanent : DeletionKind::kSoft;
    WEIR_TRY_ASSIGN(const Deletion deletion, registry_.delete_versions(subject_, version_, kind));
    switch (deletion.obstacle) {
      case Deletion::Obstacle::kAlreadyDeleted:
        return refuse(version_ ? kVersionSoftDeleted : kSubjectSoftDeleted, deletion.refusal);
      case Deletion::Obstacle::kNotYetDeleted:
        return refuse(version_ ? kVersionNotSoftDeleted : kSubjectNotSoftDeleted, deletion.refusal);
      case Deletion::Obstacle::kReferenced:
        return refuse(kReferenceExists, deletion.refusal);
      case Deletion::Obstacle::kNone:
        break;
    }
    return version_ ? rest_answer(std::to_string(deletion.versions.front()))
                    : list_answer(deletion.versions);
  }

  Result<HttpAnswer> level() {
    WEIR_TRY_ASSIGN(const Snapshot catalog, registry_.current());
    if (!subject_.empty() && !catalog->own_level(subject_) && !is_set("defaultToGlobal")) {
      return refuse(kLevelNotFound, "add ?defaultToGlobal=true for the level in effect");
    }
    return rest_answer(
        fmt::format(R"({{"compatibilityLevel":"{}"}})", catalog->level(subject_).name));
  }

  Result<HttpAnswer> set_level() {
    auto body = nlohmann::json::parse(request_.body, nullptr, /*allow_exceptions=*/false);
    constexpr std::string_view kUsage =
        R"(send {"compatibility":"LEVEL"}; this registry has no other setting)";
    if (!body.is_object()) {
      return refuse(kInvalidLevel, kUsage);
    }
    // A client may send back what it has read. Schemas are normalized in any case.
    const nlohmann::json name =
        body["compatibility"].is_null() ? body["compatibilityLevel"] : body["compatibility"];
    for (const char* const known : {"compatibility", "compatibilityLevel", "normalize"}) {
      body.erase(known);
    }
    const auto asks_nothing = [](const nlohmann::json& member) {
      return member.empty() || member == false;
    };
    if (!name.is_string() || !std::all_of(body.begin(), body.end(), asks_nothing)) {
      return refuse(kInvalidLevel, kUsage);
    }
    const auto wanted = CompatibilityLevel::parse(name.get<std::string>());
    if (!wanted.ok()) {
      return refuse(kInvalidLevel, wanted.error().message());
    }
    invalid_code_ = kInvalidSubject;
    WEIR_TRY(registry_.change_level({subject_, *wanted}));
    return rest_answer(fmt::format(R"({{"compatibility":"{}"}})", wanted->name));
  }

  Result<HttpAnswer> reset_level() {
    WEIR_TRY_ASSIGN(HttpAnswer previous, level());
    if (previous.status == 200) {
      WEIR_TRY(registry_.change_level({subject_, std::nullopt}));
    }
    return previous;
  }
  // NOLINTEND(readability-make-member-function-const)

 private:
  HttpAnswer refuse(int code, std::string_view explanation) const {
    const auto& named = request_.parameters;
    return rest_error_about({subject_, entry_or_empty(named, "version"),
                             entry_or_empty(named, "id") + entry_or_empty(named, "guid")},
                            code, explanation);
  }

  Status read_version() {
    const std::string text = entry_or_empty(request_.parameters, "version");
    if (text.empty()) {
      return {};
    }
    version_ = text == "latest" ? SchemaRegistry::kLatestVersion
                                : weir::internal::parse_integer<std::int32_t>(text).value_or(0);
    if (*version_ <= 0 && *version_ != SchemaRegistry::kLatestVersion) {
      invalid_code_ = kInvalidVersion;
      return Error(Errc::kInvalidArgument, "a version is a number from 1, or \"latest\"");
    }
    return {};
  }

  int code_of(const Error& error) const {
    if (error.code() == Errc::kInvalidArgument) {
      return invalid_code_;
    }
    if (error.code() != Errc::kNotFound) {
      return kLogUnavailable;
    }
    if (subject_.empty()) {
      return kSchemaNotFound;
    }
    if (registry_.cached()->versions(subject_, scope_).empty()) {
      return kSubjectNotFound;
    }
    return version_ ? kVersionNotFound : kSchemaNotFound;
  }

  bool is_set(const char* flag) const {
    const std::string value = entry_or_empty(request_.query, flag);
    return value == "true" || value == "True";
  }
  Deleted deleted() const { return is_set("deleted") ? Deleted::kIncluded : Deleted::kExcluded; }
  // Confluent's Python client sends the second name.
  Deleted deleted_in_list() const {
    return is_set("deletedOnly") || is_set("deleted_only") ? Deleted::kOnly : deleted();
  }

  std::vector<std::string> with_prefix(std::vector<std::string> names) const {
    const std::string prefix = entry_or_empty(request_.query, "subjectPrefix");
    if (prefix != ":*:") {  // all contexts
      std::erase_if(names, [&](const std::string& name) { return !name.starts_with(prefix); });
    }
    return names;
  }

  template <class Item>
  std::vector<Item> page_of(std::vector<Item> items) const {
    const std::ptrdiff_t offset =
        weir::internal::parse_integer<std::int32_t>(entry_or_empty(request_.query, "offset"))
            .value_or(0);
    const std::int32_t limit =
        weir::internal::parse_integer<std::int32_t>(entry_or_empty(request_.query, "limit"))
            .value_or(-1);
    items.erase(items.begin(),
                items.begin() + std::clamp<std::ptrdiff_t>(offset, 0, std::ssize(items)));
    if (limit >= 0 && limit < std::ssize(items)) {
      items.resize(static_cast<std::size_t>(limit));
    }
    return items;
  }

  Result<RegisteredSchema> given_schema() const {
    Result<RegisteredSchema> given = parse_registered_schema(request_.body);
    if (given.ok() && !given->definition.text.empty()) {
      return given;
    }
    return Error(Errc::kInvalidArgument,
                 fmt::format(R"(invalid request body: {}; send {{"schema":"..."}})",
                             given.ok() ? "it has no schema" : given.error().message()));
  }

  Result<SchemaHandle> find_schema() const {
    if (const auto guid = parse_schema_guid(entry_or_empty(request_.parameters, "guid"))) {
      return registry_.schema_by_guid(*guid);
    }
    if (const auto id = weir::internal::parse_integer<std::int32_t>(
            entry_or_empty(request_.parameters, "id"))) {
      return registry_.schema_by_id(*id);
    }
    return Error(Errc::kNotFound, "it is neither an id nor a GUID");
  }

  Result<std::vector<SchemaHandle>> versions_with_schema() const {
    WEIR_TRY_ASSIGN(const SchemaHandle wanted, find_schema());
    WEIR_TRY_ASSIGN(const Snapshot catalog, registry_.current());
    std::vector<SchemaHandle> all = catalog->all_versions(deleted());
    std::erase_if(all, [&](const SchemaHandle& one) { return one->id != wanted->id; });
    return all;
  }

  Result<SchemaHandle> find_version() const {
    if (deleted() == Deleted::kIncluded && *version_ != SchemaRegistry::kLatestVersion) {
      return registry_.schema_version(subject_, *version_);
    }
    WEIR_TRY_ASSIGN(const Snapshot catalog, registry_.current());
    return catalog->version(subject_, *version_, deleted());
  }

  Result<std::vector<std::string>> incompatibilities_with_version(
      const SchemaDefinition& definition) const {
    WEIR_TRY_ASSIGN(const Snapshot catalog, registry_.current());
    WEIR_TRY_ASSIGN(const Candidate candidate, catalog->validate(definition));
    WEIR_TRY(candidate.parsed->check_defaults());
    const Result<SchemaHandle> earlier = catalog->version(subject_, *version_, Deleted::kExcluded);
    if (!earlier.ok() && *version_ == SchemaRegistry::kLatestVersion) {
      return std::vector<std::string>();  // any schema can be the first version
    }
    WEIR_TRY(earlier.status());
    return find_incompatibilities(*candidate.parsed, {&*earlier, 1}, catalog->level(subject_),
                                  catalog->resolver());
  }

  // A Protobuf schema is returned in the form that the reader asks for, whichever was registered.
  Result<RegisteredSchema> in_requested_form(const Result<SchemaHandle>& found) const {
    WEIR_TRY(found.status());
    RegisteredSchema schema = **found;
    if (schema.definition.format == SchemaFormat::kProtobuf) {
      const Snapshot catalog = registry_.cached();
      WEIR_TRY_ASSIGN(const auto parsed,
                      ParsedSchema::parse(schema.definition, catalog->resolver()));
      const bool is_serialized = entry_or_empty(request_.query, "format") == "serialized";
      schema.definition.text = is_serialized ? parsed->serialized() : parsed->text();
    }
    return schema;
  }

  LogRegistry& registry_;
  const HttpRequest& request_;
  const std::string subject_;
  std::optional<std::int32_t> version_;
  int invalid_code_ = kInvalidSchema;
  Deleted scope_ = deleted();  // the versions among which the request looks for its subject
};

struct Permissions {
  std::vector<TopicOperation> operations;
  std::string_view text;
};

std::optional<HttpAnswer> refusal_of(const HttpRequest& request, log::HttpAccess& access,
                                     const Permissions& needed) {
  const auto verdict = access.check(request, kSchemasTopic, needed.operations);
  if (!verdict.ok()) {
    return rest_error(kLogUnavailable, verdict.error().message());
  }
  if (*verdict == log::HttpAccess::Verdict::kUnauthenticated) {
    HttpAnswer answer = rest_error(40101, "send the name and password of a user of this server");
    answer.headers["WWW-Authenticate"] = R"(Basic realm="weir", charset="UTF-8")";
    return answer;
  }
  if (*verdict != log::HttpAccess::Verdict::kAllowed) {
    return rest_error(40301, fmt::format("this request needs ACLs that allow {} on topic {}",
                                         needed.text, kSchemasTopic));
  }
  // A browser asks the server before it sends one of these types, and the server never agrees.
  const std::string type = entry_or_empty(request.headers, "content-type");
  if ((request.method == "POST" || request.method == "PUT") &&
      !type.starts_with("application/vnd.schemaregistry") &&
      !type.starts_with("application/json") && !type.starts_with("application/octet-stream")) {
    return rest_error(415, fmt::format("send the header Content-Type: {}", kRestContentType));
  }
  return std::nullopt;
}

}  // namespace

std::vector<HttpRoute> rest_routes(LogRegistry& registry, log::HttpAccess& access) {
  using enum TopicOperation;
  const Permissions read{{kRead}, "Read"};
  const Permissions write{{kRead, kWrite}, "Read and Write"};
  const Permissions remove{{kRead, kWrite, kDelete}, "Read, Write and Delete"};
  const Permissions configure{{kRead, kWrite, kAlterConfigs}, "Read, Write and AlterConfigs"};
  std::vector<HttpRoute> routes;
  const auto add = [&](const char* method, const char* pattern, const Permissions& needed,
                       RestCall::Action action) {
    routes.push_back(
        {method, pattern, [&registry, &access, needed, action](const HttpRequest& request) {
           std::optional<HttpAnswer> refusal = refusal_of(request, access, needed);
           return refusal ? *std::move(refusal) : RestCall(registry, request).run(action);
         }});
  };
  add("GET", "/", read, &RestCall::root);
  add("GET", "/schemas/types", read, &RestCall::types);
  add("GET", "/contexts", read, &RestCall::contexts);
  add("GET", "/schemas", read, &RestCall::schemas);
  add("GET", "/schemas/ids/{id}", read, &RestCall::schema_alone);
  add("GET", "/schemas/ids/{id}/schema", read, &RestCall::schema_text);
  add("GET", "/schemas/ids/{id}/subjects", read, &RestCall::schema_subjects);
  add("GET", "/schemas/ids/{id}/versions", read, &RestCall::schema_versions);
  add("GET", "/schemas/guids/{guid}", read, &RestCall::schema_alone);
  add("GET", "/subjects", read, &RestCall::subjects);
  add("POST", "/subjects/{subject}", read, &RestCall::look_up);
  add("DELETE", "/subjects/{subject}", remove, &RestCall::delete_versions);
  add("GET", "/subjects/{subject}/versions", read, &RestCall::versions);
  add("POST", "/subjects/{subject}/versions", write, &RestCall::register_schema);
  add("GET", "/subjects/{subject}/versions/{version}", read, &RestCall::version);
  add("DELETE", "/subjects/{subject}/versions/{version}", remove, &RestCall::delete_versions);
  add("GET", "/subjects/{subject}/versions/{version}/schema", read, &RestCall::version_text);
  add("GET", "/subjects/{subject}/versions/{version}/referencedby", read, &RestCall::referrers);
  add("POST", "/compatibility/subjects/{subject}/versions", read, &RestCall::check_compatibility);
  add("POST", "/compatibility/subjects/{subject}/versions/{version}", read,
      &RestCall::check_compatibility);
  for (const char* const pattern : {"/config", "/config/{subject}"}) {
    add("GET", pattern, read, &RestCall::level);
    add("PUT", pattern, configure, &RestCall::set_level);
    add("DELETE", pattern, configure, &RestCall::reset_level);
  }
  for (const char* const pattern : {"/mode", "/mode/{subject}"}) {
    add("GET", pattern, read, &RestCall::mode);
    add("PUT", pattern, configure, &RestCall::set_mode);
    add("DELETE", pattern, configure, &RestCall::mode);
  }
  return routes;
}

}  // namespace weir::registry
