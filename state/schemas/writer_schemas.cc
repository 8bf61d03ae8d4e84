#include "state/schemas/writer_schemas.h"

#include <weir/runtime/logger.h>
#include <weir/state/schemas/topic_aware_registry.h>
#include <weir/state/serde_context.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

namespace weir::state {

Error with_registry_hint(const Error& error) {
  return Error(error.code(), error.message() +
                                 "; check that the schema registry (schema.registry.url) is the "
                                 "one that the topic's producers use");
}

Error as_setup_error(const Error& error, std::string_view context) {
  return Error(is_serde_outage(error.code()) ? error.code() : Errc::kInvalidConfig, error.message())
      .with_context(context);
}

Result<WriterSchemas::Payload> WriterSchemas::read(ByteView bytes, HeadersView headers) {
  WEIR_TRY_ASSIGN(SchemaFrame frame, read_schema_frame(bytes, headers, part_));
  Known* known = nullptr;
  if (const auto cached = known_.find(frame.id); cached != known_.end()) {
    known = &cached->second;
  } else {
    WEIR_TRY_ASSIGN(known, fetch(frame.id));
  }
  indexes_.clear();
  if (known->parsed->format() == SchemaFormat::kProtobuf) {
    WEIR_TRY(
        take_message_indexes(frame.header_rest ? *frame.header_rest : frame.payload, indexes_));
  }
  if (const auto entry = known->entries.find(indexes_); entry != known->entries.end()) {
    return Payload{&entry->second, frame.payload};
  }
  WEIR_TRY_ASSIGN(Entry* const entry, add_entry(*known, frame.id));
  return Payload{entry, frame.payload};
}

Result<WriterSchemas::Known*> WriterSchemas::fetch(const SchemaId& id) {
  if (id.guid.is_zero() && id.number == 0) {
    return Error(Errc::kCorrupt,
                 "0 is not a schema id, so the bytes are probably a plain number; read them as "
                 "one, for example with --value-format long or --key-format long");
  }
  // Registries answer a request for an id that is not positive with all kinds of errors.
  Result<SchemaHandle> found = Error(Errc::kNotFound, "");
  if (!id.guid.is_zero()) {
    found = registry_.schema_by_guid(id.guid);
  } else if (id.number > 0) {
    found = registry_.schema_by_id(id.number);
  }
  if (!found.ok() && found.error().code() == Errc::kNotFound) {
    return with_registry_hint(Error(
        Errc::kCorrupt, fmt::format("the schema registry has no schema with {}", id.to_string())));
  }
  const std::string context = fmt::format("cannot load the schema with {}", id.to_string());
  if (!found.ok()) {
    return as_setup_error(found.error(), context);
  }
  const auto parsed = ParsedSchema::parse((*found)->definition, registry_);
  if (!parsed.ok()) {
    return as_setup_error(parsed.error(), context);
  }
  if (known_.size() >= kSchemasMax) {
    known_.clear();
  }
  return &known_.emplace(id, Known{*found, *parsed}).first->second;
}

Result<WriterSchemas::Entry*> WriterSchemas::add_entry(Known& known, const SchemaId& id) {
  if (!indexes_.empty() && known.parsed->record_name(indexes_).empty()) {
    return Error(Errc::kCorrupt,
                 fmt::format("the schema with {} has no message at the indexes [{}]; some old "
                             "clients write them in reverse order, so update the producer",
                             id.to_string(), fmt::join(indexes_, ",")));
  }
  Entry& entry = known.entries[indexes_];
  entry.schema =
      std::make_shared<const WriterSchema>(WriterSchema{known.registered, known.parsed, indexes_});
  if (id.guid.is_zero()) {  // a GUID names the same schema in every registry
    weir::internal::note_schema_id(registry_, topic_, id.number);
    warn_if_foreign(*entry.schema);
  }
  return &entry;
}

// The built-in registry always names a subject. Dead letters keep the ids of their own topics.
void WriterSchemas::warn_if_foreign(const WriterSchema& schema) const {
  const RegisteredSchema& registered = *schema.registered;
  if (subjects_ == Subjects::kAny || topic_.empty() || topic_.ends_with(".dlq") ||
      registered.subject.empty()) {
    return;
  }
  const std::array<std::string, 2> own = {
      topic_ + (part_ == RecordPart::kKey ? "-key" : "-value"),
      topic_ + "-" + schema.parsed->record_name(schema.message_indexes)};
  const auto may_have_it = [&](const std::string& subject) {
    const Result<SchemaHandle> found = registry_.look_up(subject, registered.definition);
    return found.ok() || found.error().code() != Errc::kNotFound;
  };
  if (std::ranges::count(own, registered.subject) == 0 && std::ranges::none_of(own, may_have_it)) {
    WEIR_WARN(
        "schema id {} of a record of topic {} belongs to subject {}, so the record may be misread; "
        "set schema.registry.url or --schema-registry to the registry of its producer, or, if the "
        "schema is right, register it under {}",
        registered.id, topic_, registered.subject, own.front());
  }
}

}  // namespace weir::state
