#include "log/server/broker/produce_handler.h"

#include "log/format/record/batch_decoder.h"
#include "log/format/record/compression.h"
#include "log/server/broker/async_reply.h"
#include "log/server/broker/request_limits.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>

namespace weir::log::broker {
namespace {

using protocol::ProduceRequest;
using protocol::ProduceResponse;

constexpr std::int16_t kTransactionVersion2Since = 12;

// Collects the results of a request and replies when all its batches are acknowledged.
class ProduceWait final : public Wait {
 public:
  struct Unacknowledged {
    std::shared_ptr<PartitionView> partition;
    Offset end;
    ProduceResponse::PartitionResponse* result = nullptr;  // in `response`
  };

  ProduceWait(Responder responder, std::int16_t acks)
      : responder_(std::move(responder)), acks_(acks) {}

  // A duplicate waits like the original, which may not be acknowledged yet.
  void await(Unacknowledged batch) {
    if (acks_ != 0 && !is_acknowledged(batch)) {
      batches.push_back(std::move(batch));
    }
  }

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
    responder_.count_errors(response);
    responder_.send(std::move(reply));
  }

  ProduceResponse response;
  std::vector<Unacknowledged> batches;

 private:
  bool is_acknowledged(const Unacknowledged& batch) const {
    const PartitionView& partition = *batch.partition;
    return (acks_ == 1 ? partition.durable_end() : partition.offsets().high_watermark) >= batch.end;
  }

  bool settle(const Unacknowledged& batch, bool is_expired) const {
    if (is_acknowledged(batch)) {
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
  const std::int16_t acks_;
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
                                                              ByteView batch,
                                                              const DecodeLimits& limits) {
  constexpr std::size_t kListedMax = 1000;
  constexpr std::int32_t kDecodedMax = 100'000;
  std::vector<ProduceResponse::RecordError> errors;
  RecordViews records;
  SharedBytes decompressed;
  if (header.records_count <= kDecodedMax && verify_batch(batch).ok() &&
      decode_records(header, batch, limits, records, decompressed).ok()) {
    for (std::size_t i = 0; i < records.size() && errors.size() < kListedMax; ++i) {
      if (records[i].key.is_null()) {
        ProduceResponse::RecordError& error = errors.emplace_back();
        error.batch_index = static_cast<std::int32_t>(i);
        error.batch_index_error_message = "a compacted topic requires a key";
      }
    }
  }
  return errors;
}

Outcome check_topic(const ProduceRequest& request, const std::string& topic,
                    const Authorizer& access, bool allows_transaction) {
  if (request.acks < -1 || request.acks > 1) {
    return {error::kInvalidRequiredAcks};
  }
  if (!allows_transaction) {
    return {error::kTransactionalIdAuthorizationFailed};
  }
  if (!access.allows_topic(Operation::kWrite, topic)) {
    return {error::kTopicAuthorizationFailed};
  }
  if (is_internal_topic(topic)) {
    return {error::kInvalidTopic, fmt::format("topic {} is internal; write to another", topic)};
  }
  return {};
}

AfterRefusal after_refusal(std::int16_t acks) {
  return acks == 0 ? AfterRefusal::kNothing : AfterRefusal::kRetry;
}

struct IncomingBatch {
  std::shared_ptr<PartitionView> partition = {};
  SharedSlice bytes = {};
  BatchHeader header = {};
  ProduceResponse::PartitionResponse* result = nullptr;
  std::uint64_t verification = 0;  // not 0: the coordinator must confirm the transaction first
};

struct Admission {
  const ProducerNudges& nudges;
  std::set<const PartitionView*> seen = {};  // in this request
};

// Checks what can be checked before the append, and fills `batch`.
Outcome admit_batch(const ProduceRequest& request, const std::string& topic,
                    const ProduceRequest::PartitionData& data, Call& call, IncomingBatch& batch,
                    Admission& admission) {
  Result<Replica> opened = call.session.partitions.open(topic, data.index, PartitionUse::kAppend);
  if (!opened.ok()) {
    return outcome_of(opened.status());
  }
  if (!admission.seen.insert(opened->log.get()).second) {
    return repeated_item();
  }
  // With acks=all, the append reports the missing replicas.
  if (request.acks != -1 && opened->is_cut_off()) {
    return {error::kNotLeaderOrFollower,
            "this node has lost contact with the cluster; ask another node"};
  }
  batch.partition = std::move(opened->log);
  if (!data.records.slices.empty()) {
    batch.bytes = data.records.slices[0];
  }
  const Result<BatchHeader> header = single_batch_header(batch.bytes.bytes);
  if (!header.ok()) {
    return outcome_of(header.status());
  }
  batch.header = *header;
  if (header->codec_bits() == static_cast<std::uint8_t>(Codec::kZstd) && call.version < 7) {
    return {error::kUnsupportedCompressionType};
  }
  if (Outcome nudge = admission.nudges.admit(call.session, *batch.partition, *header,
                                             batch.bytes.bytes, after_refusal(request.acks));
      !nudge.ok()) {
    return nudge;
  }
  if (!header->is_transactional() || header->is_control()) {
    return {};
  }
  if (!request.transactional_id) {
    return {error::kTransactionalIdAuthorizationFailed};
  }
  // KIP-890: the first batch of a transaction is accepted only if the coordinator knows the
  // partition. Otherwise no marker would ever end it.
  const auto guard = batch.partition->start_verification(
      header->producer_id, header->producer_epoch, header->base_sequence);
  batch.verification = guard.ok() ? guard->value_or(0) : 0;
  return outcome_of(guard.status());
}

// Appends the batches of one request.
class BatchAppender {
 public:
  BatchAppender(const ProduceRequest& request, Call& call, const ProducerNudges& nudges)
      : session_(call.session),
        nudges_(nudges),
        acks_(request.acks),
        transaction_version_(call.version >= kTransactionVersion2Since ? 2 : 0),
        timeout_ms_(request.timeout_ms),
        request_bytes_(call.frame.body.bytes.size()),
        wait_(std::make_unique<ProduceWait>(std::move(call.responder), request.acks)) {}

  ProduceResponse& response() { return wait_->response; }

  Outcome append(const IncomingBatch& batch) {
    AppendOptions options;
    options.after_refusal = after_refusal(acks_);
    options.verification = batch.verification;
    options.transaction_version = transaction_version_;
    options.requires_min_isr = acks_ == -1;
    const std::size_t granted = decompression_left(batch);
    DecompressionBudget budget{granted};
    options.decompression = &budget;
    SharedBytes bytes = SharedBytes::copy_of(batch.bytes.bytes);
    stamp_offset(bytes.data(), Offset(0), kNoLeaderEpoch);
    const Result<Partition::Appended> appended = batch.partition->append(std::move(bytes), options);
    const std::size_t used = granted - budget.bytes_left;
    const bool is_crowded_out = decompressed_bytes_ > 0 && budget.bytes_left == 0;
    decompressed_bytes_ += used;
    batch.result->log_start_offset = batch.partition->offsets().log_start.value();
    if (!appended.ok()) {
      if (is_crowded_out && is_over_budget(appended.error(), batch)) {
        // Clients retry this code. The first batch of a request has the whole budget.
        return {error::kRequestTimedOut,
                "the batches before this one have used up what a request may decompress to; "
                "send it again"};
      }
      return explain(appended.error(), batch, {.decompressed_bytes_max = used});
    }
    if (appended->has_misplaced_key) {
      ProducerNudges::on_misplaced_key(session_, *batch.partition);
    }
    if (appended->keys_past_cut > 0) {
      nudges_.warn_of_missed_cut(session_, *batch.partition, appended->base_offset);
    }
    batch.result->base_offset = appended->base_offset.value();
    batch.result->log_append_time_ms = appended->log_append_time;
    wait_->await({batch.partition, appended->next_offset, batch.result});
    return {};
  }

  // After the last append.
  void reply(WaitList& waits) {
    if (acks_ == 0) {
      wait_->complete_without_response();
      return;
    }
    std::vector<std::shared_ptr<PartitionView>> partitions;
    partitions.reserve(wait_->batches.size());
    for (const ProduceWait::Unacknowledged& batch : wait_->batches) {
      partitions.push_back(batch.partition);
    }
    // Kafka ignores the timeout for acks=1, so a client may send any value with it.
    constexpr std::int32_t kLeaderTimeoutMs = 30'000;
    const std::chrono::milliseconds timeout(acks_ == 1 ? std::max(timeout_ms_, kLeaderTimeoutMs)
                                                       : timeout_ms_);
    waits.add(std::move(wait_), std::move(partitions), timeout);
  }

 private:
  // Per request. They take far more memory than the compressed records that cause them.
  static constexpr std::size_t kRecordErrorsMax = 10'000;

  std::size_t decompression_left(const IncomingBatch& batch) const {
    if (batch.header.codec_bits() == 0) {
      return 0;
    }
    const auto message_bytes =
        static_cast<std::size_t>(batch.partition->settings().max_message_bytes);
    const std::size_t total =
        std::max(kDecompressedBytesBase, message_bytes) + kCompressionRatioMax * request_bytes_;
    return total - std::min(total, decompressed_bytes_);
  }

  static bool is_over_budget(const Error& failure, const IncomingBatch& batch) {
    const PartitionSettings settings = batch.partition->settings();
    const auto size = static_cast<std::int64_t>(batch.bytes.bytes.size());
    return failure.code() == Errc::kRecordTooLarge && batch.header.codec_bits() != 0 &&
           size <= settings.max_message_bytes && size <= settings.segment_bytes;
  }

  // `limits`: what the append has decompressed, so that this at most doubles its cost.
  Outcome explain(const Error& failure, const IncomingBatch& batch, const DecodeLimits& limits) {
    const PartitionSettings settings = batch.partition->settings();
    Outcome outcome = outcome_of(failure);
    // Clients do not refresh their metadata after this error.
    if (failure.code() == Errc::kInvalidRecord && settings.placement.is_strict) {
      ProducerNudges::on_misplaced_key(session_, *batch.partition);
    }
    const auto size = static_cast<std::int64_t>(batch.bytes.bytes.size());
    if (failure.code() == Errc::kRecordTooLarge && size > settings.segment_bytes &&
        size <= settings.max_message_bytes) {
      outcome.code = error::kRecordListTooLarge;
    } else if (failure.code() == Errc::kInvalidRecord && settings.cleanup.compacts &&
               record_errors_ < kRecordErrorsMax) {
      batch.result->record_errors = records_without_key(batch.header, batch.bytes.bytes, limits);
      record_errors_ += batch.result->record_errors.size();
    }
    return outcome;
  }

  Session& session_;
  const ProducerNudges& nudges_;
  std::int16_t acks_;
  std::int16_t transaction_version_;
  std::int32_t timeout_ms_;
  std::size_t request_bytes_;
  std::unique_ptr<ProduceWait> wait_;
  std::size_t decompressed_bytes_ = 0;
  std::size_t record_errors_ = 0;
};

// The result of a batch that the transaction's coordinator did not confirm.
Outcome unconfirmed_outcome(ErrorCode code, std::int16_t version) {
  if (code == error::kCoordinatorNotAvailable ||
      (code == error::kConcurrentTransactions && version < kTransactionVersion2Since)) {
    // Every producer retries this code.
    return {error::kNotEnoughReplicas, "the transaction coordinator cannot answer yet; try again"};
  }
  Outcome outcome{client_code(code, false, version >= 11)};
  if (code == error::kTransactionAbortable) {
    outcome.message = "the partition is not in the producer's open transaction; abort it";
  } else if (code == error::kProducerFenced) {
    outcome.message =
        "the producer's epoch is outdated: its transaction has ended or timed out, "
        "or another producer has taken over its transactional ID";
  }
  return outcome;
}

// Appends the first batches of a transaction once its coordinator has confirmed their partitions.
// The connection is held meanwhile, so that the producer's next batch cannot overtake these.
class ConfirmedAppends : public std::enable_shared_from_this<ConfirmedAppends> {
 public:
  ConfirmedAppends(std::shared_ptr<TransactionApi> transactions, std::string id,
                   std::int16_t version, BatchAppender appender)
      : transactions_(std::move(transactions)),
        id_(std::move(id)),
        version_(version),
        appender_(std::move(appender)) {}

  void start(std::vector<IncomingBatch> batches, WaitList& waits) {
    auto steps = std::make_unique<Continuations>(
        waits.waker(), [self = shared_from_this(), &waits] { self->appender_.reply(waits); });
    steps_ = steps.get();
    for (IncomingBatch& batch : batches) {
      batches_[{batch.header.producer_id, batch.header.producer_epoch}].push_back(std::move(batch));
    }
    for (auto& [producer, own] : batches_) {
      if (version_ >= kTransactionVersion2Since) {
        add(producer, own);
        continue;
      }
      for (IncomingBatch& batch : own) {
        verify(batch, 0);
      }
    }
    waits.hold(std::move(steps));
  }

 private:
  void add(ProducerIdAndEpoch producer, std::vector<IncomingBatch>& batches) {
    constexpr int kVerificationsMax = 3;
    std::vector<TopicPartition> names;
    names.reserve(batches.size());
    for (const IncomingBatch& batch : batches) {
      names.push_back(batch.partition->options().name);
    }
    transactions_->verify(id_, producer, std::move(names), 2,
                          steps_->expect<ErrorCode>([this, &batches](ErrorCode code) {
                            for (IncomingBatch& batch : batches) {
                              on_answer(code, batch, kVerificationsMax);
                            }
                          }));
  }

  void verify(IncomingBatch& batch, int repeats) {
    transactions_->verify(id_, {batch.header.producer_id, batch.header.producer_epoch},
                          {batch.partition->options().name}, 0,
                          steps_->expect<ErrorCode>([this, &batch, repeats](ErrorCode code) {
                            on_answer(code, batch, repeats);
                          }));
  }

  // A marker revokes the batch's guard. In version 2 that is usually the marker of the previous
  // transaction, for which the addition has waited, so the batch is verified again.
  void on_answer(ErrorCode code, IncomingBatch& batch, int repeats) {
    if (code != error::kNone) {
      unconfirmed_outcome(code, version_).store_in(*batch.result);
      return;
    }
    if (repeats > 0) {
      const auto guard = batch.partition->start_verification(
          batch.header.producer_id, batch.header.producer_epoch, batch.header.base_sequence);
      if (guard.ok() && guard->value_or(batch.verification) != batch.verification) {
        batch.verification = guard->value_or(0);
        verify(batch, repeats - 1);
        return;
      }
    }
    appender_.append(batch).store_in(*batch.result);
  }

  const std::shared_ptr<TransactionApi> transactions_;
  const std::string id_;
  const std::int16_t version_;
  BatchAppender appender_;
  std::map<ProducerIdAndEpoch, std::vector<IncomingBatch>> batches_;
  Continuations* steps_ = nullptr;  // it owns this object
};

}  // namespace

ProduceHandler::ProduceHandler(LogDirectory& directory, const BrokerOptions& options)
    : transactions_(transaction_access(directory, options)),
      audit_(directory.producer_audit()),
      nudges_(directory) {}

void ProduceHandler::produce(const ProduceRequest& request, Call& call) const {
  if (request.acks >= -1 && request.acks <= 1) {
    audit_.count_request(request.acks);
  }
  BatchAppender appender(request, call, nudges_);
  appender.response().throttle_time_ms = call.frame.throttle_time_ms;
  std::vector<IncomingBatch> unverified;
  Admission admission{nudges_};
  const bool allows_transaction =
      !request.transactional_id ||
      call.access.allows_transaction(Operation::kWrite, *request.transactional_id);
  appender.response().responses.reserve(request.topic_data.size());
  for (const ProduceRequest::TopicData& topic : request.topic_data) {
    ProduceResponse::Entry& entry = appender.response().responses.emplace_back();
    entry.name = topic.name;
    entry.partition_responses.reserve(topic.partition_data.size());  // the wait points into it
    const Outcome checked = check_topic(request, topic.name, call.access, allows_transaction);
    const std::size_t seen_before = admission.seen.size();
    for (const ProduceRequest::PartitionData& data : topic.partition_data) {
      ProduceResponse::PartitionResponse& result = entry.partition_responses.emplace_back();
      result.index = data.index;
      result.base_offset = -1;
      IncomingBatch batch{.result = &result};
      Outcome admitted =
          checked.ok() ? admit_batch(request, topic.name, data, call, batch, admission) : checked;
      if (!admitted.ok()) {
        std::move(admitted).store_in(result);
      } else if (batch.verification != 0) {
        unverified.push_back(std::move(batch));
      } else {
        appender.append(batch).store_in(result);
      }
    }
    if (admission.seen.size() > seen_before) {  // the topic exists, and the client may write to it
      audit_.note_write(call.frame.client_id, call.session.client.host, topic.name, request.acks);
    }
  }
  if (unverified.empty()) {
    appender.reply(call.session.waits);
  } else {
    std::make_shared<ConfirmedAppends>(transactions_(call.session.waits), *request.transactional_id,
                                       call.version, std::move(appender))
        ->start(std::move(unverified), call.session.waits);
  }
}

}  // namespace weir::log::broker
