#pragma once

#include "log/client/kafka/coordinators.h"
#include "log/client/kafka/topic_catalog.h"

namespace weir::log::kafka {

// Threading: thread-safe.
class KafkaAdmin final : public Admin {
 public:
  // The isolation level belongs to a client, so `client` (read_uncommitted) reads high watermarks
  // and `stable_client` (read_committed) last stable offsets.
  KafkaAdmin(Client& client, Client& stable_client, TopicCatalog& topics, Coordinators& groups)
      : client_(client), stable_client_(stable_client), topics_(topics), groups_(groups) {}

  Result<TopicDescription> create_topic(const TopicSpec& spec) override;
  Result<std::vector<TopicDescription>> list_topics() override { return topics_.list(); }
  Result<TopicDescription> describe_topic(const std::string& name) override;
  Status delete_topic(const std::string& name) override;
  Status grow_topic(const std::string& name, std::int32_t partitions,
                    OrderedGrowth ordered) override;
  Status alter_topic(const std::string& name, const TopicConfig& set,
                     const std::vector<std::string>& remove) override;
  Result<std::vector<TopicSetting>> topic_settings(const std::string& name) override;

  Result<PartitionOffsets> offsets(const TopicPartition& partition) override;
  Result<std::vector<PartitionOffsets>> list_partition_offsets(
      std::span<const TopicPartition> partitions) override;
  Result<std::vector<Offset>> list_high_watermarks(
      std::span<const TopicPartition> partitions) override;
  Result<std::optional<Offset>> offset_for_time(const TopicPartition& partition,
                                                Timestamp time) override;
  Result<std::optional<Offset>> epoch_end_offset(const TopicPartition& /*partition*/,
                                                 LeaderEpoch /*epoch*/) override {
    return std::optional<Offset>();
  }
  Result<std::optional<Offset>> tombstone_horizon(const TopicPartition& /*partition*/) override {
    return std::optional<Offset>();
  }
  Status delete_records(const TopicPartition& partition, Offset before) override;
  Status delete_partition_records(
      std::span<const std::pair<TopicPartition, Offset>> partitions) override;

  Result<std::vector<std::string>> list_groups() override;
  Result<std::vector<PartitionOffset>> group_offsets(const std::string& group) override;
  Status delete_group_offsets(const std::string& group,
                              std::span<const TopicPartition> partitions) override;
  Result<GroupDescription> describe_group(const std::string& group) override;
  Status delete_group(const std::string& group) override { return groups_.delete_group(group); }

  Duration api_timeout() const { return client_.config().api_timeout; }

 private:
  using GroupStates = std::map<std::string, rd_kafka_consumer_group_state_t>;
  Result<GroupStates> group_states();
  using TopicResults = const rd_kafka_topic_result_t** (*)(const rd_kafka_event_t*, std::size_t*);
  using OffsetMap = std::map<TopicPartition, Offset>;

  Status change_topic(const std::string& action, TopicResults results, const Client::Request& send);
  Status request_topic(const TopicSpec& spec);
  Status request_portable_topic(TopicSpec spec);
  Status replace_config(const std::string& name, const TopicConfig& config);
  // Retries a request to partition leaders, with fresh metadata after each failure.
  Status ask_leaders(Client& client, std::span<const TopicPartition> partitions,
                     const std::function<Status(Duration)>& attempt);
  Result<OffsetMap> query_offsets(Client& client, std::span<const TopicPartition> partitions,
                                  std::int64_t time);

  Client& client_;
  Client& stable_client_;
  TopicCatalog& topics_;
  Coordinators& groups_;
};

}  // namespace weir::log::kafka
