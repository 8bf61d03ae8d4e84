#include "state/schemas/topic_subjects.h"

#include "state/schemas/writer_schemas.h"

#include <fmt/format.h>

namespace weir::state {

Result<std::string> TopicSubjects::subject(std::string_view record_name) const {
  const char* const side = part_ == RecordPart::kKey ? "key" : "value";
  if (settings_.subject_strategy == SubjectStrategy::kTopic) {
    return fmt::format("{}-{}", topic_, side);
  }
  if (record_name.empty()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("{0}.subject.name.strategy needs a record name, but there is none for "
                             "the {0}s of topic {1}; use a schema with a name or title, or "
                             "TopicNameStrategy",
                             side, topic_));
  }
  return settings_.subject_strategy == SubjectStrategy::kRecord
             ? std::string(record_name)
             : fmt::format("{}-{}", topic_, record_name);
}

Result<SchemaHandle> TopicSubjects::enroll(const std::string& subject,
                                           const SchemaDefinition& definition) const {
  Result<SchemaHandle> found = settings_.registers_schemas
                                   ? registry_.register_schema(subject, definition)
                                   : registry_.look_up(subject, definition);
  if (!found.ok() && found.error().code() == Errc::kNotFound && !settings_.registers_schemas) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("subject {} does not have the schema for topic {}, and "
                             "auto.register.schemas is false; set use.latest.version, or register "
                             "this schema: {}",
                             subject, topic_, definition.text));
  }
  if (found.ok() && settings_.id_location == SchemaIdLocation::kHeader &&
      (*found)->guid.is_zero()) {
    found = registry_.look_up(subject, definition);
  }
  if (!found.ok()) {
    return as_setup_error(
        found.error(), fmt::format("cannot {} the schema of subject {}",
                                   settings_.registers_schemas ? "register" : "look up", subject));
  }
  return found;
}

Result<SchemaHandle> TopicSubjects::latest(const std::string& subject) const {
  Result<SchemaHandle> found = registry_.schema_version(subject, SchemaRegistry::kLatestVersion);
  if (!found.ok() && found.error().code() == Errc::kNotFound) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("subject {0} has no latest version to write topic {1} with; register "
                             "one with: weir schema register {0} FILE",
                             subject, topic_));
  }
  if (!found.ok()) {
    return as_setup_error(found.error(),
                          fmt::format("cannot load the latest version of subject {}", subject));
  }
  return found;
}

Result<SchemaReference> TopicSubjects::enroll_reference(const std::string& name,
                                                        const SchemaDefinition& definition) const {
  Result<SchemaHandle> found = enroll(name, definition);
  WEIR_TRY(found.status());
  if ((*found)->version == 0) {
    found = registry_.look_up(name, definition);
  }
  if (!found.ok()) {
    return as_setup_error(found.error(),
                          fmt::format("cannot find the version of subject {}", name));
  }
  return SchemaReference{.name = name, .subject = name, .version = (*found)->version};
}

}  // namespace weir::state
