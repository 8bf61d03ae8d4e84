#pragma once

#include "state/schemas/serde_settings.h"

#include <string>
#include <string_view>

namespace weir::state {

// Chooses the registered schema that the keys or values of a topic are written with.
//
// Errors: the registry's outages; otherwise kInvalidConfig.
class TopicSubjects {
 public:
  TopicSubjects(SchemaRegistry& registry, const SerdeSettings& settings, std::string_view topic,
                RecordPart part)
      : registry_(registry), settings_(settings), topic_(topic), part_(part) {}

  const std::string& topic() const { return topic_; }
  Result<std::string> subject(std::string_view record_name) const;
  // Registers the schema or, without auto.register.schemas, looks it up.
  Result<SchemaHandle> enroll(const std::string& subject, const SchemaDefinition& definition) const;
  Result<SchemaHandle> latest(const std::string& subject) const;
  // Like enroll(), and also finds the version, which a registry may omit from its answer.
  Result<SchemaReference> enroll_reference(const std::string& name,
                                           const SchemaDefinition& definition) const;

 private:
  SchemaRegistry& registry_;
  const SerdeSettings settings_;
  const std::string topic_;
  const RecordPart part_;
};

}  // namespace weir::state
