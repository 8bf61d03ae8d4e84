#include "log/broker/produce_handler.h"

#include "log/record/batch_decoder.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

namespace weir::log::broker {
namespace {

using protocol::ProduceRequest;
using protocol::ProduceResponse;

// Collects the results of a request and replies when all its batches are acknowledged.
class ProduceWait final : public Wait {
 public:
  struct Unacknowledged {
    std::shared_ptr<Partition> partition;
    Offset end;
    ProduceResponse::PartitionResponse* result = nullptr;  // in `response`
  };

  explicit ProduceWait(Responder responder) : responder_(std::move(responder)) {}

  bool try_complete(bool is_expired) override {
    std::erase_if(batches, [&](const Unacknowledged& batch) { return settle(batch, is_expired); });
    if (batches.empty()) {
      responder_.send(response);
    }
    return batches.empty();
  }

  // For acks=0. Closing the connection is the only way to report an error.
  void complete_without_response() {
    Reply reply;
    for (const ProduceResponse::Entry& topic : response.responses) {
      for (const ProduceResponse::PartitionResponse& result : topic.partition_responses) {
        if (result.error_code != error::kNone) {
          reply.close_reason = fmt::format(
              "a Produce request with acks=0 failed with error code {}; use acks=1 to see why",
              result.error_code);
        }
      }
    }
    responder_.send(std::move(reply));
  }

  ProduceResponse response;
  std::vector<Unacknowledged> batches;

 private:
  static bool settle(const Unacknowledged& batch, bool is_expired) {
    if (batch.partition->offsets().high_watermark >= batch.end) {
      return true;
    }
    const Status health = batch.partition->health();
    if (health.ok() && !is_expired) {
      return false;
    }
    batch.result->base_offset = -1;
    (health.ok() ? Outcome{error::kRequestTimedOut} : outcome_of(health)).store_in(*batch.result);
    return true;
  }

  Responder responder_;
};

Result<BatchHeader> single_batch_header(ByteView bytes) {
  constexpr std::size_t kMagicAt = 16;
  if (bytes.size() <= kMagicAt || bytes[kMagicAt] != 2) {
    return Error(Errc::kInvalidRecord, "each partition needs one record batch of format version 2");
  }
  if (bytes.size() < kBatchHeaderBytes) {
    return Error(Errc::kCorrupt, "the record batch is shorter than its header");
  }
  WEIR_TRY_ASSIGN(const BatchHeader header, read_batch_header(bytes));
  if (header.size_bytes() < bytes.size()) {
    return Error(Errc::kInvalidRecord, "each partition may have only one record batch");
  }
  return header;
}

// KIP-467: tells the client which records a compacted topic refused.
std::vector<ProduceResponse::RecordError> records_without_key(const BatchHeader& header,
                                                              ByteView batch) {
  constexpr std::size_t kListedMax = 1000;
  constexpr std::int32_t kDecodedMax = 100'000;
  std::vector<ProduceResponse::RecordError> errors;
  RecordViews records;
  SharedBytes decompressed;
  if (header.records_count <= kDecodedMax && verify_batch(batch).ok() &&
      decode_records(header, batch, {}, records, decompressed).ok()) {
    for (std::size_t i = 0; i < records.size() && errors.size() < kListedMax; ++i) {
      if (records[i].key.is_null()) {
        errors.push_back({static_cast<std::int32_t>(i), "a compacted topic requires a key"});
      }
    }
  }
  return errors;
}

// Appends the batches of one request.
class BatchAppender {
 public:
  BatchAppender(LogDirectory& directory, const ProduceRequest& request, Call& call,
                ProduceWait& wait)
      : directory_(directory), request_(request), call_(call), wait_(wait) {}

  Outcome check_topic(const std::string& topic) const {
    if (request_.acks < -1 || request_.acks > 1) {
      return {error::kInvalidRequiredAcks};
    }
    if (request_.transactional_id &&
        !call_.access.allows_transaction(Operation::kWrite, *request_.transactional_id)) {
      return {error::kTransactionalIdAuthorizationFailed};
    }
    if (!call_.access.allows_topic(Operation::kWrite, topic)) {
      return {error::kTopicAuthorizationFailed};
    }
    if (is_internal_topic(topic)) {
      return {error::kInvalidTopic, fmt::format("topic {} is internal; write to another", topic)};
    }
    return {};
  }

  Outcome append(const std::string& topic, const ProduceRequest::PartitionData& data,
                 ProduceResponse::PartitionResponse& result) {
    const auto opened =
        call_.session.partitions.open(topic, data.index, PartitionCache::Use::kAppend);
    if (!opened.ok()) {
      return outcome_of(opened.status());
    }
    Partition& partition = **opened;
    const ByteView bytes = data.records.slices.empty() ? ByteView() : data.records.slices[0].bytes;
    const Result<BatchHeader> header = single_batch_header(bytes);
    if (!header.ok()) {
      return outcome_of(header.status());
    }
    if (header->codec_bits() == static_cast<std::uint8_t>(Codec::kZstd) && call_.version < 7) {
      return {error::kUnsupportedCompressionType};
    }
    AppendOptions options;
    if (header->is_transactional() && !header->is_control()) {
      if (Outcome verified = verify(partition, *header, options); !verified.ok()) {
        return verified;
      }
    }
    SharedBytes batch = SharedBytes::copy_of(bytes);
    stamp_offset(batch.data(), Offset(0), kNoLeaderEpoch);
    const Result<Partition::Appended> appended = partition.append(std::move(batch), options);
    const PartitionOffsets offsets = partition.offsets();
    result.log_start_offset = offsets.log_start.value();
    if (!appended.ok()) {
      return explain(appended.error(), partition.settings(), *header, bytes, result);
    }
    result.base_offset = appended->base_offset.value();
    result.log_append_time_ms = appended->log_append_time;
    if (offsets.high_watermark < appended->next_offset) {
      wait_.batches.push_back({*opened, appended->next_offset, &result});
    }
    return {};
  }

 private:
  // Per request. They take far more memory than the compressed records that cause them.
  static constexpr std::size_t kRecordErrorsMax = 10'000;

  // KIP-890: the first batch of a transaction is accepted only if the coordinator knows the
  // partition. Otherwise no marker would ever end it.
  Outcome verify(Partition& partition, const BatchHeader& header, AppendOptions& options) const {
    if (!request_.transactional_id) {
      return {error::kTransactionalIdAuthorizationFailed};
    }
    const auto guard = partition.start_verification(header.producer_id, header.producer_epoch,
                                                    header.base_sequence);
    if (!guard.ok() || !*guard) {
      return outcome_of(guard.status());
    }
    options.verification = **guard;
    TransactionCode code = TransactionCode::kNone;
    const Status verified = directory_.transactions().verify(
        *request_.transactional_id, {header.producer_id, header.producer_epoch},
        {partition.options().name}, 0, &code);
    Outcome outcome = outcome_of(verified);
    if (code == TransactionCode::kConcurrentTransactions) {
      outcome.code = error::kNotEnoughReplicas;  // every producer retries this one
    } else if (code == TransactionCode::kInvalidProducerIdMapping) {
      outcome.code = static_cast<std::int16_t>(code);
    }
    return outcome;
  }

  Outcome explain(const Error& failure, const PartitionSettings& settings,
                  const BatchHeader& header, ByteView batch,
                  ProduceResponse::PartitionResponse& result) {
    Outcome outcome = outcome_of(failure);
    const auto size = static_cast<std::int64_t>(batch.size());
    if (failure.code() == Errc::kRecordTooLarge && size > settings.segment_bytes &&
        size <= settings.max_message_bytes) {
      outcome.code = error::kRecordListTooLarge;
    } else if (failure.code() == Errc::kInvalidRecord && settings.cleanup.compacts &&
               record_errors_ < kRecordErrorsMax) {
      result.record_errors = records_without_key(header, batch);
      record_errors_ += result.record_errors.size();
    }
    return outcome;
  }

  LogDirectory& directory_;
  const ProduceRequest& request_;
  Call& call_;
  ProduceWait& wait_;
  std::size_t record_errors_ = 0;
};

}  // namespace

void ProduceHandler::produce(const ProduceRequest& request, Call& call) const {
  auto wait = std::make_unique<ProduceWait>(std::move(call.responder));
  BatchAppender appender(directory_, request, call, *wait);
  wait->response.responses.reserve(request.topic_data.size());
  for (const ProduceRequest::TopicData& topic : request.topic_data) {
    ProduceResponse::Entry& entry = wait->response.responses.emplace_back();
    entry.name = topic.name;
    entry.partition_responses.reserve(topic.partition_data.size());  // the wait points into it
    const Outcome checked = appender.check_topic(topic.name);
    for (const ProduceRequest::PartitionData& data : topic.partition_data) {
      ProduceResponse::PartitionResponse& result = entry.partition_responses.emplace_back();
      result.index = data.index;
      result.base_offset = -1;
      (checked.ok() ? appender.append(topic.name, data, result) : Outcome(checked))
          .store_in(result);
    }
  }
  if (request.acks == 0) {
    wait->complete_without_response();
    return;
  }
  std::vector<std::shared_ptr<Partition>> partitions;
  partitions.reserve(wait->batches.size());
  for (const ProduceWait::Unacknowledged& batch : wait->batches) {
    partitions.push_back(batch.partition);
  }
  // Kafka ignores the timeout for acks=1, so a client may send any value with it.
  constexpr std::int32_t kLeaderTimeoutMs = 30'000;
  const std::chrono::milliseconds timeout(
      request.acks == 1 ? std::max(request.timeout_ms, kLeaderTimeoutMs) : request.timeout_ms);
  call.session.waits.add(std::move(wait), std::move(partitions), timeout);
}

}  // namespace weir::log::broker
