#include "log/client/embedded/embedded_producer.h"

#include <fmt/format.h>

#include <algorithm>
#include <unordered_set>

namespace weir::log {
namespace {

constexpr std::int64_t kSmallestBatch = 512;
constexpr Duration kHeldRetry = std::chrono::milliseconds(5);

}  // namespace

Result<EmbeddedProducer::Topic*> EmbeddedProducer::topic(const std::string& name) {
  if (directory_.topic_generation() != topics_seen_) [[unlikely]] {
    refresh_topics();
  }
  const auto found = topics_.find(name);
  if (found != topics_.end()) {
    return &found->second;
  }
  WEIR_TRY_ASSIGN(const TopicDescription description, directory_.describe_topic(name));
  Topic& fresh = topics_.emplace(name, partitioner_options(options_)).first->second;
  fresh.id = description.id;
  fresh.follow(description);
  return &fresh;
}

// Partitions that were added are used, changed settings followed; what was not appended yet is lost
// with a deleted topic.
void EmbeddedProducer::refresh_topics() {
  const std::uint64_t generation = directory_.topic_generation();
  if (std::exchange(topics_seen_, generation) == generation) {
    return;
  }
  for (auto topic = topics_.begin(); topic != topics_.end();) {
    const Result<TopicDescription> now = directory_.describe_topic(topic->first);
    if (now.ok() && now->id == topic->second.id) {
      topic->second.follow(*now);
      for (const auto& open : topic->second.partitions) {
        if (open) {
          if (!open->batch.empty()) {
            seal(*open);
          }
          open->batch.refresh_settings();
        }
      }
      ++topic;
    } else {
      drop(topic->second, topic->first);
      topic = topics_.erase(topic);
    }
  }
}

void EmbeddedProducer::drop(Topic& topic, const std::string& name) {
  for (const auto& open : topic.partitions) {
    if (open && !open->batch.empty()) {
      Sealed lost = take_batch(*open);
      lost.failure = Error(Errc::kUnknownTopic, fmt::format("topic {} was deleted", name));
      transaction_failure_ = lost.failure;
      sealed_.push_back(std::move(lost));
    }
  }
  for (Held& record : std::exchange(topic.held, {})) {
    fail_held(std::move(record), name,
              Error(Errc::kUnknownTopic, fmt::format("topic {} was deleted", name)));
  }
}

Result<EmbeddedProducer::Open*> EmbeddedProducer::open(Topic& topic, const std::string& name,
                                                       PartitionId partition) {
  const auto count = static_cast<std::int32_t>(topic.partitions.size());
  if (partition.value() < 0 || partition.value() >= count) {
    return Error(Errc::kUnknownTopic, fmt::format("topic {} has partitions 0 to {}, not {}", name,
                                                  count - 1, partition.value()));
  }
  std::unique_ptr<Open>& slot = topic.partitions[static_cast<std::size_t>(partition.value())];
  if (!slot) {
    TopicPartition full{name, partition};
    WEIR_TRY_ASSIGN(std::shared_ptr<Partition> log, directory_.partition_for_append(full));
    auto waiter = std::make_unique<WatermarkWaiter>(log, notifier_);
    const auto batch_bytes =
        static_cast<std::size_t>(std::max(options_.batch_size, kSmallestBatch));
    slot = std::make_unique<Open>(
        Open{std::move(full),
             BatchAccumulator(std::move(log), batch_bytes, options_.compression),
             std::move(waiter),
             {},
             {},
             {},
             0,
             &topic});
  }
  return slot.get();
}

// The user's code: no lock is held.
Result<PartitionId> EmbeddedProducer::ask_partition_function(const ProducerRecord& record) {
  std::int32_t count = 0;
  {
    const MutexLock lock(mutex_);
    WEIR_TRY_ASSIGN(const Topic* to, topic(record.topic));
    count = static_cast<std::int32_t>(to->partitions.size());
  }
  return call_partition_function(options_.partition_function, record, count);
}

Status EmbeddedProducer::check_record(const Open& open, const RecordRef& record,
                                      Timestamp now) const {
  struct Limit {
    const char* name;
    std::int64_t bytes;
  };
  const PartitionSettings& settings = open.batch.settings();
  WEIR_TRY(open.batch.check_keys({&record, 1}));
  WEIR_TRY(open.batch.check_timestamp(record.timestamp, now, options_.linger_ms));
  // The topic's limit is for what is stored; how large that is, compressed, the append tells.
  const bool compressed = open.batch.compression().codec != Codec::kNone;
  const Limit limits[] = {
      {"max.request.size", options_.max_request_size},
      {settings.batch_limit_name(), compressed ? INT32_MAX : settings.batch_bytes_max()},
      {"buffer.memory", options_.buffer_memory}};
  const Limit& least = *std::min_element(
      std::begin(limits), std::end(limits),
      [](const Limit& left, const Limit& right) { return left.bytes < right.bytes; });
  // A record that is far from the limit needs no exact size.
  if (static_cast<std::int64_t>(payload_bytes(record) + 2 * kBatchHeaderBytes) <= least.bytes)
      [[likely]] {
    return {};
  }
  const std::size_t size = BatchBuilder::batch_size_of(record);
  if (static_cast<std::int64_t>(size) <= least.bytes) {
    return {};
  }
  return Error(
      Errc::kRecordTooLarge,
      fmt::format(
          "a record of {} bytes does not fit {}: {} is {}; split the record or raise the setting",
          size, open.name.to_string(), least.name, least.bytes));
}

bool EmbeddedProducer::has_room(std::size_t bytes) const {
  return buffered_ == 0 || buffered_ + bytes <= buffered_max_;
}

Status EmbeddedProducer::wait_for_room(std::size_t bytes) {
  // A callback that waited would keep the room from being made.
  const Clock& clock = system_clock();
  const MonotonicTime deadline =
      clock.monotonic() + std::chrono::milliseconds(on_own_thread() ? 0 : options_.max_block_ms);
  while (!has_room(bytes)) {
    if (std::cmp_less(buffered_max_, options_.buffer_memory)) {
      seal_due(clock.monotonic(), true);  // linger.ms was chosen for a larger buffer
    }
    notifier_->notify();
    const Duration left = deadline - clock.monotonic();
    if (left <= Duration::zero()) {
      return buffer_stayed_full(options_);
    }
    progress_.wait_for(mutex_, left);
    if (closing_) {
      return closed();
    }
  }
  return {};
}

EmbeddedProducer::Sealed EmbeddedProducer::take_batch(Open& open) {
  Sealed batch;
  batch.name = open.name;
  batch.log = open.batch.log();
  batch.number = next_number_++;
  batch.bytes = open.batch.size_bytes();
  batch.awaited = std::exchange(open.awaited, {});
  batch.delivery_end = open.delivery_end;
  open.pinned.clear();
  unanswered_.insert(batch.number);
  charge_.set(buffered_);
  return batch;
}

void EmbeddedProducer::seal(Open& open) {
  const std::int32_t count = open.batch.count();
  const std::size_t bytes = open.batch.size_bytes();
  const Result<BatchBuilder::Producer> from =
      has_stopped() ? Result<BatchBuilder::Producer>(transaction_failure_.error()) : stamp(open);
  if (!from.ok()) {
    open.batch.clear();
  }
  SharedBytes refused;
  AppendOptions how(AppendOrigin::kBuilder);
  how.refused = &refused;
  how.after_refusal = open.pinned.empty() ? AfterRefusal::kPlaceAgain : AfterRefusal::kRetry;
  const Result<Partition::Appended> appended =
      from.ok() ? open.batch.write(*from, how) : Result<Partition::Appended>(from.error());
  if (refused && appended.error().code() == Errc::kInvalidRecord) {
    if (session_ != nullptr) {
      session_->unstamp(open.name, *from);
    }
    if (hold_refused(open, std::move(refused))) {
      buffered_ -= bytes;
      return;
    }
  }
  Sealed batch = take_batch(open);
  batch.bytes = bytes;
  if (appended.ok()) {
    batch.appended = *appended;
    // A batch that was refused left nothing behind: the next one has its place.
    open.next_sequence = sequence_plus(open.next_sequence, count);
  } else {
    batch.failure = appended.status();
    transaction_failure_ = batch.failure;
  }
  sealed_.push_back(std::move(batch));
}

// As in Kafka, a longer linger.ms raises it.
MonotonicTime EmbeddedProducer::delivery_end_from(MonotonicTime now) const {
  return now +
         std::chrono::milliseconds(std::max(options_.delivery_timeout_ms, options_.linger_ms));
}

void EmbeddedProducer::put(const RecordRef& record, Choice choice, Open& to, Callback done,
                           Linger linger) {
  std::deque<Held>& held = to.topic->held;
  if (held.empty() && (to.is_known_open || to.accepts_records()) &&
      append(record, choice, to, done, linger)) [[likely]] {
    return;
  }
  held.push_back(Held::of(record,
                          choice == Choice::kKey ? std::nullopt : std::optional(to.name.partition),
                          std::move(done), delivery_end_from(system_clock().monotonic())));
  buffered_ += held.back().bytes();
  if (held.size() == 1) {
    notifier_->notify();
  }
}

bool EmbeddedProducer::append(const RecordRef& record, Choice choice, Open& to, Callback& done,
                              Linger linger) {
  Topic& topic = *to.topic;
  const std::size_t before = to.batch.empty() ? 0 : to.batch.size_bytes();
  std::size_t grown = 0;
  if (to.batch.add(record)) [[likely]] {
    grown = to.batch.size_bytes() - before;
  } else {
    const std::size_t held = topic.held.size();
    seal(to);
    if (topic.held.size() != held) {
      return false;
    }
    const bool taken = to.batch.add(record);
    WEIR_ASSERT(taken);  // the first record of a batch always fits
    grown = to.batch.size_bytes();
  }
  buffered_ += grown;
  const bool first = to.batch.count() == 1;
  if (first) {
    const MonotonicTime now = system_clock().monotonic();
    to.linger_end = now + std::chrono::milliseconds(options_.linger_ms);
    to.delivery_end = delivery_end_from(now);
  }
  if (done) {
    to.awaited.push_back({to.batch.count() - 1, record.timestamp, size_of(record.key),
                          size_of(record.value), std::move(done)});
  }
  if (choice != Choice::kKey && !record.key.is_null()) {
    to.pinned.push_back(to.batch.count() - 1);
  }
  const bool at_once = options_.batch_size == 0 || linger == Linger::kNone;
  if (choice == Choice::kPartitioner) {
    const bool full = at_once || to.batch.size_bytes() >= to.batch.capacity_bytes();
    topic.partitioner.appended(record.key, to.name.partition, static_cast<std::int64_t>(grown),
                               full ? OpenBatch::kFull : OpenBatch::kTakesMore);
  }
  if (at_once) {
    seal(to);
  }
  if (first || at_once) {
    notifier_->notify();
  }
  return true;
}

Status EmbeddedProducer::send(const ProducerRecord& record, Callback done, Linger linger) {
  WEIR_TRY(check_not_negative(record));
  std::optional<PartitionId> chosen = record.partition;
  if (!chosen && options_.partition_function) {
    WEIR_TRY_ASSIGN(chosen, ask_partition_function(record));
  }
  const MutexLock lock(mutex_);
  if (closing_) {
    return closed();
  }
  WEIR_TRY(check_transaction("send()"));
  if (has_stopped()) [[unlikely]] {
    return stopped_by(transaction_failure_.error());
  }
  Status taken = take(record, chosen, std::move(done), linger);
  // KAFKA-9279: an error that the caller passes over must not end in a transaction with a hole.
  if (!taken.ok() && session_ != nullptr && session_->is_open() && !ending_ &&
      transaction_failure_.ok()) {
    transaction_failure_ = taken;
  }
  return taken;
}

Status EmbeddedProducer::take(const ProducerRecord& record, std::optional<PartitionId> chosen,
                              Callback done, Linger linger) {
  const Timestamp time = now();
  const RecordRef encoded{record.key, record.value,
                          record.timestamp == kNoTimestamp ? time : record.timestamp,
                          record.headers};
  WEIR_TRY_ASSIGN(Topic * to, topic(record.topic));
  const Choice choice = chosen                                 ? Choice::kCaller
                        : to->partitioner.uses_key(record.key) ? Choice::kKey
                                                               : Choice::kPartitioner;
  if (choice != Choice::kCaller) {
    chosen = choice == Choice::kKey
                 ? to->layout.place(record.key.view())
                 : to->partitioner.choose(record.key, to->layout.partitions, rng_);
  }
  WEIR_TRY_ASSIGN(Open * target, open(*to, record.topic, *chosen));
  WEIR_TRY(check_record(*target, encoded, time));
  const std::size_t bytes = payload_bytes(encoded) + kBatchHeaderBytes;
  if (!has_room(bytes)) [[unlikely]] {
    WEIR_TRY(wait_for_room(bytes));
    WEIR_TRY(check_transaction("send()"));  // it may have ended meanwhile
    WEIR_TRY_ASSIGN(to, topic(record.topic));
    chosen = choice == Choice::kKey ? to->layout.place(record.key.view()) : *chosen;
    WEIR_TRY_ASSIGN(target, open(*to, record.topic, *chosen));
  }
  put(encoded, choice, *target, std::move(done), linger);
  return {};
}

// Seals batches whose linger is over; returns when the next one's is.
MonotonicTime EmbeddedProducer::seal_due(MonotonicTime now, bool all) {
  MonotonicTime next = now + std::chrono::hours(1);
  for (auto& [name, topic] : topics_) {
    for (auto& open : topic.partitions) {
      if (!open || open->batch.empty()) {
        continue;
      }
      if (all || open->linger_end <= now) {
        seal(*open);
        topic.partitioner.sent(open->name.partition);
      } else {
        next = std::min(next, open->linger_end);
      }
    }
  }
  return next;
}

std::optional<Status> EmbeddedProducer::answer(const Sealed& batch, MonotonicTime now) const {
  if (!batch.failure.ok()) {
    return batch.failure;
  }
  if (options_.acks != Acks::kAll ||
      batch.log->offsets().high_watermark >= batch.appended.next_offset) {
    return Status();
  }
  if (Status health = batch.log->health(); !health.ok()) {
    return health;
  }
  const bool close_is_over = closing_ && now >= close_end_;
  if (now < batch.delivery_end && !close_is_over) {
    return std::nullopt;
  }
  return Error(
      Errc::kTimedOut,
      fmt::format("offsets {} to {} of {} were appended but not acknowledged {}; whether "
                  "they survive a crash is unknown",
                  batch.appended.base_offset.value(), batch.appended.next_offset.value() - 1,
                  batch.name.to_string(),
                  close_is_over ? "before close() gave up" : "within delivery.timeout.ms"));
}

// A partition's batches are answered in order, also when a later one is known to have failed.
EmbeddedProducer::Finished EmbeddedProducer::take_finished(MonotonicTime now, MonotonicTime* next) {
  Finished finished;
  std::deque<Sealed> waiting;
  std::unordered_set<const Partition*> blocked;
  for (Sealed& batch : sealed_) {
    std::optional<Status> status;
    if (!blocked.contains(batch.log.get())) {
      status = answer(batch, now);
    }
    if (status) {
      finished.emplace_back(std::move(batch), std::move(*status));
      continue;
    }
    *next = std::min(*next, batch.delivery_end);
    blocked.insert(batch.log.get());
    waiting.push_back(std::move(batch));
  }
  sealed_ = std::move(waiting);
  return finished;
}

// The deadline of close() is over: what was not written is not written any more.
void EmbeddedProducer::give_up() {
  lose_unsent(Error(Errc::kClosed, "the record was not written before close() gave up"));
}

void EmbeddedProducer::lose_unsent(const Error& why) {
  for (auto& [name, topic] : topics_) {
    for (auto& open : topic.partitions) {
      if (open && !open->batch.empty()) {
        Sealed lost = take_batch(*open);
        lost.failure = Error(why).with_context(open->name.to_string());
        sealed_.push_back(std::move(lost));
        open.reset();
      }
    }
    for (Held& record : std::exchange(topic.held, {})) {
      fail_held(std::move(record), name, why);
    }
  }
}

RecordMetadata EmbeddedProducer::metadata_of(const Sealed& batch, const Awaited& record) const {
  RecordMetadata metadata;
  metadata.partition = batch.name;
  metadata.offset =
      options_.acks == Acks::kNone ? kNoOffset : batch.appended.base_offset.plus(record.index);
  metadata.timestamp = batch.appended.log_append_time != kNoTimestamp
                           ? batch.appended.log_append_time
                           : record.timestamp;
  metadata.serialized_key_size = record.key_size;
  metadata.serialized_value_size = record.value_size;
  return metadata;
}

void EmbeddedProducer::call_back(const Sealed& batch, const Status& status) const {
  for (const Awaited& record : batch.awaited) {
    // A user's exception stops here, so that the later records have their callbacks, too.
    try {
      record.done(status.ok() ? Result<RecordMetadata>(metadata_of(batch, record))
                              : Result<RecordMetadata>(status.error()));
    } catch (const std::exception& thrown) {
      WEIR_ERROR("a producer's callback threw partition={} error=\"{}\"", batch.name.to_string(),
                 thrown.what());
    } catch (...) {
      WEIR_ERROR("a producer's callback threw partition={} error=\"not a std::exception\"",
                 batch.name.to_string());
    }
  }
}

void EmbeddedProducer::finish(const Finished& finished) {
  for (const auto& [batch, status] : finished) {
    call_back(batch, status);
  }
  const MutexLock lock(mutex_);
  for (const auto& [batch, status] : finished) {
    buffered_ -= batch.bytes;
    unanswered_.erase(batch.number);
    if (!status.ok() && first_error_.ok()) {
      first_error_ = status;
    }
    if (options_.stops_at_failure && transaction_failure_.ok()) {
      transaction_failure_ = status;  // it may have been appended, but not acknowledged
    }
  }
  if (has_stopped() && buffered_ == 0 && options_.may_resume && options_.may_resume()) {
    transaction_failure_ = Status();
  }
  charge_.set(buffered_);
  buffered_max_ = producer_buffer_bytes(options_);
  progress_.notify_all();
}

void EmbeddedProducer::run() {
  const weir::internal::UserCodeScope scope;
  is_callback_thread() = true;
  for (;;) {
    const std::uint64_t seen = notifier_->generation();
    Finished finished;
    MonotonicTime next{};
    bool stop = false;
    {
      const MutexLock lock(mutex_);
      const MonotonicTime now = system_clock().monotonic();  // not before a close() that is seen
      if (closing_ && now >= close_end_) {
        give_up();
      }
      release_held(now);
      next = seal_due(now, closing_);
      if (holds_records()) {
        next = std::min(next, now + kHeldRetry);
      }
      if (closing_) {
        next = std::min(next, close_end_);
      }
      finished = take_finished(now, &next);
      stop = closing_ && sealed_.empty() && !holds_records();
    }
    if (!finished.empty()) {
      finish(finished);
      continue;
    }
    if (stop) {
      return;
    }
    notifier_->wait(seen, next - system_clock().monotonic());
  }
}

Status EmbeddedProducer::flush() {
  if (on_own_thread()) {
    return refuse_in_callback("flush()");
  }
  const MutexLock lock(mutex_);
  write_all();
  notifier_->notify();
  wait_for_answers(next_number_);
  const Status first = std::exchange(first_error_, Status());
  return first.ok() && has_stopped() ? transaction_failure_ : first;
}

void EmbeddedProducer::wait_for_answers(std::uint64_t behind) {
  while (!unanswered_.empty() && *unanswered_.begin() < behind) {
    progress_.wait(mutex_);
  }
}

Status EmbeddedProducer::close(Duration timeout) {
  if (on_own_thread()) {
    return refuse_in_callback("close()");
  }
  {
    const MutexLock lock(mutex_);
    while (ending_) {  // bounded by the waits of the log
      progress_.wait(mutex_);
    }
    if (closing_) {
      return {};
    }
    if (session_ != nullptr && session_->is_open()) {
      lose_unsent(Error(Errc::kInvalidTxnState, "its transaction was aborted by close()"));
    }
    closing_ = true;
    close_end_ = deadline_in(system_clock().monotonic(), timeout);
    progress_.notify_all();
  }
  notifier_->notify();
  thread_.join();
  const MutexLock lock(mutex_);
  if (session_ != nullptr && session_->is_open() && !session_->is_undecided()) {
    if (const Result<TransactionOutcome> aborted = session_->end(false); !aborted.ok()) {
      WEIR_WARN("open transaction not aborted, its timeout does it id={} error=\"{}\"",
                options_.transactional_id, aborted.error().message());
    }
    first_error_ = Status();
  }
  return std::exchange(first_error_, Status());
}

Result<std::size_t> EmbeddedProducer::send_together(std::span<const ProducerRecord> records,
                                                    const Callback& done) {
  const MutexLock lock(mutex_);
  if (closing_) {
    return closed();
  }
  const ProducerRecord& head = records.front();
  WEIR_TRY_ASSIGN(Topic * to, topic(head.topic));
  WEIR_TRY_ASSIGN(Open * target, open(*to, head.topic, to->layout.place(head.key.view())));

  // Sizes of batches of one record each: together they take less.
  std::size_t count = 0;
  std::size_t bytes = 0;
  const Timestamp time = now();
  for (const ProducerRecord& record : records) {
    const RecordRef encoded{record.key, record.value, record.timestamp, record.headers};
    if (Status fits = check_record(*target, encoded, time); !fits.ok()) {
      if (count == 0) {
        return std::move(fits).error();
      }
      break;
    }
    const std::size_t size = BatchBuilder::batch_size_of(encoded);
    if (count > 0 && (options_.batch_size == 0 || bytes + size > target->batch.capacity_bytes())) {
      break;
    }
    bytes += size;
    ++count;
  }
  if (!has_room(bytes)) {
    return Error(Errc::kExhausted, fmt::format("buffer.memory ({} bytes) is full", buffered_max_));
  }
  if (!target->batch.empty() &&
      target->batch.size_bytes() + bytes > target->batch.capacity_bytes()) {
    seal(*target);
  }
  for (const ProducerRecord& record : records.first(count)) {
    put({record.key, record.value, record.timestamp, record.headers}, Choice::kKey, *target, done,
        Linger::kAsSet);
  }
  return count;
}

void EmbeddedProducer::seal_open() {
  const MutexLock lock(mutex_);
  seal_due(system_clock().monotonic(), true);
  notifier_->notify();
}

Status EmbeddedProducer::check_transaction(std::string_view call) const {
  if (options_.transactional_id.empty()) {
    return {};
  }
  if (session_ == nullptr || ending_) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("{} of the producer of transactional.id {}: {}", call,
                             options_.transactional_id,
                             ending_ ? "its transaction is being ended by another thread"
                                     : "call init_transactions() first"));
  }
  WEIR_TRY(session_->check_open(call));
  return transaction_failure_;
}

Status EmbeddedProducer::init_transactions() {
  if (options_.transactional_id.empty()) {
    return Error(Errc::kInvalidArgument, "init_transactions() needs a transactional.id");
  }
  {
    const MutexLock lock(mutex_);
    if (session_ != nullptr) {
      return Error(Errc::kInvalidArgument, "init_transactions() was called before");
    }
  }
  WEIR_TRY_ASSIGN(auto session, TransactionSession::open(
                                    directory_, options_.transactional_id,
                                    std::chrono::milliseconds(options_.transaction_timeout_ms),
                                    std::chrono::milliseconds(options_.max_block_ms)));
  const MutexLock lock(mutex_);
  session_ = std::move(session);
  return {};
}

Status EmbeddedProducer::begin_transaction() {
  const MutexLock lock(mutex_);
  if (closing_) {
    return closed();
  }
  if (session_ == nullptr || ending_) {
    return Error(
        Errc::kInvalidArgument,
        "begin_transaction() needs init_transactions() before, and no other call that ends "
        "a transaction at the same time");
  }
  WEIR_TRY(session_->begin());
  transaction_failure_ = Status();
  return {};
}

Status EmbeddedProducer::send_offsets(std::span<const PartitionOffset> offsets,
                                      const GroupMetadata& group) {
  const MutexLock lock(mutex_);
  if (options_.transactional_id.empty()) {
    return Error(Errc::kInvalidArgument, "send_offsets_to_transaction() needs a transactional.id");
  }
  WEIR_TRY(check_transaction("send_offsets_to_transaction()"));
  Status sent = session_->send_offsets(offsets, group);
  if (!sent.ok()) {
    transaction_failure_ = sent;
  }
  return sent;
}

// Whether the call is in turn; nothing else can end a transaction meanwhile.
Status EmbeddedProducer::check_end(bool commit) const {
  const std::string_view call = commit ? "commit_transaction()" : "abort_transaction()";
  if (options_.transactional_id.empty()) {
    return Error(Errc::kInvalidArgument, fmt::format("{} needs a transactional.id", call));
  }
  const bool mine = session_ != nullptr && !ending_;
  if (mine && session_->is_undecided()) {
    return {};
  }
  Status turn = check_transaction(call);
  const bool has_failed = !transaction_failure_.ok() && mine && session_->check_open(call).ok();
  if (turn.ok() || (!commit && has_failed)) {
    return {};
  }
  return has_failed ? cannot_commit() : std::move(turn);
}

Error EmbeddedProducer::cannot_commit() const {
  return Error(transaction_failure_.error())
      .with_context(fmt::format("transaction of {} cannot be committed, abort it",
                                options_.transactional_id));
}

Status EmbeddedProducer::end_transaction(bool commit) {
  if (on_own_thread()) {
    return refuse_in_callback(commit ? "commit_transaction()" : "abort_transaction()");
  }
  std::uint64_t behind = 0;
  {
    const MutexLock lock(mutex_);
    WEIR_TRY(check_end(commit));
    ending_ = true;
    if (commit) {
      write_all();
      if (!transaction_failure_.ok()) {
        ending_ = false;
        progress_.notify_all();
        notifier_->notify();
        return cannot_commit();
      }
    } else {
      lose_unsent(Error(Errc::kInvalidTxnState, "its transaction was aborted before it was sent"));
    }
    behind = next_number_;
  }
  notifier_->notify();
  const Result<TransactionOutcome> outcome = session_->end(commit);
  const MutexLock lock(mutex_);
  ending_ = false;
  progress_.notify_all();
  WEIR_TRY(outcome.status());
  if (*outcome == TransactionOutcome::kUnknown) {
    return status_of(*outcome, commit, options_);
  }
  wait_for_answers(behind);
  if (!commit) {
    first_error_ = Status();  // of what was aborted
  }
  transaction_failure_ = Status();
  if (*outcome == TransactionOutcome::kFenced) {
    return session_->check_open("");
  }
  return status_of(*outcome, commit, options_);
}

// The producer id, epoch and sequence of the open batch.
Result<BatchBuilder::Producer> EmbeddedProducer::stamp(Open& open) {
  if (session_ == nullptr) {
    return id_ == kNoProducerId
               ? BatchBuilder::Producer()
               : BatchBuilder::Producer{id_, ProducerEpoch(0), open.next_sequence, false};
  }
  if (!session_->has(open.name)) {
    // With everything that is open now: few records of the transaction's state.
    std::vector<TopicPartition> partitions = {open.name};
    for (const auto& [name, topic] : topics_) {
      for (const auto& other : topic.partitions) {
        if (other && !other->batch.empty()) {
          partitions.push_back(other->name);
        }
      }
    }
    WEIR_TRY(session_->add(partitions));
  }
  return session_->stamp(open.name, open.batch.count());
}

}  // namespace weir::log
