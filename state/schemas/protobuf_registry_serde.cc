#include "state/schemas/protobuf_compatibility.h"
#include "state/schemas/protobuf_file.h"
#include "state/schemas/protobuf_format.h"
#include "state/schemas/protobuf_imports.h"
#include "state/schemas/serde_cache.h"

#include <weir/state/schemas/protobuf_registry_serde.h>

#include <fmt/format.h>
#include <google/protobuf/message.h>

namespace weir {
namespace {

namespace pb = google::protobuf;
using state::OutputSchema;
using state::SerdeCache;
using state::WriterSchemas;

using EnrolledImports = std::map<std::string, SchemaReference>;

// Each import becomes a subject that is named by its path.
Result<SchemaDefinition> define_protobuf_file(const state::TopicSubjects& subjects,
                                              const pb::FileDescriptor& file,
                                              EnrolledImports& enrolled) {
  SchemaDefinition definition{SchemaFormat::kProtobuf, state::serialize_protobuf_file(file), {}};
  for (int i = 0; i < file.dependency_count(); ++i) {
    const pb::FileDescriptor& imported = *file.dependency(i);
    const std::string path(imported.name());
    if (state::is_known_protobuf_import(path)) {
      continue;
    }
    if (!enrolled.contains(path)) {
      WEIR_TRY_ASSIGN(const auto inner, define_protobuf_file(subjects, imported, enrolled));
      WEIR_TRY_ASSIGN(enrolled[path], subjects.enroll_reference(path, inner));
    }
    definition.references.push_back(enrolled[path]);
  }
  return definition;
}

Result<const OutputSchema*> open_latest_protobuf(SerdeCache& cache, const pb::Descriptor& type,
                                                 const std::string& subject) {
  WEIR_TRY_ASSIGN(const SerdeCache::Latest latest, cache.latest(subject));
  const pb::FileDescriptor& file = state::protobuf_file_of(*latest.parsed);
  const pb::Descriptor* const target = file.pool()->FindMessageTypeByName(type.full_name());
  const std::vector<std::string> problems =
      target != nullptr && target->file() == &file
          ? state::protobuf_coverage_problems(*target, type)
          : std::vector<std::string>{"it has no such message"};
  if (target == nullptr || !problems.empty()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("cannot write message {} with the latest version of subject {}: {}; "
                             "generate the class from that version",
                             type.full_name(), subject, problems.front()));
  }
  return cache.add_output(*latest.registered, state::indexes_of(*target), nullptr);
}

Result<const OutputSchema*> open_protobuf_output(SerdeCache& cache, const pb::Descriptor& type) {
  if (const OutputSchema* const output = cache.find_output()) [[likely]] {
    return output;
  }
  WEIR_TRY_ASSIGN(const std::string subject, cache.subjects().subject(type.full_name()));
  if (cache.settings().uses_latest_version) {
    return open_latest_protobuf(cache, type, subject);
  }
  EnrolledImports enrolled;
  WEIR_TRY_ASSIGN(const SchemaDefinition definition,
                  define_protobuf_file(cache.subjects(), *type.file(), enrolled));
  WEIR_TRY_ASSIGN(const SchemaHandle registered, cache.subjects().enroll(subject, definition));
  return cache.add_output(*registered, state::indexes_of(type), nullptr);
}

// A parser accepts nearly any message as any other, with default values for what does not fit.
Status check_written_message(const WriterSchema& schema, const pb::Descriptor& type) {
  const pb::Descriptor& written =
      *state::message_at(state::protobuf_file_of(*schema.parsed), schema.message_indexes);
  if (written.full_name() != type.full_name()) {
    return Error(Errc::kCorrupt,
                 fmt::format("the record is a message {} of {}, but the serde reads {}; use the "
                             "class of that message, with the same package",
                             written.full_name(), state::schema_title(*schema.registered),
                             type.full_name()));
  }
  const std::vector<std::string> problems = state::protobuf_encoding_problems(type, written);
  if (!problems.empty()) {
    return Error(Errc::kCorrupt,
                 fmt::format("cannot read {}: {}; generate the class from a compatible schema",
                             state::schema_title(*schema.registered), problems.front()));
  }
  return {};
}

}  // namespace

Status internal::read_registry_protobuf(ByteView bytes, SerdeContext& context,
                                        pb::Message& message) {
  const auto prepare = [&message](const WriterSchemas::Entry& entry) {
    return check_written_message(*entry.schema, *message.GetDescriptor());
  };
  WEIR_TRY_ASSIGN(SerdeCache* const cache, SerdeCache::of(context, SchemaFormat::kProtobuf));
  WEIR_TRY_ASSIGN(const auto payload, cache->read(bytes, context.headers, prepare));
  WEIR_TRY(read_protobuf(payload.bytes, message));
  if (context.is_key) {  // so that equal keys have equal bytes
    message.DiscardUnknownFields();
  }
  return {};
}

Status internal::write_registry_protobuf(const pb::Message& message, std::string& out,
                                         SerdeContext& context) {
  WEIR_TRY_ASSIGN(SerdeCache* const cache, SerdeCache::of(context, SchemaFormat::kProtobuf));
  WEIR_TRY_ASSIGN(const OutputSchema* const output,
                  open_protobuf_output(*cache, *message.GetDescriptor()));
  cache->scratch().clear();
  try {
    write_protobuf(message, cache->scratch());
  } catch (const SerdeError& cause) {
    return Error(Errc::kInvalidArgument, cause.what());
  }
  SerdeCache::write(*output, cache->scratch(), out, context);
  return {};
}

Status internal::prepare_registry_protobuf(const pb::Descriptor& type, SerdeContext& context) {
  WEIR_TRY_ASSIGN(SerdeCache* const cache, SerdeCache::of(context, SchemaFormat::kProtobuf));
  return open_protobuf_output(*cache, type).status();
}

}  // namespace weir
