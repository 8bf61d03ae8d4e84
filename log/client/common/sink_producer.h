#pragma once

#include "log/client/common/round_writer.h"

#include <atomic>
#include <deque>
#include <thread>

namespace weir::log {

// A producer on the RecordSink of any backend. Senders fill one round while the producer's thread
// writes the previous one.
// Threading: as Producer. Bounds: producer_buffer_bytes().
class SinkProducer final : public ProducerCore {
 public:
  static Result<std::unique_ptr<ProducerCore>> open(Backend& backend, ProducerOptions options);
  ~SinkProducer() override;

  Status send(const ProducerRecord& record, Callback done, Linger linger) override;
  Result<std::size_t> send_together(std::span<const ProducerRecord> records,
                                    const Callback& done) override;
  void seal_open() override;
  Timestamp now() const override { return system_clock().now(); }
  Status flush() override;
  Status close(Duration timeout) override;
  Status init_transactions() override;
  Status begin_transaction() override;
  Status send_offsets(std::span<const PartitionOffset> offsets,
                      const GroupMetadata& group) override;
  Status end_transaction(bool commit) override;

 private:
  // kBusy: a thread is in a transaction call. kUndecided: the outcome of the last end is unknown.
  enum class State { kNotTransactional, kUninitialized, kIdle, kOpen, kBusy, kUndecided };

  SinkProducer(Backend& backend, ProducerOptions options, std::unique_ptr<RecordSink> checker);
  bool on_own_thread() const override { return std::this_thread::get_id() == own_thread_; }
  Status require(State state, const char* call) const WEIR_REQUIRES(mutex_);
  Status enter(State from, const char* call) WEIR_EXCLUDES(mutex_);
  void leave(State to) WEIR_EXCLUDES(mutex_);
  Result<State> prepare_end(bool commit) WEIR_EXCLUDES(mutex_);
  Status note_missing(Status status) WEIR_REQUIRES(mutex_);
  Status check_can_send() const WEIR_REQUIRES(mutex_);
  bool has_room(const ProducerRecord& record) const WEIR_REQUIRES(mutex_);
  Status wait_for_room(const ProducerRecord& record) WEIR_REQUIRES(mutex_);
  WriteRound& open_round() WEIR_REQUIRES(mutex_);
  void add(WriteRound& round, const RecordRouter::Route& route, const ProducerRecord& record,
           Callback done) WEIR_REQUIRES(mutex_);
  void end_linger() WEIR_REQUIRES(mutex_);
  void drain() WEIR_REQUIRES(mutex_);
  void abort_queued() WEIR_REQUIRES(mutex_);
  std::unique_ptr<WriteRound> next_round() WEIR_EXCLUDES(mutex_);
  Status run_callbacks(const WriteRound& round) const;
  void run();
  // The lock is held across I/O because the sink allows one thread at a time.
  template <class Use>
  auto with_writer(const Use& use) WEIR_EXCLUDES(mutex_) {
    const MutexLock lock(writer_mutex_);
    return use(writer_);
  }

  const ProducerOptions options_;
  RecordRouter router_;
  std::atomic<MonotonicTime> close_deadline_{MonotonicTime::max()};
  Mutex writer_mutex_;
  RoundWriter writer_ WEIR_GUARDED_BY(writer_mutex_);
  Mutex mutex_;
  CondVar work_;
  CondVar progress_;
  std::deque<std::unique_ptr<WriteRound>> queue_ WEIR_GUARDED_BY(mutex_);
  // Counts of rounds: created, not to linger, and with all callbacks run.
  std::uint64_t opened_ WEIR_GUARDED_BY(mutex_) = 0;
  std::uint64_t urgent_ WEIR_GUARDED_BY(mutex_) = 0;
  std::uint64_t finished_ WEIR_GUARDED_BY(mutex_) = 0;
  std::size_t buffered_ WEIR_GUARDED_BY(mutex_) = 0;
  std::size_t buffered_max_ WEIR_GUARDED_BY(mutex_) = producer_buffer_bytes(options_);
  MemoryCharge charge_ WEIR_GUARDED_BY(mutex_){MemoryUse::kProduce};  // buffered_, once per round
  State state_ WEIR_GUARDED_BY(mutex_);
  Status first_error_ WEIR_GUARDED_BY(mutex_);
  Status transaction_failure_ WEIR_GUARDED_BY(mutex_);  // it can only be aborted
  Status stopped_by_ WEIR_GUARDED_BY(mutex_);           // see ProducerOptions::stops_at_failure
  bool closing_ WEIR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
  std::thread::id own_thread_;
};

}  // namespace weir::log
