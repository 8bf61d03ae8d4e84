#include "log/coordinator/runtime/shard_host.h"

#include "log/coordinator/runtime/key_partition.h"

namespace weir::log {

ShardHost::Leader ShardHost::leader_of(const TopicPartition& name) const {
  return read_metadata([this, &name](const MetadataImage& image) {
    const PartitionImage* state = image.partition(name);
    return state == nullptr
               ? Leader()
               : Leader{image.find(name.topic)->id, is_replicated() ? state->leader : node_id(),
                        state->leader_epoch};
  });
}

std::int32_t ShardHost::partition_count(std::string_view topic) const {
  return read_metadata([name = std::string(topic)](const MetadataImage& image) {
    const TopicImage* found = image.find(name);
    return found == nullptr ? 0 : found->partitions;
  });
}

Uuid ShardHost::topic_id(const std::string& topic) const {
  return read_metadata([&topic](const MetadataImage& image) {
    const TopicImage* found = image.find(topic);
    return found == nullptr ? Uuid{} : found->id;
  });
}

std::optional<TopicPartition> ShardHost::partition_for(std::string_view topic,
                                                       const std::string& key) const {
  const std::int32_t count = partition_count(topic);
  if (count == 0) {
    return std::nullopt;
  }
  return TopicPartition{std::string(topic), partition_for_group(key, count)};
}

bool has_ended(const PartitionView& view) {
  const Status health = view.health();
  return !health.ok() && health.error().code() == Errc::kClosed;
}

}  // namespace weir::log
