#include "log/cluster/replica/refused_batches.h"

#include "log/storage/partition/producer_state.h"

#include <utility>

namespace weir::log {
namespace {

// Sequence numbers wrap around at 2^31.
bool is_later_sequence(std::int32_t sequence, std::int32_t other) {
  constexpr std::int32_t kHalf = 1 << 30;
  return sequence != other && sequence_minus(sequence, other) < kHalf;
}

bool is_retried_by_clients(Errc code) {
  return code == Errc::kUnavailable || code == Errc::kClosed || is_shortage(code);
}

}  // namespace

void RefusedBatches::Refusal::extend_to(const Batch& batch) {
  if (is_later_sequence(batch.last_sequence, last_sequence)) {
    last_sequence = batch.last_sequence;
  }
}

Status RefusedBatches::check(const Batch& batch) {
  if (is_empty_) {
    return {};
  }
  const MutexLock lock(mutex_);
  Refusal* const refusal = find(batch);
  // Both limits apply because the refused batch may have been stored through another connection or
  // leader, and then it is never retried here.
  if (refusal == nullptr || refusal->pipelined_left == 0 ||
      clock_.monotonic() - refusal->time >= kPipelineTime ||
      !is_later_sequence(batch.first_sequence, refusal->first_sequence)) {
    return {};
  }
  --refusal->pipelined_left;
  refusal->extend_to(batch);
  return refusal->error;
}

Error RefusedBatches::note_refused(const Batch& batch, Error error) {
  const MutexLock lock(mutex_);
  if (is_retried_by_clients(error.code())) {
    remember(batch, error);
    return error;
  }
  Refusal* const refusal = error.code() == Errc::kOutOfOrderSequence ? find(batch) : nullptr;
  if (refusal == nullptr || !is_later_sequence(batch.first_sequence, refusal->first_sequence)) {
    return error;
  }
  refusal->extend_to(batch);
  return refusal->error;
}

void RefusedBatches::note_appended(const Batch& batch) {
  if (is_empty_) {
    return;
  }
  const MutexLock lock(mutex_);
  Refusal* const refusal = find(batch);
  if (refusal == nullptr || is_later_sequence(refusal->first_sequence, batch.first_sequence)) {
    return;
  }
  refusal->pipelined_left = 0;  // from now on, the log detects a gap
  if (!is_later_sequence(refusal->last_sequence, batch.last_sequence)) {
    refusals_.erase(batch.producer);
    is_empty_ = refusals_.empty();
  }
}

RefusedBatches::Refusal* RefusedBatches::find(const Batch& batch) {
  forget_old();
  const auto found = refusals_.find(batch.producer);
  const bool applies = found != refusals_.end() && found->second.epoch == batch.epoch &&
                       clock_.monotonic() - found->second.time < kMemory;
  return applies ? &found->second : nullptr;
}

void RefusedBatches::remember(const Batch& batch, const Error& error) {
  Refusal refusal{batch.epoch,   batch.first_sequence, batch.last_sequence,
                  kPipelinedMax, clock_.monotonic(),   error};
  if (const Refusal* const earlier = find(batch)) {
    if (earlier->pipelined_left > 0 && refusal.time - earlier->time < kPipelineTime &&
        is_later_sequence(refusal.first_sequence, earlier->first_sequence)) {
      refusal.first_sequence = earlier->first_sequence;
    }
    if (is_later_sequence(earlier->last_sequence, refusal.last_sequence)) {
      refusal.last_sequence = earlier->last_sequence;
    }
  }
  if (refusals_.size() < kProducersMax || refusals_.contains(batch.producer)) {
    refusals_.insert_or_assign(batch.producer, std::move(refusal));
    is_empty_ = false;
  }
}

void RefusedBatches::forget_old() {
  const MonotonicTime now = clock_.monotonic();
  if (now < next_cleanup_) {
    return;
  }
  next_cleanup_ = now + kMemory;
  std::erase_if(refusals_, [now](const auto& item) { return now - item.second.time >= kMemory; });
  is_empty_ = refusals_.empty();
}

}  // namespace weir::log
