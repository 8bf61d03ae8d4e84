#include <weir/runtime/json_text.h>
#include <weir/state/schemas/registry_json.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <charconv>
#include <limits>

namespace weir {
namespace {

Error wrong_registry_member(std::string_view name, std::string_view expected) {
  return {Errc::kInvalidArgument, fmt::format("the member \"{}\" must be {}", name, expected)};
}

Result<std::string> registry_text_member(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || found->is_null()) {
    return std::string();
  }
  if (!found->is_string()) {
    return wrong_registry_member(name, "a string");
  }
  return found->get<std::string>();
}

Result<std::int32_t> registry_number_member(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || found->is_null()) {
    return 0;
  }
  if (!found->is_number_integer() || found->get<double>() < -1 ||
      found->get<double>() > std::numeric_limits<std::int32_t>::max()) {
    return wrong_registry_member(name, "a positive 32-bit integer");
  }
  return found->get<std::int32_t>();
}

Result<std::vector<SchemaReference>> registry_references(const nlohmann::json& object) {
  std::vector<SchemaReference> references;
  const auto found = object.find("references");
  if (found == object.end() || found->is_null()) {
    return references;
  }
  if (!found->is_array()) {
    return wrong_registry_member("references", "an array");
  }
  for (const nlohmann::json& item : *found) {
    SchemaReference& reference = references.emplace_back();
    WEIR_TRY_ASSIGN(reference.name, registry_text_member(item, "name"));
    WEIR_TRY_ASSIGN(reference.subject, registry_text_member(item, "subject"));
    WEIR_TRY_ASSIGN(reference.version, registry_number_member(item, "version"));
    if (reference.subject.empty() || reference.version == 0) {
      return wrong_registry_member("references", "objects with a name, a subject and a version");
    }
  }
  return references;
}

}  // namespace

std::string schema_guid_text(const Uuid& guid) {
  std::string text =
      hex_text({reinterpret_cast<const char*>(guid.bytes.data()), guid.bytes.size()});
  for (const std::size_t dash : {8U, 13U, 18U, 23U}) {
    text.insert(dash, 1, '-');
  }
  return text;
}

std::optional<Uuid> parse_schema_guid(std::string_view text) {
  if (text.size() != 36 || text[8] != '-' || text[13] != '-' || text[18] != '-' ||
      text[23] != '-') {
    return std::nullopt;
  }
  Uuid guid;
  std::size_t at = 0;
  for (std::uint8_t& byte : guid.bytes) {
    at += at == 8 || at == 13 || at == 18 || at == 23 ? 1 : 0;
    const char* const digits = text.data() + at;
    if (std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) {
      return std::nullopt;
    }
    at += 2;
  }
  return guid;
}

std::string registered_schema_json(const RegisteredSchema& schema) {
  std::string json = "{";
  if (!schema.subject.empty()) {
    json += fmt::format(R"("subject":{},)", json_string(schema.subject));
  }
  if (schema.version != 0) {
    json += fmt::format(R"("version":{},)", schema.version);
  }
  if (schema.id != 0) {
    json += fmt::format(R"("id":{},)", schema.id);
  }
  if (!schema.guid.is_zero()) {
    json += fmt::format(R"("guid":"{}",)", schema_guid_text(schema.guid));
  }
  json += fmt::format(R"("schemaType":"{}",)", schema_format_name(schema.definition.format));
  std::vector<std::string> references;
  references.reserve(schema.definition.references.size());
  for (const SchemaReference& reference : schema.definition.references) {
    references.push_back(fmt::format(R"({{"name":{},"subject":{},"version":{}}})",
                                     json_string(reference.name), json_string(reference.subject),
                                     reference.version));
  }
  if (!references.empty()) {
    json += fmt::format(R"("references":[{}],)", fmt::join(references, ","));
  }
  return json + fmt::format(R"("schema":{}}})", json_string(schema.definition.text));
}

Result<RegisteredSchema> parse_registered_schema(std::string_view json) {
  const auto object = nlohmann::json::parse(json, nullptr, /*allow_exceptions=*/false);
  if (!object.is_object()) {
    return Error(Errc::kInvalidArgument, "the text is not a JSON object");
  }
  RegisteredSchema schema;
  WEIR_TRY_ASSIGN(schema.subject, registry_text_member(object, "subject"));
  WEIR_TRY_ASSIGN(schema.version, registry_number_member(object, "version"));
  WEIR_TRY_ASSIGN(schema.id, registry_number_member(object, "id"));
  WEIR_TRY_ASSIGN(const std::string guid, registry_text_member(object, "guid"));
  schema.guid = parse_schema_guid(guid).value_or(Uuid());
  WEIR_TRY_ASSIGN(const std::string format, registry_text_member(object, "schemaType"));
  if (!format.empty()) {
    WEIR_TRY_ASSIGN(schema.definition.format, parse_schema_format(format));
  }
  WEIR_TRY_ASSIGN(schema.definition.text, registry_text_member(object, "schema"));
  WEIR_TRY_ASSIGN(schema.definition.references, registry_references(object));
  return schema;
}

}  // namespace weir
