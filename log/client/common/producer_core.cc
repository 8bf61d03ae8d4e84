#include "log/client/common/producer_core.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {

std::size_t producer_buffer_bytes(const ProducerOptions& options) {
  constexpr std::size_t kProducerBufferBytesMin = 1U << 20U;
  return std::min(
      static_cast<std::size_t>(options.buffer_memory),
      std::max(MemoryBudget::process().share(MemoryUse::kProduce) / 2, kProducerBufferBytesMin));
}

TopicPartitioner::Options partitioner_options(const ProducerOptions& options) {
  return {.kind = options.partitioner == Partitioner::kRoundRobin
                      ? TopicPartitioner::Kind::kRoundRobin
                      : TopicPartitioner::Kind::kDefault,
          .ignore_keys = options.partitioner_ignore_keys,
          .batch_bytes = options.batch_size};
}

Result<PartitionId> call_partition_function(const PartitionFunction& function,
                                            const ProducerRecord& record, std::int32_t partitions) {
  std::int32_t chosen = 0;
  try {
    chosen = function(record.topic, record.key, record.value, partitions);
  } catch (const std::exception& thrown) {
    return Error(Errc::kHandlerThrew, fmt::format("the partition function threw for a record of "
                                                  "topic {}: {}",
                                                  record.topic, thrown.what()));
  } catch (...) {
    return Error(
        Errc::kHandlerThrew,
        fmt::format("the partition function threw for a record of topic {}: not a std::exception",
                    record.topic));
  }
  if (chosen < 0 || chosen >= partitions) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the partition function returned {} for a record of topic {}, which "
                             "has partitions 0 to {}",
                             chosen, record.topic, partitions - 1));
  }
  return PartitionId(chosen);
}

Status check_not_negative(const ProducerRecord& record) {
  if (record.timestamp < 0 && record.timestamp != kNoTimestamp) {
    return Error(Errc::kInvalidTimestamp,
                 fmt::format("timestamp {} of a record for topic {} is negative; it is "
                             "milliseconds since 1970",
                             record.timestamp, record.topic));
  }
  return {};
}

bool ProducerCore::can_close_abandoned(const Status& attended) {
  if (is_callback_thread() && !attended.ok()) {
    WEIR_WARN(
        "a producer's callback has called exit(), so queued records are not written; flush and "
        "exit outside the callback");
  }
  return !is_callback_thread();
}

Error ProducerCore::refuse_in_callback(const char* call) {
  return Error(Errc::kInvalidArgument,
               fmt::format("{} was called by a callback of the producer, for which it would wait "
                           "for ever; call it from another thread",
                           call));
}

Error ProducerCore::closed() {
  return Error(Errc::kClosed, "the producer was closed; open another");
}

Error ProducerCore::stopped_by(const Error& failure) {
  // After these codes, a caller would skip the record at hand and try the next.
  const Errc code = failure.code();
  const bool blames_record = code == Errc::kRecordTooLarge || code == Errc::kInvalidRecord ||
                             code == Errc::kInvalidTimestamp || code == Errc::kUnknownTopic;
  return blames_record
             ? Error(Errc::kClosed, "writing stopped at an earlier record: " + failure.message())
             : failure;
}

Result<Producer::Future> ProducerCore::send_future(const ProducerRecord& record, Linger linger) {
  // shared_ptr: std::function copies what it holds, and the answer may come before the return.
  const auto answered = std::make_shared<std::promise<Result<RecordMetadata>>>();
  WEIR_TRY(send(
      record, [answered](const Result<RecordMetadata>& answer) { answered->set_value(answer); },
      linger));
  return answered->get_future();
}

Result<RecordMetadata> ProducerCore::send_sync(const ProducerRecord& record) {
  if (on_own_thread()) {
    return refuse_in_callback("send_sync()");
  }
  WEIR_TRY_ASSIGN(Future answered, send_future(record, Linger::kNone));
  return answered.get();
}

Error ProducerCore::buffer_stayed_full(const ProducerOptions& options) {
  return Error(
      Errc::kTimedOut,
      fmt::format(
          "buffer.memory ({} bytes) stayed full for max.block.ms ({}); the record was not taken",
          producer_buffer_bytes(options), options.max_block_ms));
}

Status ProducerCore::status_of(TransactionOutcome outcome, bool commit,
                               const ProducerOptions& options) {
  const std::string& id = options.transactional_id;
  if (outcome == TransactionOutcome::kUnknown) {
    return Error(Errc::kTimedOut,
                 fmt::format("whether the transaction of {} is {} is unknown; call it again", id,
                             commit ? "committed" : "aborted"));
  }
  if (outcome == TransactionOutcome::kFenced) {
    return Error(Errc::kFenced, fmt::format("a newer producer has transactional.id {}, or the "
                                            "transaction timed out; close this producer",
                                            id));
  }
  if (commit && outcome == TransactionOutcome::kAborted) {
    return Error(Errc::kInvalidTxnState,
                 fmt::format("the transaction of {} was aborted: it was open for longer than "
                             "transaction.timeout.ms {}; begin another",
                             id, options.transaction_timeout_ms));
  }
  return {};
}

MonotonicTime ProducerCore::deadline_in(MonotonicTime now, Duration timeout) {
  constexpr Duration kLongest = std::chrono::hours(24 * 365);  // avoids an overflow
  return now + std::clamp(timeout, Duration::zero(), kLongest);
}

}  // namespace weir::log
