#pragma once

#include <weir/runtime/backend.h>

#include <functional>
#include <utility>

namespace weir::log {

// The Admin of a backend that connects at its first use, which can fail.
// Threading: thread-safe if `connect` is.
class DeferredAdmin final : public Admin {
 public:
  explicit DeferredAdmin(std::function<Result<Backend*>()> connect)
      : connect_(std::move(connect)) {}

  using Admin::grow_topic;
  Result<TopicDescription> create_topic(const TopicSpec& spec) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().create_topic(spec);
  }
  Result<std::vector<TopicDescription>> list_topics() override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().list_topics();
  }
  Result<TopicDescription> describe_topic(const std::string& name) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().describe_topic(name);
  }
  Status delete_topic(const std::string& name) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().delete_topic(name);
  }
  Result<PartitionOffsets> offsets(const TopicPartition& partition) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().offsets(partition);
  }
  Result<std::optional<Offset>> offset_for_time(const TopicPartition& partition,
                                                Timestamp time) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().offset_for_time(partition, time);
  }
  Result<std::optional<Offset>> epoch_end_offset(const TopicPartition& partition,
                                                 LeaderEpoch epoch) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().epoch_end_offset(partition, epoch);
  }
  Result<std::optional<Offset>> tombstone_horizon(const TopicPartition& partition) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().tombstone_horizon(partition);
  }
  Status delete_records(const TopicPartition& partition, Offset before) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().delete_records(partition, before);
  }
  Status delete_partition_records(
      std::span<const std::pair<TopicPartition, Offset>> partitions) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().delete_partition_records(partitions);
  }
  Status grow_topic(const std::string& name, std::int32_t partitions,
                    OrderedGrowth ordered) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().grow_topic(name, partitions, ordered);
  }
  Status alter_topic(const std::string& name, const TopicConfig& set,
                     const std::vector<std::string>& remove) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().alter_topic(name, set, remove);
  }
  Result<std::vector<TopicSetting>> topic_settings(const std::string& name) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().topic_settings(name);
  }
  Result<std::vector<std::string>> list_groups() override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().list_groups();
  }
  Result<std::vector<PartitionOffset>> group_offsets(const std::string& group) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().group_offsets(group);
  }
  Status delete_group_offsets(const std::string& group,
                              std::span<const TopicPartition> partitions) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().delete_group_offsets(group, partitions);
  }
  Result<GroupDescription> describe_group(const std::string& group) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().describe_group(group);
  }
  Status delete_group(const std::string& group) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().delete_group(group);
  }
  Result<std::vector<TransactionListing>> list_transactions() override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().list_transactions();
  }
  Result<std::vector<PartitionOffsets>> list_partition_offsets(
      std::span<const TopicPartition> partitions) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().list_partition_offsets(partitions);
  }
  Result<std::vector<Offset>> list_high_watermarks(
      std::span<const TopicPartition> partitions) override {
    WEIR_TRY_ASSIGN(Backend* const log, connect_());
    return log->admin().list_high_watermarks(partitions);
  }

 private:
  const std::function<Result<Backend*>()> connect_;
};

}  // namespace weir::log
