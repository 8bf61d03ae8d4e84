#include "operators/commit/state_topics.h"

#include "operators/commit/lane_map_topic.h"

#include <weir/runtime/logger.h>

namespace weir::internal {

TopicSpec changelog_spec(const std::string& name, ChangelogKind kind, std::int32_t partitions,
                         const std::string& durability) {
  TopicSpec spec{name,
                 partitions,
                 {{"cleanup.policy", "compact"},
                  {"message.timestamp.type", "CreateTime"},
                  {"weir.durability", durability}}};
  if (kind == ChangelogKind::kSessions) {
    // State has the timestamps of its input records, so the topic must accept any.
    spec.config.emplace("message.timestamp.after.max.ms", std::to_string(INT64_MAX));
  }
  return spec;
}

Status create_if_missing(Admin& admin, const TopicSpec& spec) {
  const Result<TopicDescription> created = admin.create_topic(spec);
  if (created.ok()) {
    WEIR_DEBUG("internal topic created topic={} partitions={}", spec.name, spec.partitions);
  } else if (created.error().code() != Errc::kTopicExists) {
    return Error(created.error()).with_context("create internal topic " + spec.name);
  }
  return {};
}

Status ensure_state_topic(Admin& admin, const std::string& name, std::int32_t partitions,
                          const std::string& durability, std::int32_t replication_factor) {
  const Result<TopicDescription> found = admin.describe_topic(name);
  if (found.ok()) {
    return found->partitions < partitions ? admin.grow_topic(name, partitions) : Status();
  }
  if (found.error().code() != Errc::kUnknownTopic) {
    return found.status();
  }
  TopicSpec spec = changelog_spec(name, ChangelogKind::kSessions, partitions, durability);
  spec.replication_factor = replication_factor;
  return create_if_missing(admin, spec);
}

Status ensure_lane_map_topic(Admin& admin, const std::string& group, const std::string& input,
                             std::int32_t replication_factor) {
  WEIR_TRY_ASSIGN(const TopicDescription topic, admin.describe_topic(input));
  return ensure_state_topic(admin, lane_map_topic_of(group, input), topic.partitions, "fsync",
                            replication_factor);
}

}  // namespace weir::internal
