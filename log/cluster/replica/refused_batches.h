#pragma once

#include "log/format/record/batch_header.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/result.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <map>
#include <optional>

namespace weir::log {

// Remembers the batches of idempotent producers that one replica has refused with a retriable error,
// so that the batches that were sent behind them get the same error. After
// OUT_OF_ORDER_SEQUENCE_NUMBER, a client raises its epoch and sends all unacknowledged batches
// again, including those that other partitions have stored.
//
// Threading: thread-safe. While nothing is remembered, only note_refused() takes a lock.
// Bounds:    kProducersMax producers, for kMemory each. The batches of others are not remembered.
class RefusedBatches {
 public:
  static constexpr std::size_t kProducersMax = 10'000;
  static constexpr std::chrono::seconds kMemory{30};
  // A producer has at most five batches in flight.
  static constexpr int kPipelinedMax = 4;
  static constexpr std::chrono::seconds kPipelineTime{1};

  struct Batch {
    ProducerId producer;
    ProducerEpoch epoch;
    std::int32_t first_sequence = 0;
    std::int32_t last_sequence = 0;
  };

  explicit RefusedBatches(const Clock& clock) : clock_(clock) {}

  // Fails if the batch was sent right behind a refused one. A log that does not know the producer
  // would accept it, and then reject the retry of the earlier batch.
  Status check(const Batch& batch);
  // Returns the error for the client: `error`, unless it reports a gap that a refusal has caused.
  Error note_refused(const Batch& batch, Error error);
  void note_appended(const Batch& batch);

 private:
  struct Refusal {
    ProducerEpoch epoch;
    std::int32_t first_sequence = 0;  // of the earliest refused batch
    std::int32_t last_sequence = 0;   // of the latest one
    int pipelined_left = 0;
    MonotonicTime time;
    Error error;

    void extend_to(const Batch& batch);
  };

  // Null unless a batch of the same producer epoch was refused recently.
  Refusal* find(const Batch& batch) WEIR_REQUIRES(mutex_);
  void remember(const Batch& batch, const Error& error) WEIR_REQUIRES(mutex_);
  void forget_old() WEIR_REQUIRES(mutex_);

  const Clock& clock_;
  std::atomic<bool> is_empty_ = true;
  Mutex mutex_;
  std::map<ProducerId, Refusal> refusals_ WEIR_GUARDED_BY(mutex_);
  MonotonicTime next_cleanup_ WEIR_GUARDED_BY(mutex_) = MonotonicTime::min();
};

}  // namespace weir::log
