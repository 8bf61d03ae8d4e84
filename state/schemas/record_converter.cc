#include "state/schemas/topic_subjects.h"
#include "state/schemas/writer_schemas.h"

#include <weir/state/schemas/record_converter.h>
#include <weir/state/schemas/topic_aware_registry.h>

namespace weir {

struct RecordDecoder::Impl {
  state::WriterSchemas schemas;
};

RecordDecoder::RecordDecoder(SchemaRegistry& registry, RecordPart part)
    : RecordDecoder(registry, part, std::string_view()) {}
RecordDecoder::RecordDecoder(SchemaRegistry& registry, RecordPart part, std::string_view topic)
    : impl_(std::make_unique<Impl>(Impl{{registry, part, topic}})) {}
RecordDecoder::RecordDecoder(RecordDecoder&&) noexcept = default;
RecordDecoder& RecordDecoder::operator=(RecordDecoder&&) noexcept = default;
RecordDecoder::~RecordDecoder() = default;

Result<std::shared_ptr<const WriterSchema>> RecordDecoder::to_json(ByteView bytes,
                                                                   HeadersView headers,
                                                                   std::string& out) {
  WEIR_TRY_ASSIGN(const auto payload, impl_->schemas.read(bytes, headers));
  const std::shared_ptr<const WriterSchema>& schema = payload.entry->schema;
  const Status printed = schema->parsed->to_json(payload.bytes, schema->message_indexes, out);
  if (!printed.ok()) {
    return state::with_registry_hint(printed.error());
  }
  return schema;
}

Result<RecordEncoder> RecordEncoder::create(SchemaRegistry& registry,
                                            const RegisteredSchema& schema,
                                            const Options& options) {
  RecordEncoder encoder;
  encoder.part_ = options.part;
  WEIR_TRY_ASSIGN(encoder.schema_, ParsedSchema::parse(schema.definition, registry));
  WEIR_TRY_ASSIGN(encoder.message_indexes_, encoder.schema_->find_message(options.message));
  std::string& id =
      options.id_location == SchemaIdLocation::kPrefix ? encoder.prefix_ : encoder.header_;
  WEIR_TRY_ASSIGN(id, state::encode_schema_id(schema, schema.definition.format,
                                              encoder.message_indexes_, options.id_location));
  return encoder;
}

Result<RecordEncoder> RecordEncoder::for_topic(const SerdeEnvironment& environment,
                                               std::string_view topic,
                                               const std::optional<SchemaDefinition>& definition,
                                               Options options) {
  SchemaRegistry& registry = *environment.schema_registry;
  WEIR_TRY_ASSIGN(auto settings, state::SerdeSettings::parse(environment.settings, options.part));
  if (options.id_location == SchemaIdLocation::kHeader) {
    settings.id_location = options.id_location;
  }
  options.id_location = settings.id_location;
  std::string record_name = options.message;
  if (definition) {
    WEIR_TRY_ASSIGN(const ParsedSchemaHandle parsed, ParsedSchema::parse(*definition, registry));
    WEIR_TRY_ASSIGN(const auto indexes, parsed->find_message(options.message));
    record_name = parsed->record_name(indexes);
  }
  const state::TopicSubjects subjects(registry, settings, topic, options.part);
  WEIR_TRY_ASSIGN(const std::string subject, subjects.subject(record_name));
  if (!definition || settings.uses_latest_version) {
    WEIR_TRY_ASSIGN(const SchemaHandle latest, subjects.latest(subject));
    internal::note_schema_id(registry, topic, latest->id);
    return create(registry, *latest, options);
  }
  WEIR_TRY_ASSIGN(const SchemaHandle enrolled, subjects.enroll(subject, *definition));
  internal::note_schema_id(registry, topic, enrolled->id);
  return create(registry, {enrolled->id, enrolled->guid, subject, enrolled->version, *definition},
                options);
}

Status RecordEncoder::from_json(std::string_view json, std::string& out, Headers& headers) const {
  const std::size_t start = out.size();
  out += prefix_;
  if (Status written = schema_->from_json(json, message_indexes_, out); !written.ok()) {
    out.resize(start);
    return written;
  }
  headers.remove(state::schema_id_header(part_));
  if (!header_.empty()) {
    headers.add(state::schema_id_header(part_), ByteView(header_));
  }
  return {};
}

}  // namespace weir
