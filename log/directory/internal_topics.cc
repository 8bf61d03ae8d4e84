#include "log/directory/internal_topics.h"

#include "log/directory/topic_rules.h"

#include <utility>

namespace weir::log {

std::int32_t InternalTopics::partitions_of(std::string_view name) const {
  return cache_.read([&](const MetadataImage& image) {
    const TopicImage* topic = image.find(std::string(name));
    return topic == nullptr ? 0 : topic->partitions;
  });
}

Status InternalTopics::ensure_topic(std::string_view name, std::int32_t partitions) {
  if (partitions_of(name) > 0) {
    return {};
  }
  Result<TopicDescription> made = controller_.create_topic(internal_topic_spec(name, partitions));
  if (!made.ok() && made.error().code() != Errc::kTopicExists) {
    return std::move(made).error();
  }
  return {};
}

std::int32_t InternalTopics::partition_count() {
  return partitions_of(kOffsetsTopic);
}

Status InternalTopics::ensure_exists() {
  return ensure_topic(kOffsetsTopic, context_.options.offsets_partitions);
}

std::int32_t InternalTopics::state_partitions() {
  return partitions_of(kTransactionTopic);
}

Status InternalTopics::ensure_state_topic() {
  return ensure_topic(kTransactionTopic, context_.options.transaction_partitions);
}

Result<std::shared_ptr<Partition>> InternalTopics::open_to_append(const TopicPartition& name) {
  return controller_.partition_for_append(name);
}

Result<std::shared_ptr<Partition>> InternalTopics::open(PartitionId index) {
  const TopicPartition name{std::string(kOffsetsTopic), index};
  if (!context_.options.read_only) {
    return controller_.partition_for_append(name);
  }
  WEIR_TRY_ASSIGN(std::shared_ptr<Partition> log, logs_.partition(name));
  WEIR_TRY(logs_.refresh(*log));  // to see the writer's latest commits
  return log;
}

Uuid InternalTopics::topic_id(const std::string& topic) {
  return cache_.read([&topic](const MetadataImage& image) {
    const TopicImage* found = image.find(topic);
    return found == nullptr ? Uuid{} : found->id;
  });
}

}  // namespace weir::log
