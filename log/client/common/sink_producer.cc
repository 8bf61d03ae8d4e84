#include "log/client/common/sink_producer.h"

#include <weir/runtime/logger.h>

namespace weir::log {
namespace {

constexpr std::size_t kRoundRecordsMax = 16'384;
constexpr std::size_t kRoundBytesMax = 4U << 20U;

std::size_t queued_size(const ProducerRecord& record) {
  return sizeof(WriteRound::Entry) + record.key.size() + record.value.size() +
         record.headers.encoded().size();
}

}  // namespace

Result<std::unique_ptr<ProducerCore>> SinkProducer::open(Backend& backend,
                                                         ProducerOptions options) {
  SinkOptions checking;
  checking.compression = options.compression;
  WEIR_TRY_ASSIGN(auto checker, backend.make_sink(checking));
  std::unique_ptr<SinkProducer> producer(
      new SinkProducer(backend, std::move(options), std::move(checker)));
  if (producer->options_.transactional_id.empty()) {
    WEIR_TRY(producer->with_writer([](RoundWriter& writer) { return writer.open(); }));
  }
  return std::unique_ptr<ProducerCore>(std::move(producer));
}

SinkProducer::SinkProducer(Backend& backend, ProducerOptions options,
                           std::unique_ptr<RecordSink> checker)
    : options_(std::move(options)),
      router_(std::move(checker), options_),
      writer_(backend, options_,
              [this] { return system_clock().monotonic() >= close_deadline_.load(); }),
      state_(options_.transactional_id.empty() ? State::kNotTransactional : State::kUninitialized),
      thread_([this] { run(); }),
      own_thread_(thread_.get_id()) {}

SinkProducer::~SinkProducer() {
  close(Duration::max()).ignore("flush() and close() report it");
}

Status SinkProducer::check_can_send() const {
  WEIR_TRY(require(state_ == State::kNotTransactional ? state_ : State::kOpen, "send()"));
  return stopped_by_.ok() ? transaction_failure_ : Status(stopped_by(stopped_by_.error()));
}

// KAFKA-9279: an error that the caller ignores must not lead to an incomplete transaction.
Status SinkProducer::note_missing(Status status) {
  if (state_ != State::kNotTransactional && transaction_failure_.ok()) {
    transaction_failure_ = status;
  }
  return status;
}

bool SinkProducer::has_room(const ProducerRecord& record) const {
  return buffered_ == 0 || buffered_ + queued_size(record) <= buffered_max_;
}

Status SinkProducer::wait_for_room(const ProducerRecord& record) {
  const MonotonicTime deadline =
      system_clock().monotonic() +
      std::chrono::milliseconds(on_own_thread() ? 0 : options_.max_block_ms);
  while (!has_room(record)) {
    end_linger();
    const Duration left = deadline - system_clock().monotonic();
    if (left <= Duration::zero()) {
      return note_missing(buffer_stayed_full(options_));
    }
    progress_.wait_for(mutex_, left);
    WEIR_TRY(check_can_send());
  }
  return {};
}

WriteRound& SinkProducer::open_round() {
  const MonotonicTime time = system_clock().monotonic();
  // The records of a round share a delivery deadline, so an old round takes no more.
  const Duration age_max =
      std::chrono::milliseconds(options_.linger_ms + options_.delivery_timeout_ms / 10);
  if (queue_.empty() || queue_.back()->entries.size() >= kRoundRecordsMax ||
      queue_.back()->bytes >= kRoundBytesMax || time - queue_.back()->opened_at > age_max) {
    end_linger();
    queue_.push_back(std::make_unique<WriteRound>());
    queue_.back()->opened_at = time;
    ++opened_;
  }
  return *queue_.back();
}

void SinkProducer::add(WriteRound& round, const RecordRouter::Route& route,
                       const ProducerRecord& record, Callback done) {
  const Timestamp time = record.timestamp == kNoTimestamp ? now() : record.timestamp;
  round.add(route, {record.key, record.value, time, record.headers}, std::move(done));
  round.bytes += queued_size(record);
  buffered_ += queued_size(record);
}

Status SinkProducer::send(const ProducerRecord& record, Callback done, Linger linger) {
  const Result<RecordRouter::Route> route = router_.route(record);
  const MutexLock lock(mutex_);
  WEIR_TRY(check_can_send());
  WEIR_TRY(note_missing(route.status()));
  if (!has_room(record)) {
    WEIR_TRY(wait_for_room(record));
  }
  add(open_round(), *route, record, std::move(done));
  if (linger == Linger::kNone || options_.batch_size == 0) {
    end_linger();
  }
  return {};
}

Result<std::size_t> SinkProducer::send_together(std::span<const ProducerRecord> records,
                                                const Callback& done) {
  std::vector<RecordRouter::Route> routes;
  for (const ProducerRecord& record : records) {
    const Result<RecordRouter::Route> route = router_.route(record);
    if (!route.ok() && routes.empty()) {
      // Nothing was written, so the sender may keep the record and retry.
      return is_retriable(route.error().code()) ? Error(Errc::kExhausted, route.error().message())
                                                : route.error();
    }
    if (!route.ok()) {
      break;
    }
    routes.push_back(*route);
  }
  const MutexLock lock(mutex_);
  WEIR_TRY(check_can_send());
  if (!has_room(records.front())) {
    return Error(Errc::kExhausted, fmt::format("buffer.memory ({} bytes) is full", buffered_max_));
  }
  WriteRound& round = open_round();
  std::size_t count = 0;
  for (; count < routes.size() && has_room(records[count]); ++count) {
    add(round, routes[count], records[count], done);
  }
  return count;
}

void SinkProducer::end_linger() {
  urgent_ = opened_;
  work_.notify_one();
}

void SinkProducer::seal_open() {
  const MutexLock lock(mutex_);
  end_linger();
}

void SinkProducer::drain() {
  end_linger();
  for (const std::uint64_t target = opened_; finished_ < target;) {
    progress_.wait(mutex_);
  }
}

Status SinkProducer::flush() {
  if (on_own_thread()) {
    return refuse_in_callback("flush()");
  }
  const MutexLock lock(mutex_);
  drain();
  const Status first = std::exchange(first_error_, Status());
  return first.ok() ? stopped_by_ : first;
}

// Null after close().
std::unique_ptr<WriteRound> SinkProducer::next_round() {
  const MutexLock lock(mutex_);
  while (queue_.empty()) {
    if (closing_) {
      return nullptr;
    }
    work_.wait(mutex_);
  }
  const MonotonicTime due =
      queue_.front()->opened_at + std::chrono::milliseconds(options_.linger_ms);
  while (urgent_ <= finished_ && system_clock().monotonic() < due) {
    work_.wait_for(mutex_, due - system_clock().monotonic());
  }
  std::unique_ptr<WriteRound> round = std::move(queue_.front());
  queue_.pop_front();
  if (!stopped_by_.ok()) {
    round->fail(stopped_by_);
  }
  charge_.set(buffered_);
  return round;
}

// Returns the first failure.
Status SinkProducer::run_callbacks(const WriteRound& round) const {
  Status first;
  for (const WriteRound::Entry& entry : round.entries) {
    if (first.ok()) {
      first = *entry.outcome;
    }
    if (!entry.done) {
      continue;
    }
    RecordMetadata metadata{{*entry.route.topic, entry.route.partition},
                            options_.acks == Acks::kNone ? kNoOffset : entry.offset,
                            entry.record.timestamp,
                            size_of(entry.record.key),
                            size_of(entry.record.value)};
    try {
      entry.done(entry.outcome->ok() ? Result<RecordMetadata>(metadata) : entry.outcome->error());
    } catch (const std::exception& thrown) {
      WEIR_ERROR("a producer's callback threw topic={} error=\"{}\"", *entry.route.topic,
                 thrown.what());
    } catch (...) {
      WEIR_ERROR("a producer's callback threw topic={} error=\"not a std::exception\"",
                 *entry.route.topic);
    }
  }
  return first;
}

void SinkProducer::run() {
  const weir::internal::UserCodeScope scope;
  is_callback_thread() = true;
  while (const std::unique_ptr<WriteRound> round = next_round()) {
    with_writer([&](RoundWriter& writer) { writer.write(*round); });
    router_.observe(round->delays);
    const Status outcome = run_callbacks(*round);
    if (outcome.ok()) {
      router_.refresh();  // only while the backend responds
    }
    const MutexLock lock(mutex_);
    if (!note_missing(outcome).ok() && first_error_.ok()) {
      first_error_ = outcome;
    }
    if (options_.stops_at_failure && stopped_by_.ok()) {
      stopped_by_ = outcome;
    }
    buffered_ -= round->bytes;
    if (!stopped_by_.ok() && buffered_ == 0 && options_.may_resume && options_.may_resume()) {
      stopped_by_ = Status();
    }
    charge_.set(buffered_);
    buffered_max_ = producer_buffer_bytes(options_);
    ++finished_;
    progress_.notify_all();
  }
}

Status SinkProducer::close(Duration timeout) {
  if (on_own_thread()) {
    return refuse_in_callback("close()");
  }
  bool aborts = false;
  {
    const MutexLock lock(mutex_);
    if (std::exchange(closing_, true)) {
      return {};
    }
    close_deadline_ = deadline_in(system_clock().monotonic(), timeout);
    progress_.notify_all();
    while (state_ == State::kBusy) {
      progress_.wait(mutex_);
    }
    aborts = state_ == State::kOpen;
    if (aborts) {
      abort_queued();
    }
    end_linger();
  }
  thread_.join();
  with_writer([&](RoundWriter& writer) {
    if (aborts && system_clock().monotonic() < close_deadline_.load()) {
      writer.sink().end(false).status().ignore("the transaction will time out");
    }
    writer.close();
  });
  const MutexLock lock(mutex_);
  return aborts ? Status() : std::exchange(first_error_, Status());
}

Status SinkProducer::require(State state, const char* call) const {
  if (closing_) {
    return closed();
  }
  if (state_ == state) {
    return {};
  }
  // By State.
  constexpr const char* kReasons[] = {"the producer has no transactional.id",
                                      "call init_transactions() first",
                                      "no transaction is open; call begin_transaction()",
                                      "a transaction is open; commit or abort it",
                                      "another thread is beginning or ending a transaction",
                                      "the last commit or abort timed out; repeat it"};
  return Error(Errc::kInvalidArgument, fmt::format("cannot call {} now: {}", call,
                                                   kReasons[static_cast<std::size_t>(state_)]));
}

Status SinkProducer::enter(State from, const char* call) {
  const MutexLock lock(mutex_);
  WEIR_TRY(require(from, call));
  state_ = State::kBusy;
  transaction_failure_ = Status();
  return {};
}

void SinkProducer::leave(State to) {
  const MutexLock lock(mutex_);
  state_ = to;
  progress_.notify_all();
}

Status SinkProducer::init_transactions() {
  WEIR_TRY(enter(State::kUninitialized, "init_transactions()"));
  Status status = with_writer([](RoundWriter& writer) { return writer.open(); });
  leave(status.ok() ? State::kIdle : State::kUninitialized);
  return status;
}

Status SinkProducer::begin_transaction() {
  WEIR_TRY(enter(State::kIdle, "begin_transaction()"));
  Status status = with_writer([](RoundWriter& writer) { return writer.sink().begin(); });
  leave(status.ok() ? State::kOpen : State::kIdle);
  return status;
}

Status SinkProducer::send_offsets(std::span<const PartitionOffset> offsets,
                                  const GroupMetadata& group) {
  const MutexLock writing(writer_mutex_);  // first, so that the transaction cannot end in between
  {
    const MutexLock lock(mutex_);
    WEIR_TRY(require(State::kOpen, "send_offsets_to_transaction()"));
    WEIR_TRY(transaction_failure_);
  }
  Status sent = writer_.sink().send_offsets(offsets, group);
  const MutexLock lock(mutex_);
  return note_missing(std::move(sent));
}

void SinkProducer::abort_queued() {
  for (const auto& round : queue_) {
    round->fail(
        Error(Errc::kInvalidTxnState, "the transaction was aborted before the record was sent"));
  }
}

// Enters kBusy, waits for every record, and returns the previous state.
Result<SinkProducer::State> SinkProducer::prepare_end(bool commit) {
  const char* call = commit ? "commit_transaction()" : "abort_transaction()";
  if (on_own_thread()) {
    return refuse_in_callback(call);
  }
  const MutexLock lock(mutex_);
  WEIR_TRY(require(state_ == State::kUndecided ? state_ : State::kOpen, call));
  const State before = std::exchange(state_, State::kBusy);
  if (!commit) {
    abort_queued();
  }
  drain();
  if (commit && !transaction_failure_.ok()) {
    state_ = before;
    progress_.notify_all();
    return Error(transaction_failure_.error())
        .with_context(fmt::format("transaction of {} cannot be committed, abort it",
                                  options_.transactional_id));
  }
  first_error_ = Status();
  return before;
}

Status SinkProducer::end_transaction(bool commit) {
  WEIR_TRY_ASSIGN(const State before, prepare_end(commit));
  const Result<TransactionOutcome> outcome =
      with_writer([commit](RoundWriter& writer) { return writer.sink().end(commit); });
  if (!outcome.ok()) {
    leave(before);
    return outcome.error();
  }
  leave(*outcome == TransactionOutcome::kUnknown ? State::kUndecided : State::kIdle);
  return status_of(*outcome, commit, options_);
}

}  // namespace weir::log
