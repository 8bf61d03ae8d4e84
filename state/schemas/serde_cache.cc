#include "state/schemas/serde_cache.h"

#include <weir/state/schemas/topic_aware_registry.h>

#include <fmt/format.h>

namespace weir::state {
namespace {

RecordPart part_of(const SerdeContext& context) {
  return context.is_key ? RecordPart::kKey : RecordPart::kValue;
}

}  // namespace

SerdeCache::SerdeCache(const SerdeContext& context, const SerdeSettings& settings,
                       SchemaFormat format)
    : registry_(context.environment->schema_registry),
      settings_(settings),
      format_(format),
      subjects_(*registry_, settings, context.topic, part_of(context)),
      writers_(*registry_, part_of(context), context.topic,
               settings.subject_strategy == SubjectStrategy::kRecord
                   ? WriterSchemas::Subjects::kAny
                   : WriterSchemas::Subjects::kOfTopic) {}

Status SerdeCache::create(SerdeContext& context, SchemaFormat format) {
  if (context.environment == nullptr || context.environment->schema_registry == nullptr) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("the serde for the {}s of topic {} needs a schema registry; open one with "
                    "weir::open_schema_registry() and set schema_registry in the application's "
                    "options, or in the serde_environment of a producer or consumer",
                    context.is_key ? "key" : "value", context.topic));
  }
  WEIR_TRY_ASSIGN(const SerdeSettings settings,
                  SerdeSettings::parse(context.environment->settings, part_of(context)));
  context.cache = std::make_shared<SerdeCache>(context, settings, format);
  return {};
}

Status SerdeCache::check_format(const WriterSchema& schema) const {
  if (schema.parsed->format() == format_) {
    return {};
  }
  return Error(
      Errc::kCorrupt,
      fmt::format("{} has type {}, but the serde reads {}; choose the serde for that "
                  "type",
                  schema_title(*schema.registered), schema_format_name(schema.parsed->format()),
                  schema_format_name(format_)));
}

// The usual cause is a mistake in the program, for which `continue` would skip the whole topic.
Status SerdeCache::apply_mismatch_setting(Status verdict) const {
  if (verdict.ok() || verdict.error().code() != Errc::kCorrupt) {
    return verdict;
  }
  Error mismatch = with_registry_hint(verdict.error());
  if (settings_.is_mismatch_bad_record) {
    return mismatch;
  }
  return Error(Errc::kInvalidConfig,
               mismatch.message() +
                   " (weir.schema.mismatch=bad_record leaves such records to the error policy)");
}

Result<const OutputSchema*> SerdeCache::add_output(const RegisteredSchema& schema,
                                                   MessageIndexes indexes,
                                                   std::shared_ptr<const void> plan,
                                                   std::string_view key) {
  OutputSchema output;
  output.plan = std::move(plan);
  WEIR_TRY_ASSIGN(output.prefix,
                  encode_schema_id(schema, format_, indexes, SchemaIdLocation::kPrefix));
  if (settings_.id_location == SchemaIdLocation::kHeader) {
    const Result<std::string> header =
        encode_schema_id(schema, format_, indexes, SchemaIdLocation::kHeader);
    if (!header.ok()) {
      return as_setup_error(header.error(), "cannot use HeaderSchemaIdSerializer");
    }
    output.header = *header;
  }
  weir::internal::note_schema_id(*registry_, subjects_.topic(), schema.id);
  if (outputs_.size() >= kOutputsMax) {
    outputs_.clear();
  }
  return &outputs_.insert_or_assign(std::string(key), std::move(output)).first->second;
}

Result<SerdeCache::Latest> SerdeCache::latest(const std::string& subject) const {
  WEIR_TRY_ASSIGN(const SchemaHandle registered, subjects_.latest(subject));
  if (registered->definition.format != format_) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("the latest version of subject {} has type {}, but the serde writes "
                             "{}; choose the serde for that type",
                             subject, schema_format_name(registered->definition.format),
                             schema_format_name(format_)));
  }
  const Result<ParsedSchemaHandle> parsed = ParsedSchema::parse(registered->definition, *registry_);
  if (!parsed.ok()) {
    return as_setup_error(parsed.error(),
                          fmt::format("cannot load the latest version of subject {}", subject));
  }
  return Latest{registered, *parsed};
}

void SerdeCache::write(const OutputSchema& schema, ByteView payload, std::string& out,
                       SerdeContext& context) {
  if (schema.header.empty() || context.added_headers == nullptr) {
    out += schema.prefix;
  } else {
    context.added_headers->add(schema_id_header(part_of(context)), ByteView(schema.header));
  }
  out += payload;
}

std::string schema_title(const RegisteredSchema& schema) {
  const SchemaId id{schema.id, schema.id == 0 ? schema.guid : Uuid()};
  return "the schema with " + id.to_string();
}

}  // namespace weir::state
