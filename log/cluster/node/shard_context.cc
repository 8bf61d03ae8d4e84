#include "log/cluster/node/shard_context.h"

#include "log/coordinator/group/offsets_codec.h"

namespace weir::log {

ShardContext::Leader ShardContext::leader_of(const TopicPartition& name) const {
  return metadata.read([&name](const MetadataImage& image) {
    const PartitionImage* state = image.partition(name);
    return state == nullptr
               ? Leader()
               : Leader{image.find(name.topic)->id, state->leader, state->leader_epoch};
  });
}

std::optional<TopicPartition> ShardContext::partition_for(std::string_view topic,
                                                          const std::string& key) const {
  std::string name(topic);
  const std::int32_t count = metadata.read([&name](const MetadataImage& image) {
    const TopicImage* found = image.find(name);
    return found == nullptr ? 0 : found->partitions;
  });
  if (count == 0) {
    return std::nullopt;
  }
  return TopicPartition{std::move(name), partition_for_group(key, count)};
}

Uuid ShardContext::topic_id(const std::string& topic) const {
  return metadata.read([&topic](const MetadataImage& image) {
    const TopicImage* found = image.find(topic);
    return found == nullptr ? Uuid{} : found->id;
  });
}

std::shared_ptr<ReplicaView> ShardContext::led_view(const TopicPartition& name) const {
  const Result<std::shared_ptr<ReplicaView>> found = view(name);
  return found.ok() && (*found)->is_leader() && !has_ended(**found) ? *found : nullptr;
}

bool has_ended(const ReplicaView& view) {
  const Status health = view.health();
  return !health.ok() && health.error().code() == Errc::kClosed;
}

}  // namespace weir::log
