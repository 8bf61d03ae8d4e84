#include "log/server/broker/fetch_handler.h"

#include "log/server/broker/consumer_read.h"
#include "log/server/broker/epoch_lookup.h"

#include <algorithm>
#include <chrono>

namespace weir::log::broker {
namespace {

using protocol::FetchRequest;
using protocol::FetchResponse;

std::size_t byte_limit(std::int32_t value) {
  return static_cast<std::size_t>(std::max(value, 0));
}

constexpr std::int16_t kTopicIdsSince = 13;
// Nothing announces that a response has been sent, so a fetch that waits for memory polls.
constexpr Duration kMemoryRetryInterval = std::chrono::milliseconds(10);

class FetchWait final : public Wait {
 public:
  // `session` may be null.
  FetchWait(const FetchRequest& request, Call& call, std::shared_ptr<FetchSession> session,
            std::size_t bytes_max, FetchMemory& memory)
      : responder_(std::move(call.responder)),
        session_(std::move(session)),
        is_incremental_(!FetchSession::is_full(request)),
        memory_(memory),
        clock_(call.session.waits.clock()),
        bytes_min_(byte_limit(request.min_bytes)),
        bytes_max_(
            std::min({bytes_max, byte_limit(request.max_bytes), call.frame.fetch_bytes_max})),
        is_committed_(request.isolation_level == 1),
        rack_(request.rack_id) {
    const auto cached = is_incremental_ ? session_->topics() : std::vector<FetchRequest::Topic>();
    const std::vector<FetchRequest::Topic>& topics = is_incremental_ ? cached : request.topics;
    response_.responses.reserve(topics.size());
    std::set<const PartitionView*> seen;
    for (const FetchRequest::Topic& topic : topics) {
      add_topic(topic, call, seen);
    }
  }

  std::vector<std::shared_ptr<PartitionView>> partitions() const {
    std::vector<std::shared_ptr<PartitionView>> all;
    all.reserve(sources_.size());
    for (const Source& source : sources_) {
      all.push_back(source.replica.log);
    }
    return all;
  }

  bool try_complete(bool is_expired) override {
    bytes_ = 0;
    discarded_bytes_ = 0;
    granted_.reset();
    is_expired_ = is_expired;
    retry_at_ = MonotonicTime::max();
    for (Source& source : sources_) {
      source.taken = {};
      if (const std::int16_t code = read(source); code != error::kNone) {
        fail(*source.result, code);
      }
    }
    if (!is_expired && !is_urgent_ && bytes_ < bytes_min_ && !sources_.empty()) {
      for (const Source& source : sources_) {
        source.result->records.slices.clear();
      }
      return false;
    }
    for (const Source& source : sources_) {
      if (source.taken.bytes > 0) {
        source.replica.log->traffic().count_out(source.taken);
      }
    }
    if (session_ != nullptr) {
      session_->finish(response_, is_incremental_);
    }
    Reply reply = responder_.encode(response_);
    memory_.count(reply.frame.front().owner, bytes_, clock_.monotonic());
    responder_.send(std::move(reply));
    return true;
  }

  MonotonicTime retry_at() const override { return retry_at_; }

 private:
  struct Source {
    Replica replica;
    FetchRequest::Partition asked;
    FetchResponse::Partition* result = nullptr;  // in `response_`
    BatchTotals taken = {};                      // by the current attempt
  };

  void add_topic(const FetchRequest::Topic& topic, Call& call,
                 std::set<const PartitionView*>& seen) {
    FetchResponse::Entry& entry = response_.responses.emplace_back();
    entry.topic = topic.topic;
    entry.topic_id = topic.topic_id;
    entry.partitions.reserve(topic.partitions.size());
    const bool has_id = call.version >= kTopicIdsSince;
    const Result<std::string> name =
        has_id ? call.session.partitions.name_of(topic.topic_id) : Result<std::string>(topic.topic);
    std::int16_t refusal = error::kNone;
    if (!name.ok()) {
      const bool is_unknown = name.error().code() == Errc::kUnknownTopic;
      refusal = is_unknown ? error::kUnknownTopicId : storage_code(name.error());
    } else if (!call.access.allows_topic(Operation::kRead, *name)) {
      refusal = error::kTopicAuthorizationFailed;
    }
    // KIP-392. Only a client with a rack is ever sent to a follower. Any other one that asks a
    // follower has outdated metadata.
    const PartitionUse use = rack_.empty() ? PartitionUse::kLeader : PartitionUse::kAnyReplica;
    for (const FetchRequest::Partition& asked : topic.partitions) {
      FetchResponse::Partition& result = entry.partitions.emplace_back();
      result.partition_index = asked.partition;
      if (refusal != error::kNone) {
        fail(result, refusal);
      } else if (auto opened = call.session.partitions.open(*name, asked.partition, use);
                 !opened.ok()) {
        fail(result, storage_code(opened.error()));
      } else if (has_id && opened->log->options().topic_id != topic.topic_id) {
        fail(result, error::kInconsistentTopicId);
      } else if (seen.insert(opened->log.get()).second) {
        sources_.push_back({*std::move(opened), asked, &result});
      } else {
        fail(result, error::kInvalidRequest);  // each repetition would read a batch
      }
    }
  }

  void fail(FetchResponse::Partition& result, std::int16_t code) {
    result = {.partition_index = result.partition_index, .error_code = code, .high_watermark = -1};
    is_urgent_ = true;
  }

  std::int16_t read(Source& source) {
    if (source.replica.is_cut_off()) {
      return error::kNotLeaderOrFollower;
    }
    const PartitionOffsets offsets = source.replica.log->offsets();
    const Offset from(source.asked.fetch_offset);
    if (const std::int16_t code =
            check_leader_epoch(source.asked.current_leader_epoch, offsets.leader_epoch);
        code != error::kNone) {
      return code;
    }
    const bool has_diverged = report_divergence(source);
    if (!has_diverged && (from < offsets.log_start || from > offsets.log_end)) {
      if (is_gone(source)) {
        return error::kNotLeaderOrFollower;
      }
      const bool is_behind = from > offsets.log_end && !source.replica.is_leader();
      return is_behind ? error::kOffsetNotAvailable : error::kOffsetOutOfRange;
    }
    FetchResponse::Partition& result = *source.result;
    result.high_watermark = offsets.high_watermark.value();
    result.last_stable_offset = offsets.last_stable.value();
    result.log_start_offset = offsets.log_start.value();
    if (is_committed_) {
      result.aborted_transactions.emplace();
    }
    result.preferred_read_replica = source.replica.preferred_read_replica(rack_, from);
    if (has_diverged || result.preferred_read_replica != kNoNode) {
      is_urgent_ = true;
      return error::kNone;
    }
    if (from < (is_committed_ ? offsets.last_stable : offsets.high_watermark)) {
      return read_batches(source);
    }
    return is_gone(source) ? error::kNotLeaderOrFollower : error::kNone;
  }

  static bool is_gone(const Source& source) {
    const Status health = source.replica.log->health();
    return !health.ok() && health.error().code() == Errc::kClosed;
  }

  // KIP-595: tells a client that has read records which an unclean election has removed.
  static bool report_divergence(const Source& source) {
    const LeaderEpoch last(source.asked.last_fetched_epoch);
    if (last < LeaderEpoch(0) || source.replica.view == nullptr || !source.replica.is_leader()) {
      return false;
    }
    const std::optional<EpochEnd> found = find_epoch_end(*source.replica.log, last);
    if (!found || (found->epoch == last && found->end >= Offset(source.asked.fetch_offset))) {
      return false;
    }
    source.result->diverging_epoch = {found->epoch.value(), found->end.value()};
    return true;
  }

  std::int16_t read_batches(Source& source) {
    if (!granted_) {
      if (const MonotonicTime now = clock_.monotonic(); memory_.is_overdrawn(now, !is_expired_)) {
        retry_at_ = now + kMemoryRetryInterval;
        return error::kNone;
      }
      granted_ = memory_.grant(bytes_max_);
    }
    const std::size_t limit = std::min(byte_limit(source.asked.partition_max_bytes),
                                       *granted_ - std::min(*granted_, bytes_));
    if (bytes_ > 0 && (limit < kBatchHeaderBytes || discarded_bytes_ > bytes_max_)) {
      is_urgent_ = true;
      return error::kNone;
    }
    Result<FetchResult> fetched = read_for_consumer(
        *source.replica.log, Offset(source.asked.fetch_offset), limit,
        is_committed_ ? FetchIsolation::kCommitted : FetchIsolation::kHighWatermark);
    if (!fetched.ok()) {
      return is_download_pending(fetched.error()) ? error::kNone
                                                  : failure_code(source, fetched.error());
    }
    // Only the first batch of a response may exceed the limits.
    if (bytes_ > 0 && !fetched->batches.empty() && fetched->batches[0].bytes.bytes.size() > limit) {
      discarded_bytes_ += fetched->batches[0].bytes.bytes.size();
      is_urgent_ = true;
      return error::kNone;
    }
    take(*fetched, source);
    return error::kNone;
  }

  // Consumers give up on CORRUPT_MESSAGE, but another replica can repair damage on the disk.
  static std::int16_t failure_code(const Source& source, const Error& failure) {
    const ReplicaView* const view = source.replica.view;
    const bool is_repairable =
        failure.code() == Errc::kCorrupt && view != nullptr && view->has_other_replicas() &&
        Offset(source.asked.fetch_offset) >= source.replica.log->tier_offsets().local_start;
    return is_repairable ? error::kKafkaStorageError : read_failure_code(failure);
  }

  void take(FetchResult& fetched, Source& source) {
    FetchResponse::Partition& result = *source.result;
    for (FetchedBatch& batch : fetched.batches) {
      source.taken.add(batch.header);
      bytes_ += batch.bytes.bytes.size();
      result.records.add(std::move(batch.bytes));
    }
    result.high_watermark = fetched.high_watermark.value();
    result.last_stable_offset = fetched.last_stable_offset.value();
    std::ranges::sort(fetched.aborted, {}, &AbortedTransaction::first_offset);
    for (const AbortedTransaction& aborted : fetched.aborted) {
      result.aborted_transactions->push_back(
          {aborted.producer_id.value(), aborted.first_offset.value()});
    }
    const Offset end = is_committed_ ? fetched.last_stable_offset : fetched.high_watermark;
    is_urgent_ = is_urgent_ || (!fetched.batches.empty() && fetched.next_offset < end);
  }

  const Responder responder_;
  const std::shared_ptr<FetchSession> session_;
  const bool is_incremental_;
  FetchMemory& memory_;
  const Clock& clock_;
  const std::size_t bytes_min_;
  const std::size_t bytes_max_;
  const bool is_committed_;
  const std::string rack_;
  FetchResponse response_;
  std::vector<Source> sources_;
  // Waiting would not help: a partition has an error, or more records than the response can take.
  bool is_urgent_ = false;
  // Of the current attempt.
  std::size_t bytes_ = 0;
  std::size_t discarded_bytes_ = 0;  // of batches that were read and did not fit
  std::optional<std::size_t> granted_;
  bool is_expired_ = false;
  MonotonicTime retry_at_ = MonotonicTime::max();
};

}  // namespace

void FetchHandler::fetch(const FetchRequest& request, Call& call) const {
  const auto [code, session] = FetchSession::enter(request, call.version >= kTopicIdsSince,
                                                   sessions_, call.session.fetch_session);
  if (code != error::kNone) {
    call.responder.send(FetchResponse{.error_code = code});
    return;
  }
  auto wait = std::make_unique<FetchWait>(request, call, session, bytes_max_, memory_);
  std::vector<std::shared_ptr<PartitionView>> partitions = wait->partitions();
  call.session.waits.add(std::move(wait), std::move(partitions),
                         std::chrono::milliseconds(request.max_wait_ms));
}

}  // namespace weir::log::broker
