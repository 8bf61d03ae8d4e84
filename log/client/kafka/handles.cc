#include "log/client/kafka/handles.h"

#include <algorithm>
#include <cstring>
#include <set>

namespace weir::log::kafka {
namespace {

constexpr std::pair<Code, Errc> kErrorCodes[] = {
    {RD_KAFKA_RESP_ERR__TRANSPORT, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR__RESOLVE, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR__SSL, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR__AUTHENTICATION, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR__WAIT_COORD, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR__WAIT_CACHE, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR__PARTIAL, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR__UNKNOWN_BROKER, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR__PURGE_QUEUE, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR__PURGE_INFLIGHT, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_BROKER_NOT_AVAILABLE, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_REPLICA_NOT_AVAILABLE, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_OFFSET_NOT_AVAILABLE, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_FENCED_LEADER_EPOCH, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_UNKNOWN_LEADER_EPOCH, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_NETWORK_EXCEPTION, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_COORDINATOR_LOAD_IN_PROGRESS, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_COORDINATOR_NOT_AVAILABLE, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_NOT_COORDINATOR, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_NOT_CONTROLLER, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR_KAFKA_STORAGE_ERROR, Errc::kUnavailable},
    {RD_KAFKA_RESP_ERR__TIMED_OUT, Errc::kTimedOut},
    {RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE, Errc::kTimedOut},
    {RD_KAFKA_RESP_ERR__MSG_TIMED_OUT, Errc::kTimedOut},
    {RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT, Errc::kTimedOut},
    {RD_KAFKA_RESP_ERR_REBALANCE_IN_PROGRESS, Errc::kTimedOut},
    {RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED, Errc::kUnauthorized},
    {RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED, Errc::kUnauthorized},
    {RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED, Errc::kUnauthorized},
    {RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED, Errc::kUnauthorized},
    {RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC, Errc::kUnknownTopic},
    {RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION, Errc::kUnknownTopic},
    {RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART, Errc::kUnknownTopic},
    {RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION, Errc::kInvalidTopic},
    {RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS, Errc::kTopicExists},
    {RD_KAFKA_RESP_ERR_INVALID_CONFIG, Errc::kInvalidConfig},
    {RD_KAFKA_RESP_ERR_INVALID_REPLICATION_FACTOR, Errc::kInvalidConfig},
    {RD_KAFKA_RESP_ERR_POLICY_VIOLATION, Errc::kInvalidConfig},
    {RD_KAFKA_RESP_ERR_INVALID_SESSION_TIMEOUT, Errc::kInvalidConfig},
    {RD_KAFKA_RESP_ERR_INVALID_TRANSACTION_TIMEOUT, Errc::kInvalidConfig},
    {RD_KAFKA_RESP_ERR_INCONSISTENT_GROUP_PROTOCOL, Errc::kInvalidConfig},
    {RD_KAFKA_RESP_ERR_GROUP_MAX_SIZE_REACHED, Errc::kInvalidConfig},
    {RD_KAFKA_RESP_ERR_TOPIC_DELETION_DISABLED, Errc::kInvalidConfig},
    {RD_KAFKA_RESP_ERR__INVALID_ARG, Errc::kInvalidArgument},
    {RD_KAFKA_RESP_ERR_INVALID_REQUEST, Errc::kInvalidArgument},
    {RD_KAFKA_RESP_ERR_INVALID_PARTITIONS, Errc::kInvalidArgument},
    {RD_KAFKA_RESP_ERR_INVALID_GROUP_ID, Errc::kInvalidArgument},
    {RD_KAFKA_RESP_ERR_OFFSET_METADATA_TOO_LARGE, Errc::kInvalidArgument},
    {RD_KAFKA_RESP_ERR_INVALID_COMMIT_OFFSET_SIZE, Errc::kInvalidArgument},
    {RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE, Errc::kOffsetOutOfRange},
    {RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET, Errc::kOffsetOutOfRange},
    {RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE, Errc::kRecordTooLarge},
    {RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE, Errc::kRecordTooLarge},
    {RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP, Errc::kInvalidTimestamp},
    {RD_KAFKA_RESP_ERR_INVALID_RECORD, Errc::kInvalidRecord},
    {RD_KAFKA_RESP_ERR__BAD_MSG, Errc::kCorrupt},
    {RD_KAFKA_RESP_ERR__BAD_COMPRESSION, Errc::kCorrupt},
    {RD_KAFKA_RESP_ERR_INVALID_MSG, Errc::kCorrupt},
    {RD_KAFKA_RESP_ERR__UNSUPPORTED_FEATURE, Errc::kUnsupported},
    {RD_KAFKA_RESP_ERR__NOT_IMPLEMENTED, Errc::kUnsupported},
    {RD_KAFKA_RESP_ERR_UNSUPPORTED_VERSION, Errc::kUnsupported},
    {RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND, Errc::kNotFound},
    {RD_KAFKA_RESP_ERR_NON_EMPTY_GROUP, Errc::kLocked},
    {RD_KAFKA_RESP_ERR_GROUP_SUBSCRIBED_TO_TOPIC, Errc::kLocked},
    {RD_KAFKA_RESP_ERR__FENCED, Errc::kFenced},
    {RD_KAFKA_RESP_ERR__ASSIGNMENT_LOST, Errc::kFenced},
    {RD_KAFKA_RESP_ERR_PRODUCER_FENCED, Errc::kFenced},
    {RD_KAFKA_RESP_ERR_INVALID_PRODUCER_EPOCH, Errc::kFenced},
    {RD_KAFKA_RESP_ERR_ILLEGAL_GENERATION, Errc::kFenced},
    {RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID, Errc::kFenced},
    {RD_KAFKA_RESP_ERR_FENCED_INSTANCE_ID, Errc::kFenced},
    {RD_KAFKA_RESP_ERR_OUT_OF_ORDER_SEQUENCE_NUMBER, Errc::kOutOfOrderSequence},
    {RD_KAFKA_RESP_ERR__STATE, Errc::kInvalidTxnState},
    {RD_KAFKA_RESP_ERR_INVALID_TXN_STATE, Errc::kInvalidTxnState},
    {RD_KAFKA_RESP_ERR_CONCURRENT_TRANSACTIONS, Errc::kConcurrentTransactions},
    {RD_KAFKA_RESP_ERR_UNSTABLE_OFFSET_COMMIT, Errc::kUnstableOffset},
};

}  // namespace

Errc errc_of(Code code) {
  const auto* found = std::ranges::find(kErrorCodes, code, &std::pair<Code, Errc>::first);
  return found == std::end(kErrorCodes) ? Errc::kInternal : found->second;
}

bool library_is_at_least(int major, int minor, int patch) {
  return rd_kafka_version() >= (major << 24) + (minor << 16) + (patch << 8);
}

int to_ms(Duration duration) {
  const Duration limited = std::clamp<Duration>(duration, Duration::zero(), std::chrono::hours(24));
  return static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(limited).count());
}

std::span<const rd_kafka_topic_partition_t> entries_of(
    const rd_kafka_topic_partition_list_t* list) {
  if (list == nullptr) {
    return {};
  }
  return {list->elems, static_cast<std::size_t>(list->cnt)};
}

std::vector<TopicPartition> partitions_of(const rd_kafka_topic_partition_list_t* list) {
  std::vector<TopicPartition> partitions;
  for (const auto& entry : entries_of(list)) {
    partitions.push_back({entry.topic, PartitionId(entry.partition)});
  }
  std::ranges::sort(partitions);
  return partitions;
}

std::string broker_address(std::string server) {
  std::erase_if(server, [](char letter) { return letter == '[' || letter == ']'; });
  return server;
}

BrokerAddresses brokers_of(const rd_kafka_metadata_t& metadata) {
  BrokerAddresses addresses;
  for (const auto& broker :
       std::span(metadata.brokers, static_cast<std::size_t>(metadata.broker_cnt))) {
    addresses.insert(broker_address(text_of(broker.host) + ":" + std::to_string(broker.port)));
  }
  return addresses;
}

std::string server_list(const BrokerAddresses& brokers) {
  std::string list;
  for (std::string address : brokers) {
    if (const std::size_t port_at = address.rfind(':'); address.find(':') != port_at) {
      address.insert(port_at, 1, ']').insert(0, 1, '[');
    }
    list += list.empty() ? "" : ",";
    list += address;
  }
  return list;
}

ListPtr partition_list(std::span<const TopicPartition> partitions, std::int64_t offset) {
  ListPtr list(rd_kafka_topic_partition_list_new(static_cast<int>(partitions.size())));
  for (const TopicPartition& name : std::set(partitions.begin(), partitions.end())) {
    rd_kafka_topic_partition_list_add(list.get(), name.topic.c_str(), name.partition.value())
        ->offset = offset;
  }
  return list;
}

ListPtr offset_list(std::span<const PartitionOffset> offsets) {
  ListPtr list(rd_kafka_topic_partition_list_new(static_cast<int>(offsets.size())));
  for (const auto& [name, committed] : offsets) {
    auto* entry =
        rd_kafka_topic_partition_list_add(list.get(), name.topic.c_str(), name.partition.value());
    entry->offset = committed.offset.value();
    if (!committed.metadata.empty()) {
      entry->metadata_size = committed.metadata.size();
      entry->metadata = rd_kafka_mem_malloc(nullptr, entry->metadata_size);  // freed with the list
      std::memcpy(entry->metadata, committed.metadata.data(), entry->metadata_size);
    }
  }
  return list;
}

}  // namespace weir::log::kafka
