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

Status InternalTopics::ensure(std::string_view name) {
  const LogDirectoryOptions& options = context_.options;
  return ensure_topic(name, name == kTransactionTopic ? options.transaction_partitions
                                                      : options.offsets_partitions);
}

std::int32_t InternalTopics::state_partitions() {
  return partitions_of(kTransactionTopic);
}

Status InternalTopics::ensure_state_topic() {
  return ensure(kTransactionTopic);
}

Result<std::shared_ptr<Partition>> InternalTopics::open_to_append(const TopicPartition& name) {
  return controller_.partition_for_append(name);
}

Result<std::shared_ptr<Partition>> InternalTopics::open(const TopicPartition& name) {
  if (!context_.options.read_only && is_internal_topic(name.topic)) {
    return controller_.partition_for_append(name);
  }
  WEIR_TRY_ASSIGN(std::shared_ptr<Partition> log, logs_.partition(name));
  WEIR_TRY(logs_.refresh(*log));  // to see the writer's latest commits
  return log;
}

}  // namespace weir::log
