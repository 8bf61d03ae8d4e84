#include "apps/lib/registry/rest_api.h"

#include <weir/runtime/json_text.h>
#include <weir/state/schemas/registry_json.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>

namespace weir::registry {
namespace {

using log::TopicOperation;
using Snapshot = LogRegistry::Snapshot;

constexpr const char* kRestContentType = "application/vnd.schemaregistry.v1+json";

constexpr int kSubjectNotFound = 40401;
constexpr int kVersionNotFound = 40402;
constexpr int kSchemaNotFound = 40403;
constexpr int kLevelNotFound = 40408;
constexpr int kInvalidSchema = 42201;
constexpr int kInvalidVersion = 42202;
constexpr int kInvalidLevel = 42203;
constexpr int kNotPermitted = 42205;
constexpr int kInvalidSubject = 42208;
constexpr int kLogUnavailable = 50301;

HttpAnswer rest_answer(std::string json) {
  return {.content_type = kRestContentType, .body = std::move(json)};
}

HttpAnswer number_list(const std::vector<std::int32_t>& numbers) {
  return rest_answer(fmt::format("[{}]", fmt::join(numbers, ",")));
}

std::string string_list(std::vector<std::string> texts) {
  std::ranges::transform(texts, texts.begin(), json_string);
  return fmt::format("[{}]", fmt::join(texts, ","));
}

std::optional<std::int32_t> parse_int32(std::string_view text) {
  std::int32_t number = 0;
  const auto [end, failed] = std::from_chars(text.data(), text.data() + text.size(), number);
  return failed == std::errc() && end == text.data() + text.size() ? std::optional(number)
                                                                   : std::nullopt;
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
    return answer.ok() ? std::move(answer).value()
                       : rest_error(code_of(answer.error()), answer.error().message());
  }

  // NOLINTBEGIN(readability-make-member-function-const): all have the type Action
  Result<HttpAnswer> root() { return rest_answer("{}"); }
  Result<HttpAnswer> types() { return rest_answer(R"(["AVRO","JSON","PROTOBUF"])"); }

  Result<HttpAnswer> schema_by_id() {
    const std::optional<std::int32_t> id = parse_int32(request_.parameters.at("id"));
    if (!id) {
      return Error(Errc::kNotFound, "a schema id is a 32-bit integer");
    }
    return schema_alone(registry_.schema_by_id(*id));
  }

  Result<HttpAnswer> schema_by_guid() {
    const std::optional<Uuid> guid = parse_schema_guid(request_.parameters.at("guid"));
    if (!guid) {
      return Error(Errc::kNotFound, "a GUID has 32 hexadecimal digits and 4 hyphens");
    }
    return schema_alone(registry_.schema_by_guid(*guid));
  }

  Result<HttpAnswer> subjects() {
    WEIR_TRY_ASSIGN(const Snapshot catalog, registry_.current());
    std::vector<std::string> names = catalog->subjects(deleted());
    const std::string prefix = entry_or_empty(request_.query, "subjectPrefix");
    if (prefix != ":*:") {  // all contexts
      std::erase_if(names, [&](const std::string& name) { return !name.starts_with(prefix); });
    }
    return rest_answer(string_list(page_of(std::move(names))));
  }

  Result<HttpAnswer> versions() {
    WEIR_TRY_ASSIGN(const Snapshot catalog, registry_.current());
    WEIR_TRY_ASSIGN(auto numbers, catalog->version_numbers(subject_, deleted()));
    return number_list(page_of(std::move(numbers)));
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
      return rest_error(kInvalidSubject, valid.error().message());
    }
    WEIR_TRY_ASSIGN(const RegisteredSchema given, given_schema());
    auto members = nlohmann::json::parse(request_.body, nullptr, /*allow_exceptions=*/false);
    if (given.id > 0 || given.version > 0 || !members["ruleSet"].empty() ||
        !members["metadata"].empty()) {
      return rest_error(kNotPermitted,
                        "this registry assigns ids and versions itself, and stores no ruleSet or "
                        "metadata; remove those members");
    }
    WEIR_TRY_ASSIGN(const auto outcome, registry_.try_register(subject_, given.definition));
    if (outcome.schema == nullptr) {
      return rest_error(409, outcome.refusal);
    }
    WEIR_TRY_ASSIGN(const RegisteredSchema schema, in_requested_form(outcome.schema));
    return rest_answer(registered_schema_json(schema));
  }

  Result<HttpAnswer> look_up() {
    WEIR_TRY_ASSIGN(const RegisteredSchema given, given_schema());
    WEIR_TRY_ASSIGN(const Snapshot catalog, registry_.current());
    WEIR_TRY_ASSIGN(const Candidate candidate, catalog->validate(given.definition));
    WEIR_TRY_ASSIGN(const RegisteredSchema schema,
                    in_requested_form(catalog->find_equal(subject_, candidate.guid, deleted())));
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
    if (is_set("permanent")) {
      return rest_error(kNotPermitted,
                        "this registry keeps every schema, because records may still use it; "
                        "delete without permanent=true");
    }
    WEIR_TRY_ASSIGN(const auto numbers, registry_.delete_versions(subject_, version_));
    return version_ ? rest_answer(std::to_string(numbers.front())) : number_list(numbers);
  }

  Result<HttpAnswer> level() {
    WEIR_TRY_ASSIGN(const Snapshot catalog, registry_.current());
    if (!subject_.empty() && !catalog->own_level(subject_) && !is_set("defaultToGlobal")) {
      return rest_error(kLevelNotFound,
                        fmt::format("subject {} has no compatibility level of its own; add "
                                    "?defaultToGlobal=true for the one in effect",
                                    json_string(subject_)));
    }
    return rest_answer(
        fmt::format(R"({{"compatibilityLevel":"{}"}})", catalog->level(subject_).name));
  }

  Result<HttpAnswer> set_level() {
    auto body = nlohmann::json::parse(request_.body, nullptr, /*allow_exceptions=*/false);
    const auto is_given = [](const nlohmann::json& member) { return !member.is_null(); };
    if (!body.is_object() || !body["compatibility"].is_string() ||
        std::count_if(body.begin(), body.end(), is_given) != 1) {
      return rest_error(kInvalidLevel,
                        R"(send {"compatibility":"LEVEL"}; this registry has no other setting)");
    }
    const auto wanted = CompatibilityLevel::parse(body["compatibility"].get<std::string>());
    if (!wanted.ok()) {
      return rest_error(kInvalidLevel, wanted.error().message());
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
  Status read_version() {
    const std::string text = entry_or_empty(request_.parameters, "version");
    if (text.empty()) {
      return {};
    }
    version_ = text == "latest" ? SchemaRegistry::kLatestVersion : parse_int32(text).value_or(0);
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
    if (registry_.cached()->versions(subject_, deleted()).empty()) {
      return kSubjectNotFound;
    }
    return version_ ? kVersionNotFound : kSchemaNotFound;
  }

  bool is_set(const char* flag) const {
    const std::string value = entry_or_empty(request_.query, flag);
    return value == "true" || value == "True";
  }
  Deleted deleted() const { return is_set("deleted") ? Deleted::kIncluded : Deleted::kExcluded; }

  template <class Item>
  std::vector<Item> page_of(std::vector<Item> items) const {
    const std::ptrdiff_t offset = parse_int32(entry_or_empty(request_.query, "offset")).value_or(0);
    const std::int32_t limit = parse_int32(entry_or_empty(request_.query, "limit")).value_or(-1);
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

  Result<HttpAnswer> schema_alone(const Result<SchemaHandle>& found) const {
    WEIR_TRY_ASSIGN(RegisteredSchema schema, in_requested_form(found));
    schema.subject.clear();
    schema.version = 0;
    return rest_answer(registered_schema_json(schema));
  }

  LogRegistry& registry_;
  const HttpRequest& request_;
  const std::string subject_;
  std::optional<std::int32_t> version_;
  int invalid_code_ = kInvalidSchema;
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

HttpAnswer rest_error(int code, const std::string& message) {
  return {.status = code < 1'000 ? code : code / 100,
          .content_type = kRestContentType,
          .body = fmt::format(R"({{"error_code":{},"message":{}}})", code, json_string(message))};
}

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
  add("GET", "/schemas/ids/{id}", read, &RestCall::schema_by_id);
  add("GET", "/schemas/guids/{guid}", read, &RestCall::schema_by_guid);
  add("GET", "/subjects", read, &RestCall::subjects);
  add("POST", "/subjects/{subject}", read, &RestCall::look_up);
  add("DELETE", "/subjects/{subject}", remove, &RestCall::delete_versions);
  add("GET", "/subjects/{subject}/versions", read, &RestCall::versions);
  add("POST", "/subjects/{subject}/versions", write, &RestCall::register_schema);
  add("GET", "/subjects/{subject}/versions/{version}", read, &RestCall::version);
  add("DELETE", "/subjects/{subject}/versions/{version}", remove, &RestCall::delete_versions);
  add("GET", "/subjects/{subject}/versions/{version}/schema", read, &RestCall::version_text);
  add("POST", "/compatibility/subjects/{subject}/versions", read, &RestCall::check_compatibility);
  add("POST", "/compatibility/subjects/{subject}/versions/{version}", read,
      &RestCall::check_compatibility);
  for (const char* const pattern : {"/config", "/config/{subject}"}) {
    add("GET", pattern, read, &RestCall::level);
    add("PUT", pattern, configure, &RestCall::set_level);
    add("DELETE", pattern, configure, &RestCall::reset_level);
  }
  return routes;
}

}  // namespace weir::registry
