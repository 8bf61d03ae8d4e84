#include "log/client/common/producer_core.h"
#include "log/client/common/sender_lanes.h"

#include <weir/log/sender.h>
#include <weir/runtime/internal/host_owned.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <thread>

namespace weir::log {

namespace {

constexpr std::size_t kBatchRecordsMax = 1024;
constexpr Duration kLongestWait = std::chrono::hours(1);
constexpr Duration kLongestClose = std::chrono::hours(24 * 365);

// The sender whose callback runs on this thread.
thread_local const void* calling_sender = nullptr;

Status check_options(const SenderOptions& options) {
  const ProducerOptions& producer = options.producer;
  if (producer.acks != Acks::kAll || !producer.enable_idempotence ||
      !producer.transactional_id.empty()) {
    return Error(Errc::kInvalidConfig,
                 "a sender needs acks=all and enable.idempotence=true, and no transactional.id");
  }
  if (producer.partitioner != Partitioner::kDefault || producer.partitioner_ignore_keys ||
      producer.partition_function) {
    return Error(Errc::kInvalidConfig,
                 "a sender chooses the partition by the session: leave partitioner.class, "
                 "partitioner.ignore.keys and the partition function as they are");
  }
  if (options.retry_backoff < Duration::zero() ||
      options.retry_backoff_max < options.retry_backoff) {
    return Error(Errc::kInvalidConfig,
                 "a sender's retry_backoff is from 0 to retry_backoff_max, which bounds it");
  }
  return {};
}

Status check_record(const ProducerRecord& record) {
  if (record.key.is_null() || record.partition.has_value()) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("a record for topic {} {}: a Sender uses the key as the session and to choose "
                    "the partition; use a Producer instead",
                    record.topic, record.key.is_null() ? "has no key" : "names its partition"));
  }
  return check_not_negative(record);
}

}  // namespace

// The lanes decide; a thread of its own hands their batches to the producer.
// Threading: as Sender.
class Sender::Impl final : public weir::internal::HostOwned {
 public:
  Impl(std::unique_ptr<Producer> producer, const SenderOptions& options)
      : options_(options),
        producer_(std::move(producer)),
        lanes_({.backoff_base = options.retry_backoff, .backoff_max = options.retry_backoff_max},
               std::chrono::milliseconds(options.producer.delivery_timeout_ms), entropy_seed()),
        thread_([this] { run(); }) {}
  ~Impl() override {
    close(Duration::max()).ignore("the caller had flush() or close() to learn of it");
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Status send(const ProducerRecord& record, Producer::Callback done);
  Status flush();
  Status close(Duration timeout);

 private:
  using Lane = SenderLanes::Lane;

  static MonotonicTime now() { return system_clock().monotonic(); }
  void abandon() override {
    if (ProducerCore::can_close_abandoned(check_attended())) {
      close(Duration::max()).ignore("the process is exiting");
    }
  }
  Status refuse_in_callback(const char* call) const;
  Status wait_for_room(std::size_t bytes) WEIR_REQUIRES(mutex_);
  bool is_unanswered(std::uint64_t flush) const WEIR_REQUIRES(mutex_) {
    return !unanswered_.empty() && unanswered_.begin()->first <= flush;
  }
  void run();
  void wait_for_work() WEIR_REQUIRES(mutex_);
  void write(Lane& lane, const std::vector<ProducerRecord>& records);
  void on_answer(Lane& lane, const Result<RecordMetadata>& answer);
  void finish(const OutgoingRecord& record, const Result<RecordMetadata>& answer);

  const SenderOptions options_;
  const std::unique_ptr<Producer> producer_;
  Mutex mutex_;
  CondVar work_;      // for the thread: lanes may write, a flush or the end began
  CondVar progress_;  // records were answered, or the sender closes
  SenderLanes lanes_ WEIR_GUARDED_BY(mutex_);
  std::size_t buffered_ WEIR_GUARDED_BY(mutex_) = 0;
  std::uint64_t flush_ WEIR_GUARDED_BY(mutex_) = 0;  // the next one's number
  std::map<std::uint64_t, std::size_t> unanswered_ WEIR_GUARDED_BY(mutex_);  // records by flush
  std::size_t flushing_ WEIR_GUARDED_BY(mutex_) = 0;
  bool lingers_ WEIR_GUARDED_BY(mutex_) = false;  // something may, in the producer
  Status first_error_ WEIR_GUARDED_BY(mutex_);
  bool closing_ WEIR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

Status Sender::Impl::refuse_in_callback(const char* call) const {
  if (calling_sender != this) {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("{} was called by a callback of the sender, for which it would wait for "
                           "ever; call it from another thread",
                           call));
}

Status Sender::Impl::wait_for_room(std::size_t bytes) {
  const auto limit = static_cast<std::size_t>(options_.producer.buffer_memory);
  const bool may_wait = calling_sender != this;
  const MonotonicTime deadline =
      now() + std::chrono::milliseconds(may_wait ? options_.producer.max_block_ms : 0);
  while (!closing_ && buffered_ != 0 && buffered_ + bytes > limit) {
    const Duration left = deadline - now();
    if (left <= Duration::zero()) {
      return Error(Errc::kTimedOut,
                   fmt::format("buffer.memory ({} bytes) stayed full for max.block.ms ({}); the "
                               "record was not taken",
                               limit, options_.producer.max_block_ms));
    }
    progress_.wait_for(mutex_, left);
  }
  return closing_ ? Status(Error(Errc::kClosed, "the sender was closed; open another")) : Status();
}

Status Sender::Impl::send(const ProducerRecord& record, Producer::Callback done) {
  WEIR_TRY(check_record(record));
  OutgoingRecord outgoing{
      .topic = record.topic,
      .key = std::string(record.key.view()),
      .value = record.value.to_owned(),
      .headers = Headers(record.headers),
      .timestamp = record.timestamp == kNoTimestamp ? producer_->impl_->now() : record.timestamp,
      .done = std::move(done)};
  const std::size_t bytes = outgoing.bytes();
  const MutexLock lock(mutex_);
  WEIR_TRY(wait_for_room(bytes));
  outgoing.flush = flush_;
  ++unanswered_[flush_];
  buffered_ += bytes;
  lanes_.add(std::move(outgoing), now());
  work_.notify_one();
  return {};
}

void Sender::Impl::finish(const OutgoingRecord& record, const Result<RecordMetadata>& answer) {
  if (record.done) {
    // A user's exception stops here: the records behind it have their callbacks, too.
    calling_sender = this;
    try {
      record.done(answer);
    } catch (const std::exception& thrown) {
      WEIR_ERROR("a sender's callback threw topic={} error=\"{}\"", record.topic, thrown.what());
    } catch (...) {
      WEIR_ERROR("a sender's callback threw topic={}", record.topic);
    }
    calling_sender = nullptr;
  }
  const MutexLock lock(mutex_);
  buffered_ -= record.bytes();
  const auto waiting = unanswered_.find(record.flush);
  if (--waiting->second == 0) {
    unanswered_.erase(waiting);
  }
  if (!answer.ok() && first_error_.ok()) {
    first_error_ = answer.status();
  }
  progress_.notify_all();
}

// The callback runs before the lane goes on: a session's callbacks keep its order.
void Sender::Impl::on_answer(Lane& lane, const Result<RecordMetadata>& answer) {
  std::optional<OutgoingRecord> finished;
  {
    const MutexLock lock(mutex_);
    finished = lanes_.answer(lane, answer.status(), now());
  }
  if (finished.has_value()) {
    finish(*finished, answer);
  }
  const MutexLock lock(mutex_);
  if (lanes_.answered(lane, now())) {
    work_.notify_one();
    progress_.notify_all();
  }
}

void Sender::Impl::write(Lane& lane, const std::vector<ProducerRecord>& records) {
  const Result<std::size_t> taken = producer_->impl_->send_together(
      records, [this, &lane](const Result<RecordMetadata>& answer) { on_answer(lane, answer); });
  {
    const MutexLock lock(mutex_);
    lanes_.took(lane, taken.ok() ? *taken : 1, now());
    lingers_ = true;
  }
  if (!taken.ok()) {
    on_answer(lane, taken.error());
  }
}

void Sender::Impl::wait_for_work() {
  const std::optional<MonotonicTime> due = lanes_.next_due();
  work_.wait_for(mutex_, due.has_value() ? std::min(*due - now(), kLongestWait) : kLongestWait);
}

void Sender::Impl::run() {
  const weir::internal::UserCodeScope scope;
  ProducerCore::is_callback_thread() = true;
  for (;;) {
    Lane* lane = nullptr;
    std::vector<ProducerRecord> records;
    std::deque<OutgoingRecord> lost;
    {
      const MutexLock lock(mutex_);
      lane = lanes_.next(now());
      if (lane != nullptr && lanes_.is_closed()) {
        lost = lanes_.give_up(*lane);
      } else if (lane != nullptr) {
        records = SenderLanes::head(*lane, kBatchRecordsMax);
      } else if (flushing_ == 0 || !std::exchange(lingers_, false)) {
        if (closing_ && lanes_.size() == 0) {
          progress_.notify_all();  // the last lane may have gone in write(), which tells nobody
          return;
        }
        wait_for_work();
        continue;
      }
    }
    for (const OutgoingRecord& record : lost) {
      finish(record, Error(Errc::kClosed, "the record was not written before close() gave up"));
    }
    if (!records.empty()) {
      write(*lane, records);
    } else if (lost.empty()) {
      producer_->impl_->seal_open();
    }
  }
}

Status Sender::Impl::flush() {
  WEIR_TRY(refuse_in_callback("flush()"));
  const MutexLock lock(mutex_);
  const std::uint64_t number = flush_++;
  ++flushing_;
  work_.notify_one();
  while (is_unanswered(number)) {
    progress_.wait(mutex_);
  }
  --flushing_;
  return std::exchange(first_error_, Status());
}

Status Sender::Impl::close(Duration timeout) {
  WEIR_TRY(refuse_in_callback("close()"));
  bool is_over = false;
  {
    const MutexLock lock(mutex_);
    if (closing_) {
      return {};
    }
    closing_ = true;
    ++flushing_;
    const MonotonicTime deadline = now() + std::clamp(timeout, Duration::zero(), kLongestClose);
    work_.notify_one();
    progress_.notify_all();
    while (lanes_.size() != 0 && !is_over) {
      const Duration left = deadline - now();
      is_over = left <= Duration::zero();
      if (!is_over) {
        progress_.wait_for(mutex_, left);
      }
    }
    if (is_over) {
      lanes_.close();
    }
    work_.notify_one();
  }
  // What the producer has by now is answered; it takes nothing more.
  producer_->close(is_over ? Duration::zero() : timeout).ignore("each record was told");
  thread_.join();
  const MutexLock lock(mutex_);
  return std::exchange(first_error_, Status());
}

Sender::Sender(std::unique_ptr<Impl> impl, std::shared_ptr<const SerdeEnvironment> serdes)
    : serdes_(std::move(serdes)), impl_(std::move(impl)) {}
Sender::~Sender() = default;

Result<std::unique_ptr<Sender>> Sender::open(EmbeddedLog& log, SenderOptions options) {
  return open(static_cast<Backend&>(log), std::move(options));
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): as the other overload
Result<std::unique_ptr<Sender>> Sender::open(Backend& backend, SenderOptions options) {
  WEIR_TRY(check_options(options));
  WEIR_TRY_ASSIGN(std::unique_ptr<Producer> producer, Producer::open(backend, options.producer));
  return std::unique_ptr<Sender>(new Sender(std::make_unique<Impl>(std::move(producer), options),
                                            options.producer.serde_environment));
}

Status Sender::send(const ProducerRecord& record, Producer::Callback done) {
  WEIR_TRY(impl_->check_process());
  return impl_->send(record, std::move(done));
}

Result<Producer::Future> Sender::send_future(const ProducerRecord& record) {
  // shared_ptr: std::function copies what it holds, and the answer may come before the return.
  const auto answered = std::make_shared<std::promise<Result<RecordMetadata>>>();
  WEIR_TRY(send(record,
                [answered](const Result<RecordMetadata>& answer) { answered->set_value(answer); }));
  return answered->get_future();
}

Status Sender::flush() {
  WEIR_TRY(impl_->check_attended());
  return impl_->flush();
}
Status Sender::close(Duration timeout) {
  WEIR_TRY(impl_->check_attended());
  return impl_->close(timeout);
}

}  // namespace weir::log
