#include "operators/commit/state_topics.h"

#include "operators/commit/internal_topic_settings.h"
#include "operators/commit/lane_map_topic.h"

#include <weir/operators/internal/session_families.h>
#include <weir/runtime/internal/topic_adoption.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

namespace weir::internal {
namespace {

// Every instance notices a growth, so another may be first.
Status grow_internal_topic(Admin& admin, const TopicDescription& topic, std::int32_t partitions) {
  if (topic.partitions >= partitions) {
    return {};
  }
  Status grown = admin.grow_topic(topic.name, partitions);
  // Its new partitions may have no leader yet, so the refusal of the count has to suffice.
  const bool is_large_enough = grown.ok() || grown.error().code() == Errc::kInvalidArgument ||
                               admin.offsets({topic.name, PartitionId(partitions - 1)}).ok();
  return is_large_enough ? Status() : grown;
}

}  // namespace

TopicConfig with_durability(TopicConfig config, const std::string& durability) {
  if (durability != "fsync") {
    config.emplace("weir.durability", durability);
  }
  return config;
}

TopicSpec changelog_spec(const std::string& name, ChangelogKind kind, std::int32_t partitions,
                         const std::string& durability) {
  TopicSpec spec{
      name, partitions,
      with_durability({{"cleanup.policy", "compact"}, {"message.timestamp.type", "CreateTime"}},
                      durability)};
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
    return Error(created.error())
        .with_context(fmt::format("create internal topic {} with {} partition(s) and {}", spec.name,
                                  spec.partitions, settings_text(spec.config)));
  }
  return {};
}

Status ensure_state_topic(Admin& admin, const std::string& name, std::int32_t partitions,
                          const std::string& durability, std::int32_t replication_factor) {
  const Result<TopicDescription> found = admin.describe_topic(name);
  if (found.ok()) {
    WEIR_TRY(correct_changelog_settings(admin, name));
    return grow_internal_topic(admin, *found, partitions);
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

Status ensure_families_topic(Admin& admin, const std::string& name, std::int32_t families,
                             std::int32_t replication_factor) {
  const Result<TopicDescription> found = admin.describe_topic(name);
  if (found.ok() && found->partitions <= families) {
    return grow_internal_topic(admin, *found, families);
  }
  Status removed = found.ok() ? admin.delete_topic(name) : found.status();
  if (!removed.ok() && removed.error().code() != Errc::kUnknownTopic) {
    return removed;
  }
  return create_if_missing(admin, {name, families, {}, replication_factor});
}

}  // namespace weir::internal
