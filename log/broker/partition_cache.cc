#include "log/broker/partition_cache.h"

#include "log/partition/topic_settings.h"

namespace weir::log::broker {

Result<std::shared_ptr<Partition>> PartitionCache::open(const std::string& topic,
                                                        std::int32_t index, Use use) {
  if (const std::uint64_t generation = directory_.topic_generation(); generation != generation_) {
    generation_ = generation;
    topics_.clear();
    missing_topic_.clear();
  }
  if (const auto slots = topics_.find(topic); slots != topics_.end()) {
    const auto slot = slots->second.find(index);
    if (slot != slots->second.end() && slot->second.use >= use) {
      if (std::shared_ptr<Partition> partition = slot->second.partition.lock()) {
        return partition;
      }
    }
  }
  if (topic == missing_topic_ || topic == kMetadataTopic || index < 0 ||
      !validate_topic_name(topic).ok()) {
    return Error(Errc::kUnknownTopic, "the partition does not exist");
  }
  const TopicPartition name{topic, PartitionId(index)};
  Result<std::shared_ptr<Partition>> opened =
      use == Use::kAppend ? directory_.partition_for_append(name) : directory_.partition(name);
  if (opened.ok()) {
    topics_[topic][index] = {*opened, use};
  } else if (!directory_.describe_topic(topic).ok()) {
    missing_topic_ = topic;
  }
  return opened;
}

bool PartitionCache::exists(const std::string& topic, std::int32_t index) {
  const Result<std::shared_ptr<Partition>> partition = open(topic, index);
  return partition.ok() || partition.error().code() != Errc::kUnknownTopic;
}

}  // namespace weir::log::broker
