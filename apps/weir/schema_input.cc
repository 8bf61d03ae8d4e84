#include "apps/weir/schema_input.h"

#include "apps/lib/input/json/json_splitter.h"
#include "apps/lib/input/text/escape.h"
#include "apps/weir/schema_commands.h"

#include <weir/state/schemas/topic_aware_registry.h>
#include <weir/state/topic_serde.h>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>

namespace weir::cli {
namespace {

std::string_view serde_setting(const SerdeEnvironment& environment, const std::string& name) {
  const auto found = environment.settings.find(name);
  return found != environment.settings.end() ? found->second : std::string_view();
}

// The one that RecordEncoder::for_topic() chooses, which also checks the setting.
std::string subject_for(const SerdeEnvironment& environment, const std::string& topic,
                        RecordPart part, const std::string& record_name) {
  const std::string side = part == RecordPart::kKey ? "key" : "value";
  const std::string_view strategy = serde_setting(environment, side + ".subject.name.strategy");
  if (!strategy.ends_with("RecordNameStrategy")) {
    return topic + '-' + side;
  }
  return strategy.ends_with("TopicRecordNameStrategy") ? topic + '-' + record_name : record_name;
}

// The JSON of an object's member, or nothing.
std::string json_member_of(std::string_view object, std::string_view name) {
  exporting::TextArena arena;
  std::vector<ExportMember> members;
  const bool is_json = exporting::JsonSplitter(arena).split(object, members).ok();
  const auto found = std::ranges::find(members, name, &ExportMember::name);
  return std::string(is_json && found != members.end() ? found->value.json : "");
}

// Whether the `enum` or `const` of a JSON Schema has strings, and otherwise only null.
bool lists_only_strings(std::string_view schema) {
  const nlohmann::json values =
      nlohmann::json::parse(json_member_of(schema, "enum"), nullptr, false);
  return json_member_of(schema, "const").starts_with('"') ||
         (values.is_array() && std::ranges::all_of(values, [](const nlohmann::json& value) {
            return value.is_string() || value.is_null();
          }));
}

}  // namespace

Result<SchemaInput::Field> SchemaInput::open_field(const SerdeEnvironment& environment,
                                                   const std::string& topic,
                                                   const std::string& schema,
                                                   const RecordEncoder::Options& options) {
  Field field;
  field.subject = subject_for(environment, topic, options.part, options.message);
  field.message = options.message;
  if (schema == "latest") {
    WEIR_TRY_ASSIGN(field.encoder,
                    RecordEncoder::for_topic(environment, topic, std::nullopt, options));
    return field;
  }
  std::int32_t id = 0;
  const char* const end = schema.data() + schema.size();
  if (std::from_chars(schema.data(), end, id).ptr == end) {
    WEIR_TRY_ASSIGN(const SchemaHandle found, environment.schema_registry->schema_by_id(id));
    field.definition = found->definition;
    weir::internal::note_schema_id(*environment.schema_registry, topic, id);
    WEIR_TRY_ASSIGN(field.encoder,
                    RecordEncoder::create(*environment.schema_registry, *found, options));
    return field;
  }
  if (!schema.ends_with(".avsc") && !schema.ends_with(".proto") && !schema.ends_with(".json")) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("'{}' does not name a schema; give latest, a schema id, or a file "
                             "that ends in .avsc, .proto or .json",
                             escaped(schema)));
  }
  SchemaOptions file;
  file.file = schema;
  WEIR_TRY_ASSIGN(field.definition, read_schema_arguments(file));
  WEIR_TRY_ASSIGN(field.encoder,
                  RecordEncoder::for_topic(environment, topic, field.definition, options));
  if (serde_setting(environment, "use.latest.version").ends_with("true")) {
    WEIR_TRY_ASSIGN(const ParsedSchemaHandle parsed,
                    ParsedSchema::parse(*field.definition, *environment.schema_registry));
    WEIR_TRY_ASSIGN(const auto indexes, parsed->find_message(options.message));
    field.subject = subject_for(environment, topic, options.part, parsed->record_name(indexes));
    field.definition.reset();
  }
  return field;
}

Result<SchemaInput> SchemaInput::open(const SchemaInputOptions& options, const std::string& topic,
                                      Backend& log) {
  SchemaInput input;
  if (options.is_bare) {
    for (const auto& [given, field] :
         {std::pair(&options.key, &input.key_), {&options.value, &input.value_}}) {
      if (!given->schema.empty()) {
        WEIR_TRY_ASSIGN(field->bare, BareSchema::read(given->schema, given->message));
      }
    }
    return input;
  }
  WEIR_TRY_ASSIGN(const SerdeEnvironment environment, open_registry(options.registry, log));
  const SchemaIdLocation location =
      options.id_in_header ? SchemaIdLocation::kHeader : SchemaIdLocation::kPrefix;
  input.registry_ = environment.schema_registry;
  if (!options.key.schema.empty()) {
    WEIR_TRY_ASSIGN(input.key_, open_field(environment, topic, options.key.schema,
                                           {RecordPart::kKey, location, options.key.message}));
  }
  if (!options.value.schema.empty()) {
    WEIR_TRY_ASSIGN(input.value_,
                    open_field(environment, topic, options.value.schema,
                               {RecordPart::kValue, location, options.value.message}));
  }
  return input;
}

Result<BareSchema> SchemaInput::schema_of(const Field& field) const {
  if (field.bare) {
    return *field.bare;
  }
  SchemaDefinition definition = field.definition.value_or(SchemaDefinition());
  if (!field.definition) {
    WEIR_TRY_ASSIGN(const SchemaHandle latest,
                    registry_->schema_version(field.subject, SchemaRegistry::kLatestVersion));
    definition = latest->definition;
  }
  WEIR_TRY_ASSIGN(const ParsedSchemaHandle parsed, ParsedSchema::parse(definition, *registry_));
  WEIR_TRY_ASSIGN(const auto indexes, parsed->find_message(field.message));
  return BareSchema{std::move(definition), parsed, indexes};
}

Result<SchemaLayout> SchemaInput::layout(RecordPart part) const {
  const Field& field = part == RecordPart::kKey ? key_ : value_;
  if (!field.encoder && !field.bare) {
    return SchemaLayout();
  }
  WEIR_TRY_ASSIGN(const BareSchema schema, schema_of(field));
  const SchemaDefinition& definition = schema.definition;
  SchemaLayout layout{definition.format, schema.parsed->fields(schema.message_indexes), {}};
  if (definition.format == SchemaFormat::kJsonSchema) {
    layout.required = json_member_of(definition.text, "required");
    const std::string properties = json_member_of(definition.text, "properties");
    for (SchemaField& property : layout.fields) {
      if (property.type == SchemaField::Type::kJson &&
          lists_only_strings(json_member_of(properties, property.name))) {
        property.type = SchemaField::Type::kString;
      }
    }
  }
  return layout;
}

Status SchemaInput::encode(NullableBytes& key, NullableBytes& value, HeadersView& headers,
                           const Alternatives& alternatives) {
  headers_ = Headers(headers);
  if (Status encoded = encode_field(key_, key, alternatives.key); !encoded.ok()) {
    return std::move(encoded).error().with_context("key");
  }
  WEIR_TRY(encode_field(value_, value, alternatives.value));
  headers = headers_.view();
  return {};
}

Status SchemaInput::convert(Field& field, std::string_view json) {
  field.bytes.clear();
  if (field.encoder) {
    return field.encoder->from_json(json, field.bytes, headers_);
  }
  headers_.remove(&field == &key_ ? weir::internal::kKeySchemaIdHeader
                                  : weir::internal::kValueSchemaIdHeader);
  return field.bare ? field.bare->parsed->from_json(json, field.bare->message_indexes, field.bytes)
                    : Status();
}

Status SchemaInput::encode_field(Field& field, NullableBytes& bytes,
                                 std::optional<std::string_view> alternative) {
  if ((!field.encoder && !field.bare) || bytes.is_null()) {
    return {};
  }
  Status encoded = convert(field, alternative.value_or(bytes.view()));
  // A JSON string can hold the document, as in the output of `weir consume -o json`.
  if (!encoded.ok() && alternative && alternative->starts_with('"')) {
    encoded = convert(field, bytes.view());
  }
  if (!encoded.ok() && encoded.error().code() == Errc::kInvalidArgument) {
    return Error(Errc::kInvalidRecord, escaped(encoded.error().message()));
  }
  bytes = ByteView(field.bytes);
  return encoded;
}

}  // namespace weir::cli
