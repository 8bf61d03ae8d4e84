#pragma once

#include <weir/runtime/backend.h>

#include <string>

// Creates internal topics.

namespace weir::internal {

enum class ChangelogKind { kStore, kSessions };

// Sets weir.durability unless it is the default, because Kafka rejects the setting when MirrorMaker
// copies it.
TopicConfig with_durability(TopicConfig config, const std::string& durability);
TopicSpec changelog_spec(const std::string& name, ChangelogKind kind, std::int32_t partitions,
                         const std::string& durability);
Status create_if_missing(Admin& admin, const TopicSpec& spec);
// Creates a compacted topic, or corrects its settings and grows it to `partitions`.
Status ensure_state_topic(Admin& admin, const std::string& name, std::int32_t partitions,
                          const std::string& durability, std::int32_t replication_factor = -1);
// The same for the lane maps of `input`. They are as durable as the offsets that they belong to.
Status ensure_lane_map_topic(Admin& admin, const std::string& group, const std::string& input,
                             std::int32_t replication_factor);

}  // namespace weir::internal
