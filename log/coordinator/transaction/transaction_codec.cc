#include "log/coordinator/transaction/transaction_codec.h"

#include "log/format/protocol/record_codec.h"

#include <fmt/format.h>

namespace weir::log {

std::string_view transaction_status_name(TransactionStatus status) {
  switch (status) {
    case TransactionStatus::kEmpty:
      return "Empty";
    case TransactionStatus::kOngoing:
      return "Ongoing";
    case TransactionStatus::kPrepareCommit:
      return "PrepareCommit";
    case TransactionStatus::kPrepareAbort:
      return "PrepareAbort";
    case TransactionStatus::kCompleteCommit:
      return "CompleteCommit";
    case TransactionStatus::kCompleteAbort:
      return "CompleteAbort";
    case TransactionStatus::kDead:
      return "Dead";
    case TransactionStatus::kPrepareEpochFence:
      return "PrepareEpochFence";
  }
  return "unknown";
}

std::string encode_transaction_key(const std::string& transactional_id) {
  return protocol::encode_key(protocol::TransactionLogKey{transactional_id});
}

std::string encode_transaction_value(const TransactionValue& value, std::int16_t version) {
  protocol::TransactionLogValue message{
      .producer_id = value.producer_id.value(),
      .previous_producer_id = value.previous_producer_id.value(),
      .next_producer_id = value.next_producer_id.value(),
      .producer_epoch = value.producer_epoch.value(),
      .next_producer_epoch = value.next_producer_epoch.value(),
      .transaction_timeout_ms = value.timeout_ms,
      .transaction_status = static_cast<std::int8_t>(value.status),
      .transaction_last_update_timestamp_ms = value.last_update,
      .transaction_start_timestamp_ms = value.start,
      .client_transaction_version = value.client_version};
  if (value.partitions) {
    auto& topics = message.transaction_partitions.emplace();
    for (const auto& [topic, partitions] : *value.partitions) {
      topics.push_back({.topic = topic});
      for (const PartitionId partition : partitions) {
        topics.back().partition_ids.push_back(partition.value());
      }
    }
  }
  return protocol::encode_value(message, version);
}

Result<std::optional<std::string>> decode_transaction_key(ByteView key) {
  ByteView body = key;
  const std::optional<std::int16_t> type = protocol::take_prefix(body);
  if (type && *type != protocol::TransactionLogKey::kInfo.key) {
    return std::optional<std::string>();
  }
  auto message = protocol::decode_record<protocol::TransactionLogKey>(body, 0);
  if (!type || !message) {
    return Error(
        Errc::kCorrupt,
        fmt::format("transaction record has a key of {} bytes that ends too early", key.size()));
  }
  return std::optional(std::move(message->transactional_id));
}

Result<TransactionValue> decode_transaction_value(ByteView value) {
  WEIR_TRY_ASSIGN(const auto message, protocol::decode_value<protocol::TransactionLogValue>(
                                          value, "transaction record"));
  const std::int8_t status = message.transaction_status;
  if (status < 0 || status > static_cast<std::int8_t>(TransactionStatus::kPrepareEpochFence)) {
    return Error(Errc::kCorrupt,
                 fmt::format("transaction record has the unknown status {}", status));
  }
  TransactionValue result{.producer_id = ProducerId(message.producer_id),
                          .previous_producer_id = ProducerId(message.previous_producer_id),
                          .next_producer_id = ProducerId(message.next_producer_id),
                          .producer_epoch = ProducerEpoch(message.producer_epoch),
                          .next_producer_epoch = ProducerEpoch(message.next_producer_epoch),
                          .timeout_ms = message.transaction_timeout_ms,
                          .status = static_cast<TransactionStatus>(status),
                          .last_update = message.transaction_last_update_timestamp_ms,
                          .start = message.transaction_start_timestamp_ms,
                          .client_version = message.client_transaction_version};
  if (message.transaction_partitions) {
    auto& topics = result.partitions.emplace();
    for (const auto& [topic, ids] : *message.transaction_partitions) {
      topics.emplace_back(topic, std::vector<PartitionId>(ids.begin(), ids.end()));
    }
  }
  return result;
}

}  // namespace weir::log
