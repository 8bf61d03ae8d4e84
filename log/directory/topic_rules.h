#pragma once

#include "log/format/metadata/metadata_image.h"
#include "log/storage/partition/partition.h"

#include <string>
#include <string_view>
#include <vector>

namespace weir::log {

// Validation of topic changes, and the metadata records that carry them out. No I/O and no locks.

TopicDescription description_of(const TopicImage& topic);
// Settings that this version cannot parse are logged and replaced by defaults that delete nothing.
PartitionSettings partition_settings_of(const TopicImage& topic);

// `__consumer_offsets` or `__transaction_state`, with Kafka's settings.
TopicSpec internal_topic_spec(std::string_view name, std::int32_t partitions);

// Checks the name, the partition count and the settings.
Status check_topic_spec(const TopicSpec& spec);
// Errors: kTopicExists, kInvalidTopic (the name collides with another).
Status check_name_is_free(const MetadataImage& image, const std::string& name);
Status check_growth(const TopicImage& topic, std::int32_t partitions, OrderedGrowth ordered);
// Reports all problems at once. Stored settings are not validated again: they may come from a newer
// version, and must remain removable.
Status check_config_change(const TopicImage& topic, const TopicConfig& set,
                           const std::vector<std::string>& remove);
// The topic of a schema registry, which cannot be deleted while it is compacted, and can get neither
// more partitions nor retention.
inline constexpr std::string_view kSchemasTopic = "_schemas";
// Errors: kInvalidTopic.
Status check_topic_deletion(const TopicImage& topic);
// Kafka's POLICY_VIOLATION: records of a topic that is only compacted cannot be deleted.
Status check_policy_deletes(const TopicImage& topic);

// In the order of Kafka's controller: topic, settings, partitions.
std::vector<MetadataRecord> creation_records(const TopicSpec& spec, const Uuid& id,
                                             const std::vector<PartitionImage>& partitions);
std::vector<MetadataRecord> growth_records(const TopicImage& topic,
                                           const std::vector<PartitionImage>& added);
// The same outside a cluster, where `directory` holds the only replica.
std::vector<MetadataRecord> creation_records(const TopicSpec& spec, const Uuid& id,
                                             const Uuid& directory);
std::vector<MetadataRecord> growth_records(const TopicImage& topic, std::int32_t partitions,
                                           const Uuid& directory);
// Empty if nothing changes.
std::vector<MetadataRecord> config_change_records(const TopicImage& topic, const TopicConfig& set,
                                                  const std::vector<std::string>& remove);
std::vector<MetadataRecord> removal_records(const TopicImage& topic);

}  // namespace weir::log
