#include "log/client/common/record_router.h"

#include "log/format/record/batch_builder.h"

#include <fmt/format.h>

namespace weir::log {

Result<RecordRouter::Topics::iterator> RecordRouter::find(const std::string& name) {
  if (const auto found = topics_.find(name); found != topics_.end()) {
    return found;
  }
  WEIR_TRY_ASSIGN(const SinkTopicInfo info, checker_->open_topic(name));
  return topics_.emplace(name, Topic{info, TopicPartitioner(partitioner_options(options_))}).first;
}

Result<std::int32_t> RecordRouter::partition_count(const std::string& name) {
  const MutexLock lock(mutex_);
  WEIR_TRY_ASSIGN(const auto found, find(name));
  return found->second.info.partitions;
}

Result<RecordRouter::Route> RecordRouter::route(const ProducerRecord& record) {
  WEIR_TRY(check_not_negative(record));
  const RecordRef encoded{record.key, record.value, record.timestamp, record.headers};
  const auto size = static_cast<std::int64_t>(BatchBuilder::batch_size_of(encoded));
  if (const std::int64_t limit = std::min(options_.max_request_size, options_.buffer_memory);
      size > limit) {
    return Error(
        Errc::kRecordTooLarge,
        fmt::format("a record of {} bytes does not fit topic {}: {} is {}; split the record or "
                    "raise the setting",
                    size, record.topic,
                    limit == options_.max_request_size ? "max.request.size" : "buffer.memory",
                    limit));
  }
  std::optional<PartitionId> chosen = record.partition;
  if (!chosen && options_.partition_function) {
    WEIR_TRY_ASSIGN(const std::int32_t count, partition_count(record.topic));
    WEIR_TRY_ASSIGN(chosen, call_partition_function(options_.partition_function, record, count));
  }

  const MutexLock lock(mutex_);
  WEIR_TRY_ASSIGN(const auto found, find(record.topic));
  Topic& topic = found->second;
  const bool is_by_key = !chosen && topic.partitioner.uses_key(record.key);
  if (!chosen) {
    chosen = topic.partitioner.choose(record.key, topic.info.partitions, rng_);
    topic.partitioner.appended(
        record.key, *chosen, size - static_cast<std::int64_t>(kBatchHeaderBytes), OpenBatch::kFull);
  } else if (chosen->value() >= topic.info.partitions) {
    WEIR_TRY_ASSIGN(topic.info, checker_->open_topic(record.topic));
  }
  if (chosen->value() < 0 || chosen->value() >= topic.info.partitions) {
    return Error(Errc::kUnknownTopic,
                 fmt::format("topic {} has partitions 0 to {}, not {}", record.topic,
                             topic.info.partitions - 1, chosen->value()));
  }
  WEIR_TRY(checker_->check(topic.info.handle, *chosen, encoded));
  return Route{&found->first, *chosen, is_by_key, topic.info.partitions};
}

void RecordRouter::observe(const Delays& delays) {
  if (!options_.partitioner_adaptive) {
    return;
  }
  const MutexLock lock(mutex_);
  for (const auto& [route, delay] : delays) {
    topics_.at(*route.topic).partitioner.delays().observe(route.partition, delay);
  }
}

void RecordRouter::refresh() {
  const MutexLock lock(mutex_);
  const MonotonicTime now = system_clock().monotonic();
  if (now - refreshed_at_ < std::chrono::seconds(5)) {
    return;
  }
  refreshed_at_ = now;
  for (auto& [name, topic] : topics_) {
    const Result<SinkTopicInfo> info = checker_->open_topic(name);
    if (info.ok()) {
      topic.info = *info;
    } else if (is_retriable(info.error().code())) {
      return;
    }
  }
}

}  // namespace weir::log
