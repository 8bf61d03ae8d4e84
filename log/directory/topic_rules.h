#pragma once

#include "log/format/metadata/metadata_image.h"
#include "log/storage/partition/partition.h"

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::log {

// Validation of topic changes, and the metadata records that carry them out. No I/O and no locks.

TopicDescription description_of(const TopicImage& topic);
// Settings that this version cannot parse are logged and replaced by defaults that delete nothing.
PartitionSettings partition_settings_of(const TopicImage& topic);

// `__consumer_offsets`, `__transaction_state` or `__share_group_state`, with Kafka's settings.
TopicSpec internal_topic_spec(std::string_view name, std::int32_t partitions);

// The topic of a schema registry, which cannot be deleted while it is compacted, and can get neither
// more partitions nor retention.
inline constexpr std::string_view kSchemasTopic = "_schemas";
// Kafka's POLICY_VIOLATION: records of a topic that is only compacted cannot be deleted.
Status check_policy_deletes(const TopicImage& topic);

// These two refuse an internal topic, also one that does not exist yet. Errors: kInvalidTopic.
Status check_name_may_grow(const std::string& name);
Status check_name_may_be_deleted(const std::string& name);

// Chooses the replicas of `count` new partitions. It is called only if the change is otherwise valid.
using PartitionPlacement = std::function<Result<std::vector<PartitionImage>>(std::int32_t count)>;
// Outside a cluster, `directory` holds the only replica.
PartitionPlacement standalone_placement(const Uuid& directory);

// Each of these returns the records of one change, or why it is refused. Both controllers use them,
// also to validate a change without making it.
using PlannedRecords = Result<std::vector<MetadataRecord>>;

// Errors: kTopicExists, kInvalidTopic, kInvalidArgument (the partition count), kInvalidConfig.
PlannedRecords plan_topic_creation(const MetadataImage& image, const TopicSpec& spec,
                                   const Uuid& id, const PartitionPlacement& place);
// With weir.key.hash, this announces an ordered growth. Errors: kInvalidTopic, kInvalidArgument.
PlannedRecords plan_topic_growth(const MetadataImage& image, const TopicImage& topic,
                                 std::int32_t partitions, OrderedGrowth ordered,
                                 const PartitionPlacement& place);
// Gives the topic the partitions and the record of growth that it had in a later copy of the log.
PlannedRecords plan_growth_adoption(const TopicImage& topic, std::int32_t partitions,
                                    const TopicConfig& config, const PartitionPlacement& place);
// Errors: kInvalidTopic.
PlannedRecords plan_topic_deletion(const TopicImage& topic);
// Empty if nothing changes. Stored settings are not validated again: they may come from a newer
// version, and must remain removable. Errors: kInvalidConfig with all problems.
PlannedRecords plan_topic_change(const TopicImage& topic, const TopicConfig& set,
                                 const std::vector<std::string>& remove);
// The topic's own settings after that change.
TopicConfig changed_config(const TopicImage& topic, const TopicConfig& set,
                           const std::vector<std::string>& remove);

// The line that is logged when a topic has grown.
std::string topic_growth_message(const TopicImage& before, std::int32_t partitions);

}  // namespace weir::log
