#include "state/schemas/derived_json_schema.h"
#include "state/schemas/json_format.h"
#include "state/schemas/serde_cache.h"

#include <weir/state/schemas/json_schema_serde.h>

#include <boost/core/demangle.hpp>
#include <fmt/format.h>

namespace weir {
namespace {

using internal::JsonSchemaType;
using state::JsonSchemaNode;
using state::JsonSchemaValidator;
using state::OutputSchema;
using state::SerdeCache;
using state::WriterSchemas;

// Without namespaces and template arguments.
std::string plain_type_name(const std::type_info& type) {
  std::string name = boost::core::demangle(type.name());
  name = name.substr(0, name.find_first_of("<["));
  return name.substr(name.rfind(':') + 1);
}

Result<ParsedSchemaHandle> parse_own_json_schema(const JsonSchemaType& type) {
  Result<ParsedSchemaHandle> parsed =
      ParsedSchema::parse({SchemaFormat::kJsonSchema, internal::json_schema_text(type), {}});
  if (!parsed.ok()) {
    return state::as_setup_error(parsed.error(), "the schema of " + plain_type_name(*type.type));
  }
  return parsed;
}

// The result keeps the schema alive.
Result<std::shared_ptr<const void>> shared_validator(const ParsedSchemaHandle& schema) {
  const Result<const JsonSchemaNode*> validator = state::checkable_json_schema(*schema);
  if (!validator.ok()) {
    return Error(Errc::kInvalidConfig,
                 validator.error().message() + "; set json.fail.invalid.schema to false");
  }
  return std::shared_ptr<const void>(schema, *validator);
}

// Does nothing without a validator.
Status validate_json(const std::shared_ptr<const void>& validator, ByteView json, Errc code) {
  if (validator == nullptr) {
    return {};
  }
  const Result<nlohmann::json> document = internal::parse_json_document(json);
  const Status valid = document.ok()
                           ? JsonSchemaValidator().validate(
                                 *static_cast<const JsonSchemaNode*>(validator.get()), *document)
                           : document.status();
  return valid.ok() ? Status() : Error(code, valid.error().message());
}

Result<const OutputSchema*> open_json_output(SerdeCache& cache, const JsonSchemaType& type) {
  if (const OutputSchema* const output = cache.find_output()) [[likely]] {
    return output;
  }
  SerdeCache::Latest chosen;
  WEIR_TRY_ASSIGN(chosen.parsed, parse_own_json_schema(type));
  WEIR_TRY_ASSIGN(const auto subject, cache.subjects().subject(chosen.parsed->record_name({})));
  const state::SerdeSettings& settings = cache.settings();
  if (settings.uses_latest_version) {
    WEIR_TRY_ASSIGN(chosen, cache.latest(subject));
  } else {
    WEIR_TRY_ASSIGN(
        chosen.registered,
        cache.subjects().enroll(subject, {SchemaFormat::kJsonSchema, chosen.parsed->text(), {}}));
  }
  // Every value matches the schema that was derived from its type.
  std::shared_ptr<const void> validator;
  if ((settings.uses_latest_version || !type.given.empty()) &&
      settings.validates_json.value_or(true)) {
    WEIR_TRY_ASSIGN(validator, shared_validator(chosen.parsed));
  }
  return cache.add_output(*chosen.registered, {}, std::move(validator));
}

}  // namespace

std::string internal::json_schema_text(const JsonSchemaType& type) {
  return type.shape == nullptr
             ? std::string(type.given)
             : state::derive_json_schema(type.shape(), plain_type_name(*type.type));
}

Result<ByteView> internal::read_registry_json(ByteView bytes, SerdeContext& context,
                                              const JsonSchemaType& type) {
  WEIR_TRY_ASSIGN(SerdeCache* const cache, SerdeCache::of(context, SchemaFormat::kJsonSchema));
  const auto prepare = [&](WriterSchemas::Entry& entry) -> Status {
    if (cache->settings().validates_json.value_or(!type.given.empty())) {
      WEIR_TRY_ASSIGN(const auto schema, type.given.empty()
                                             ? Result<ParsedSchemaHandle>(entry.schema->parsed)
                                             : parse_own_json_schema(type));
      WEIR_TRY_ASSIGN(entry.plan, shared_validator(schema));
    }
    return {};
  };
  WEIR_TRY_ASSIGN(const auto payload, cache->read(bytes, context.headers, prepare));
  WEIR_TRY(validate_json(payload.entry->plan, payload.bytes, Errc::kCorrupt));
  return payload.bytes;
}

Status internal::write_registry_json(const void* value, const JsonSchemaType& type,
                                     std::string& out, SerdeContext& context) {
  WEIR_TRY_ASSIGN(SerdeCache* const cache, SerdeCache::of(context, SchemaFormat::kJsonSchema));
  WEIR_TRY_ASSIGN(const OutputSchema* const output, open_json_output(*cache, type));
  cache->scratch().clear();
  try {
    type.write(value, cache->scratch());
  } catch (const SerdeError& cause) {
    return Error(Errc::kInvalidArgument, cause.what());
  }
  WEIR_TRY(validate_json(output->plan, cache->scratch(), Errc::kInvalidArgument));
  // A number that is not finite is written as a string, which the derived schema does not allow.
  if (const std::string_view json = cache->scratch();
      type.given.empty() && output->plan == nullptr &&
      (json.find("\"NaN\"") != std::string_view::npos ||
       json.find("Infinity\"") != std::string_view::npos)) {
    WEIR_TRY_ASSIGN(const ParsedSchemaHandle derived, parse_own_json_schema(type));
    WEIR_TRY_ASSIGN(const auto validator, shared_validator(derived));
    WEIR_TRY(validate_json(validator, json, Errc::kInvalidArgument));
  }
  SerdeCache::write(*output, cache->scratch(), out, context);
  return {};
}

Status internal::prepare_registry_json(const JsonSchemaType& type, SerdeContext& context) {
  WEIR_TRY_ASSIGN(SerdeCache* const cache, SerdeCache::of(context, SchemaFormat::kJsonSchema));
  return open_json_output(*cache, type).status();
}

}  // namespace weir
