#pragma once

#include <weir/state/schemas/schema_registry.h>

#include <cstdint>
#include <string>
#include <string_view>

/// @file
/// Internal: notices that the schema ids of a topic belong to another registry.

namespace weir::internal {

// A registry that knows the log of its topics. Both functions log a mismatch, and ignore errors.
class TopicAwareRegistry : public SchemaRegistry {
 public:
  // Why the topic's ids seem to be another registry's; empty if nothing says so. Changes nothing.
  virtual std::string find_mismatch(std::string_view topic) = 0;
  // Call it before the first record of the topic with this id is read or written.
  virtual void note_id(std::string_view topic, std::int32_t id) = 0;
};

inline std::string find_registry_mismatch(SchemaRegistry& registry, std::string_view topic) {
  auto* const aware = dynamic_cast<TopicAwareRegistry*>(&registry);
  return aware == nullptr || topic.empty() ? std::string() : aware->find_mismatch(topic);
}

inline void note_schema_id(SchemaRegistry& registry, std::string_view topic, std::int32_t id) {
  auto* const aware = dynamic_cast<TopicAwareRegistry*>(&registry);
  if (aware != nullptr && !topic.empty() && id > 0) {
    aware->note_id(topic, id);
  }
}

}  // namespace weir::internal
