#include "log/client/embedded/embedded_sink.h"

#include "log/storage/partition/await.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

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
  return add_topic(std::move(description));
}

SinkTopicInfo EmbeddedSink::add_topic(TopicDescription description) {
  const SinkTopicInfo info{static_cast<SinkTopic>(topics_.size()), description.partitions,
                           description.id};
  Topic& topic = topics_.emplace_back();
  topic.description = std::move(description);
  topic.targets.resize(static_cast<std::size_t>(info.partitions));
  return info;
}

Result<SinkTopicInfo> EmbeddedSink::open_keyed(const std::string& name) {
  WEIR_TRY_ASSIGN(const TopicDescription description, directory_.describe_topic(name));
  const auto found = std::ranges::find_if(topics_, [&](const Topic& topic) {
    return topic.is_keyed && topic.description.id == description.id;
  });
  const auto handle = static_cast<SinkTopic>(found - topics_.begin());
  if (found == topics_.end()) {
    add_topic(description);
    topics_.back().is_keyed = true;
    topics_.back().layout = KeyLayout::of(description);
  }
  follow(handle);
  Topic& topic = topics_[handle];
  for (const std::unique_ptr<Target>& to : topic.targets) {
    if (to != nullptr && to->batch.empty()) {
      to->batch.refresh_settings();
    }
  }
  topic.told = {topic.layout.partitions};
  return SinkTopicInfo{handle, topic.layout.partitions, description.id};
}

Result<EmbeddedSink::KeyLayout> EmbeddedSink::layout(SinkTopic topic) {
  Topic& to = topics_[topic];
  if (const std::uint64_t now = directory_.topic_generation(); now != to.generation) [[unlikely]] {
    to.generation = now;
    follow(topic);
  }
  to.told = to.layout;
  return to.layout;
}

bool EmbeddedSink::follow(SinkTopic handle, PartitionId parent, SharedBytes refused) {
  Topic& topic = topics_[handle];
  const Result<TopicDescription> now = directory_.describe_topic(topic.description.name);
  if (!now.ok() || now->id != topic.description.id || now->partitions <= topic.layout.partitions) {
    return false;
  }
  WEIR_INFO("a writer follows the growth of its topic topic={} before={} after={}", now->name,
            topic.layout.partitions, now->partitions);
  std::vector<std::pair<PartitionId, SharedBytes>> batches;
  if (refused) {
    batches.emplace_back(parent, std::move(refused));
  }
  for (const std::unique_ptr<Target>& to : topic.targets) {
    if (to != nullptr && !to->batch.empty()) {
      batches.emplace_back(to->batch.name().partition, to->batch.take());
    }
  }
  topic.description = *now;
  topic.layout = KeyLayout::of(*now);
  topic.targets.resize(static_cast<std::size_t>(now->partitions));
  for (auto& [partition, batch] : batches) {
    if (failure_.ok()) {
      failure_ = move_batch(handle, partition, std::move(batch));
    }
  }
  return true;
}

Status EmbeddedSink::move_batch(SinkTopic topic, PartitionId from, SharedBytes batch) {
  WEIR_TRY_ASSIGN(const UnwrittenBatch decoded, UnwrittenBatch::decode(std::move(batch)));
  for (const RecordView& record : decoded.records) {
    WEIR_TRY_ASSIGN(Target * to, open_target(topic, topics_[topic].layout.place(record.key, from)));
    WEIR_TRY(add(*to, {record.key, record.value, record.timestamp, record.headers}));
  }
  return {};
}

Result<EmbeddedSink::Target*> EmbeddedSink::target(SinkTopic handle, PartitionId partition) {
  Topic& topic = topics_[handle];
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
               kNoLeaderEpoch, false, INT64_MIN, handle});
  }
  return slot.get();
}

Result<EmbeddedSink::Target*> EmbeddedSink::open_target(SinkTopic topic, PartitionId partition) {
  WEIR_TRY_ASSIGN(Target * to, target(topic, partition));
  if (!to->has_turn) [[unlikely]] {
    WEIR_TRY(take_turn(*to));
  }
  if (!to->open) {
    to->open = true;
    open_targets_.emplace_back(topic, partition);
    open_charge_.set(open_charge_.bytes() + to->batch.capacity_bytes());
  }
  return to;
}

Status EmbeddedSink::take_turn(Target& target) {
  const auto partition = static_cast<std::size_t>(target.batch.name().partition.value());
  for (const Topic& topic : topics_) {
    Target* other = partition < topic.targets.size() ? topic.targets[partition].get() : nullptr;
    if (other == nullptr || !other->has_turn || other->batch.log() != target.batch.log()) {
      continue;
    }
    while (!other->batch.empty()) {  // after a growth, it gets back the keys that stay
      WEIR_TRY(append(*other, Batch::kFull));
    }
    other->has_turn = false;
  }
  target.has_turn = true;
  return {};
}

bool EmbeddedSink::has(SinkTopic topic, PartitionId partition) const {
  return topic < topics_.size() && partition.value() >= 0 &&
         partition.value() < topics_[topic].description.partitions;
}

Status EmbeddedSink::check(SinkTopic topic, PartitionId partition, const RecordRef& record) {
  if (!has(topic, partition)) {
    return {};
  }
  const Result<Target*> to = target(topic, partition);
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
  WEIR_TRY_ASSIGN(Target * to, open_target(topic, partition));
  WEIR_TRY(to->batch.check_keys(records));
  const Topic& opened = topics_[topic];
  bool is_placed = opened.layout == opened.told;
  for (const RecordRef& record : records) {
    if (!is_placed) [[unlikely]] {
      WEIR_TRY_ASSIGN(to, open_target(topic, opened.layout.place(record.key, partition)));
    }
    const bool is_plain = record.timestamp != kNoTimestamp && to->batch.is_small(record) &&
                          (!options_.checks_timestamps || to->is_timely(record.timestamp));
    if (is_plain && to->batch.add(record)) [[likely]] {
      continue;
    }
    WEIR_TRY(stamp_and_add(*to, record));
    is_placed = opened.layout == opened.told;
  }
  return {};
}

Status EmbeddedSink::stamp_and_add(Target& target, const RecordRef& record) {
  if (record.timestamp == kNoTimestamp) {
    RecordRef stamped = record;
    stamped.timestamp = directory_.clock().now();
    return add(target, stamped);
  }
  if (options_.checks_timestamps) {
    WEIR_TRY(check_time(target, record.timestamp));
  }
  return add(target, record);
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
  const KeyLayout before = topics_[target.topic].layout;
  WEIR_TRY(append(target, Batch::kFull));
  if (const KeyLayout& now = topics_[target.topic].layout; now != before) [[unlikely]] {
    WEIR_TRY_ASSIGN(Target * to, open_target(target.topic,
                                             now.place(record.key, target.batch.name().partition)));
    return add(*to, record);
  }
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
  SharedBytes refused;
  how.refused = &refused;
  how.after_refusal =
      topics_[target.topic].is_keyed ? AfterRefusal::kPlaceAgain : AfterRefusal::kRetry;
  Result<Partition::Appended> appended = write(target, producer, how);
  if (!appended.ok()) {
    const Errc code = appended.error().code();
    if (session_ && (code == Errc::kInvalidRecord || code == Errc::kUnavailable)) {
      session_->unstamp(target.batch.name(), producer);
    }
    if (code == Errc::kInvalidRecord && topics_[target.topic].is_keyed &&
        follow(target.topic, target.batch.name().partition, std::move(refused))) {
      return failure_;
    }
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

Result<Partition::Appended> EmbeddedSink::write(Target& target,
                                                const BatchBuilder::Producer& producer,
                                                const AppendOptions& how) const {
  constexpr Duration kClosedPartitionRetry = std::chrono::milliseconds(5);
  Result<Partition::Appended> appended = target.batch.write(producer, how);
  std::optional<MonotonicTime> since;
  while (!appended.ok() && appended.error().code() == Errc::kUnavailable && *how.refused) {
    const MonotonicTime now = system_clock().monotonic();
    since = since.value_or(now);
    if (now - *since >= options_.block_max) {
      break;
    }
    Notifier().wait(0, kClosedPartitionRetry);
    appended = target.batch.log()->append(std::exchange(*how.refused, {}), how);
  }
  return appended;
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
  for (std::size_t i = 0; i < open_targets_.size() && failure_.ok();) {
    const auto [topic, partition] = open_targets_[i++];
    Target& to = *topics_[topic].targets[static_cast<std::size_t>(partition.value())];
    const KeyLayout before = topics_[topic].layout;
    if (!to.batch.empty()) {
      append(to, Batch::kLast).ignore("failure_ keeps it");
    }
    if (topics_[topic].layout != before) {
      i = 0;  // refused records were moved to other batches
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
  Status sent = session_->send_offsets(offsets, group);
  if (offsets_failure_.ok() || std::ranges::equal(offsets, failed_offsets_)) {
    offsets_failure_ = sent;
    failed_offsets_.assign(offsets.begin(), sent.ok() ? offsets.begin() : offsets.end());
    return sent;
  }
  return note_missing(std::move(sent));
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
    const Status& earlier = transaction_failure_.ok() ? offsets_failure_ : transaction_failure_;
    if (const Status& missing = failure_.ok() ? earlier : failure_; !missing.ok()) {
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
  offsets_failure_ = Status();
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
