#include "log/client/embedded/embedded_sink.h"

#include "log/storage/partition/await.h"

#include <fmt/core.h>

#include <algorithm>
#include <bit>
#include <utility>

namespace weir::log {
namespace {

// The open batches of one topic get a quarter of the budget's share.
std::size_t sink_batch_bytes(std::size_t wanted, std::size_t partitions) {
  constexpr std::size_t kSinkBatchBytesMin = 4U << 10U;
  const std::size_t share = MemoryBudget::process().share(MemoryUse::kProduce);
  return std::min(wanted, std::bit_floor(std::max(share / 4 / partitions, kSinkBatchBytesMin)));
}

}  // namespace

inline bool EmbeddedSink::Target::is_timely(Timestamp time) const {
  const PartitionSettings& settings = batch.settings();
  return (time <= not_in_future && settings.timestamp_before_max_ms == INT64_MAX) ||
         settings.timestamp_type != TimestampType::kCreateTime;
}

Result<SinkTopicInfo> EmbeddedSink::open_topic(const std::string& name) {
  WEIR_TRY_ASSIGN(TopicDescription description, directory_.describe_topic(name));
  SinkTopicInfo info;
  info.handle = static_cast<SinkTopic>(topics_.size());
  info.partitions = description.partitions;
  info.id = description.id;
  Topic topic;
  topic.description = std::move(description);
  topic.targets.resize(static_cast<std::size_t>(info.partitions));
  topics_.push_back(std::move(topic));
  return info;
}

Result<EmbeddedSink::Target*> EmbeddedSink::target(Topic& topic, PartitionId partition) {
  std::unique_ptr<Target>& slot = topic.targets[static_cast<std::size_t>(partition.value())];
  if (!slot) {
    const TopicPartition name{topic.description.name, partition};
    WEIR_TRY_ASSIGN(std::shared_ptr<Partition> log, directory_.partition_for_append(name));
    if (log->options().topic_id != topic.description.id) {
      return Error(Errc::kUnknownTopic,
                   fmt::format("topic {} was deleted and recreated; open it again", name.topic));
    }
    const std::size_t batch_bytes = sink_batch_bytes(options_.batch_bytes, topic.targets.size());
    slot = std::make_unique<Target>(
        Target{BatchAccumulator(std::move(log), batch_bytes, options_.compression), kNoOffset,
               kNoLeaderEpoch, false, INT64_MIN});
  }
  return slot.get();
}

bool EmbeddedSink::has(SinkTopic topic, PartitionId partition) const {
  return topic < topics_.size() && partition.value() >= 0 &&
         partition.value() < topics_[topic].description.partitions;
}

Status EmbeddedSink::check(SinkTopic topic, PartitionId partition, const RecordRef& record) {
  if (!has(topic, partition)) {
    return {};
  }
  const Result<Target*> to = target(topics_[topic], partition);
  if (!to.ok()) {
    return {};
  }
  WEIR_TRY((*to)->batch.check_keys({&record, 1}));
  WEIR_TRY(check_time(**to, record.timestamp));
  return (*to)->batch.check_size(record);
}

Status EmbeddedSink::send(SinkTopic topic, PartitionId partition,
                          std::span<const RecordRef> records) {
  if (!failure_.ok()) [[unlikely]] {
    return failure_;
  }
  if (session_) {
    WEIR_TRY(session_->check_open("send()"));
  }
  return note_missing(send_now(topic, partition, records));
}

// KAFKA-9279: an error that the caller passes over must not end in a transaction with a hole.
Status EmbeddedSink::note_missing(Status status) {
  if (!status.ok() && session_ && session_->is_open() && transaction_failure_.ok()) {
    transaction_failure_ = status;
  }
  return status;
}

Status EmbeddedSink::send_now(SinkTopic topic, PartitionId partition,
                              std::span<const RecordRef> records) {
  if (!has(topic, partition)) [[unlikely]] {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("sink has no partition {} of topic handle {}; a topic that grew must be "
                    "opened again",
                    partition.value(), topic));
  }
  WEIR_TRY_ASSIGN(Target * to, target(topics_[topic], partition));
  WEIR_TRY(to->batch.check_keys(records));
  if (!to->open) {
    to->open = true;
    open_targets_.emplace_back(topic, partition);
    open_charge_.set(open_charge_.bytes() + to->batch.capacity_bytes());
  }
  for (const RecordRef& record : records) {
    const bool is_plain = record.timestamp != kNoTimestamp && to->batch.is_small(record) &&
                          (!options_.checks_timestamps || to->is_timely(record.timestamp));
    if (is_plain && to->batch.add(record)) [[likely]] {
      continue;
    }
    if (record.timestamp == kNoTimestamp) {
      RecordRef stamped = record;
      stamped.timestamp = directory_.clock().now();
      WEIR_TRY(add(*to, stamped));
    } else {
      if (options_.checks_timestamps) {
        WEIR_TRY(check_time(*to, record.timestamp));
      }
      WEIR_TRY(add(*to, record));
    }
  }
  return {};
}

Status EmbeddedSink::check_time(Target& target, Timestamp time) const {
  if (target.is_timely(time)) {
    return {};
  }
  const Timestamp now = directory_.clock().now();
  target.not_in_future = now;
  return target.batch.check_timestamp(time, now);
}

Status EmbeddedSink::add(Target& target, const RecordRef& record) {
  WEIR_TRY(target.batch.check_size(record));
  if (target.batch.add(record)) [[likely]] {
    return {};
  }
  WEIR_TRY(append(target, Batch::kFull));
  const bool taken = target.batch.add(record);
  WEIR_ASSERT(taken);  // the first record of a batch always fits
  return {};
}

Status EmbeddedSink::append(Target& target, Batch batch) {
  WEIR_TRY(wait_for_room());
  const std::size_t bytes = target.batch.size_bytes();
  BatchBuilder::Producer producer;
  if (session_) {
    if (Status added = add_to_transaction(target); !added.ok()) {
      failure_ = std::move(added);
      return failure_;
    }
    producer = session_->stamp(target.batch.name(), target.batch.count());
  }
  AppendOptions how(AppendOrigin::kSink);
  how.defers_sync = batch == Batch::kFull && owner_.options().background &&
                    target.batch.settings().durability == DurabilityMode::kFsync &&
                    deferral_.defers(bytes, directory_.clock().monotonic());
  Result<Partition::Appended> appended = target.batch.write(producer, how);
  if (!appended.ok()) {
    failure_ = std::move(appended).error().with_context(
        fmt::format("append to {}", target.batch.name().to_string()));
    return failure_;
  }
  if (how.defers_sync) {
    owner_.sync_soon(target.batch.log());
  }
  target.end = appended->next_offset;
  target.epoch = appended->leader_epoch;
  target.batch.refresh_settings();
  if (options_.acks_all && target.batch.settings().durability == DurabilityMode::kFsync) {
    unacknowledged_.push_back({target.batch.log(), target.end, bytes});
    unacknowledged_bytes_ += bytes;
  }
  return {};
}

// Whatever is open now is added with it, so that a transaction over many partitions costs few
// records of its state.
Status EmbeddedSink::add_to_transaction(const Target& target) {
  if (session_->has(target.batch.name())) {
    return {};
  }
  std::vector<TopicPartition> partitions;
  partitions.reserve(open_targets_.size());
  for (const auto& [topic, partition] : open_targets_) {
    partitions.push_back({topics_[topic].description.name, partition});
  }
  return session_->add(partitions);
}

Status EmbeddedSink::wait_for_room() {
  while (!unacknowledged_.empty()) {
    const Unacknowledged& oldest = unacknowledged_.front();
    if (oldest.log->offsets().high_watermark < oldest.end) {
      if (unacknowledged_bytes_ < options_.buffer_bytes_max) {
        return {};
      }
      if (Status acknowledged = await_high_watermark(oldest.log, oldest.end, options_.block_max);
          !acknowledged.ok()) {
        failure_ = std::move(acknowledged).error().with_context("wait for room in buffer.memory");
        return failure_;
      }
    }
    unacknowledged_bytes_ -= oldest.bytes;
    unacknowledged_.pop_front();
  }
  return {};
}

void EmbeddedSink::forget_open() {
  open_targets_.clear();
  open_charge_.set(0);
  unacknowledged_.clear();
  unacknowledged_bytes_ = 0;
}

Status EmbeddedSink::take_failure() {
  Status failure = note_missing(std::exchange(failure_, Status()));
  for (const auto& [topic, partition] : open_targets_) {
    topics_[topic].targets[static_cast<std::size_t>(partition.value())].reset();  // open it anew
  }
  forget_open();
  return failure;
}

void EmbeddedSink::append_all() {
  for (const auto& [topic, partition] : open_targets_) {
    Target& to = *topics_[topic].targets[static_cast<std::size_t>(partition.value())];
    if (failure_.ok() && !to.batch.empty()) {
      append(to, Batch::kLast).ignore("failure_ keeps it");
    }
  }
}

Result<std::vector<FlushedPartition>> EmbeddedSink::flush() {
  std::vector<FlushedPartition> flushed;
  append_all();  // first, so that one round of syncs serves all partitions
  for (const auto& [topic, partition] : open_targets_) {
    Target& to = *topics_[topic].targets[static_cast<std::size_t>(partition.value())];
    if (!failure_.ok()) {
      break;
    }
    if (to.end != kNoOffset && options_.acks_all) {
      failure_ = await_high_watermark(to.batch.log(), to.end, options_.block_max);
    }
    if (to.end != kNoOffset) {
      flushed.push_back({topic, partition, to.end, to.epoch});
    }
    to.end = kNoOffset;
    to.open = false;
  }
  if (!failure_.ok()) {
    return take_failure().error();
  }
  forget_open();
  return flushed;
}

// --- Transactions

Status EmbeddedSink::begin() {
  if (!session_) {
    return Error(Errc::kInvalidArgument,
                 "begin() on a sink without a transactional id; set SinkOptions::transactional_id");
  }
  WEIR_TRY(session_->begin());
  forget_sent();  // also what was left of one whose end was unknown until now
  return Status();
}

Status EmbeddedSink::send_offsets(
    std::span<const std::pair<TopicPartition, CommittedOffset>> offsets,
    const GroupMetadata& group) {
  if (!session_) {
    return Error(Errc::kInvalidArgument,
                 "send_offsets() on a sink without a transactional id; set "
                 "SinkOptions::transactional_id");
  }
  return note_missing(session_->send_offsets(offsets, group));
}

// What was appended stands before the end in the write-ahead log: one sync makes all of it durable,
// and nothing is waited for before.
Result<TransactionOutcome> EmbeddedSink::end(bool commit) {
  if (!session_) {
    return Error(Errc::kInvalidArgument,
                 "end() on a sink without a transactional id; set SinkOptions::transactional_id");
  }
  if (commit) {
    append_all();
    if (const Status missing = failure_.ok() ? transaction_failure_ : failure_; !missing.ok()) {
      return Error(missing.error())
          .with_context(fmt::format("transaction of {} cannot be committed, end it with an abort",
                                    session_->transactional_id()));
    }
  }
  WEIR_TRY_ASSIGN(const TransactionOutcome outcome, session_->end(commit));
  if (outcome != TransactionOutcome::kUnknown) {
    forget_sent();
  }
  return outcome;
}

void EmbeddedSink::forget_sent() {
  failure_ = Status();
  transaction_failure_ = Status();
  for (const auto& [topic, partition] : open_targets_) {
    std::unique_ptr<Target>& target =
        topics_[topic].targets[static_cast<std::size_t>(partition.value())];
    if (target == nullptr || !target->batch.empty()) {
      target.reset();  // with records that nobody shall see
    } else {
      target->end = kNoOffset;
      target->open = false;
    }
  }
  forget_open();
}

}  // namespace weir::log
