#pragma once

#include "log/client/common/topic_partitioner.h"

#include <weir/log/producer.h>
#include <weir/runtime/internal/host_owned.h>
#include <weir/runtime/memory_budget.h>

namespace weir::log {

// Numbers that ProducerOptions::parse() would reject. Errors: kInvalidConfig with every mistake.
Status check_ranges(const ProducerOptions& options);

// buffer.memory, or less under a small memory budget.
std::size_t producer_buffer_bytes(const ProducerOptions& options);
TopicPartitioner::Options partitioner_options(const ProducerOptions& options);
// Runs the user's code, so no lock may be held. Errors: kHandlerThrew, kInvalidArgument.
Result<PartitionId> call_partition_function(const PartitionFunction& function,
                                            const ProducerRecord& record, std::int32_t partitions);
// Errors: kInvalidTimestamp.
Status check_not_negative(const ProducerRecord& record);

// What Producer and Sender run on: EmbeddedProducer appends to local partitions, and SinkProducer
// writes through the RecordSink of any other backend. Threading: as Producer.
class ProducerCore : public weir::internal::HostOwned {
 public:
  using Callback = Producer::Callback;
  using Future = Producer::Future;
  enum class Linger { kAsSet, kNone };

  // Set on the threads that run the callbacks of producers and senders.
  static bool& is_callback_thread() {
    thread_local bool is_set = false;
    return is_set;
  }

  // Whether abandon() can wait for the queue of a producer or sender. A callback cannot. If it has
  // called exit(), as `attended` tells, no destructor follows, so this warns.
  static bool can_close_abandoned(const Status& attended);

  // Keeps `log` until the producer is gone.
  void keep(Backend& log) { log_ = pin(&log); }

  virtual Status send(const ProducerRecord& record, Callback done, Linger linger) = 0;
  Result<Future> send_future(const ProducerRecord& record, Linger linger);
  Result<RecordMetadata> send_sync(const ProducerRecord& record);
  // Accepts a prefix of these records, which have one key, and returns its length. If one fails for
  // lack of space, so do those after it. `done` runs for each. Never waits for room. Errors, with
  // nothing accepted: kExhausted (buffer.memory is full), those of send() for the first record.
  virtual Result<std::size_t> send_together(std::span<const ProducerRecord> records,
                                            const Callback& done) = 0;
  // Ends the linger of what was sent.
  virtual void seal_open() = 0;
  virtual Timestamp now() const = 0;
  virtual Status flush() = 0;
  virtual Status close(Duration timeout) = 0;

  virtual Status init_transactions() = 0;
  virtual Status begin_transaction() = 0;
  virtual Status send_offsets(std::span<const PartitionOffset> offsets,
                              const GroupMetadata& group) = 0;
  virtual Status end_transaction(bool commit) = 0;

 protected:
  virtual bool on_own_thread() const = 0;
  static Error refuse_in_callback(const char* call);
  static Error closed();
  // What send() returns after `failure`, with ProducerOptions::stops_at_failure.
  static Error stopped_by(const Error& failure);
  static Error buffer_stayed_full(const ProducerOptions& options);
  // What commit_transaction() or abort_transaction() returns for an outcome.
  static Status status_of(TransactionOutcome outcome, bool commit, const ProducerOptions& options);
  static MonotonicTime deadline_in(MonotonicTime now, Duration timeout);
  // -1 for null.
  static std::int32_t size_of(const NullableBytes& bytes) {
    return bytes.is_null() ? -1 : static_cast<std::int32_t>(bytes.size());
  }

 private:
  // After exit() in a user's function, this writes what the destructor would have written.
  void abandon() override {
    if (can_close_abandoned(check_attended())) {
      close(Duration::max()).ignore("the process is exiting");
    }
  }

  Pin log_;
};

}  // namespace weir::log
