#include "log/server/broker/share_partition_leader.h"

#include "log/server/broker/wire_errors.h"

#include <weir/runtime/logger.h>

#include <utility>

namespace weir::log::broker {
namespace {

// The Java client fails on a code that it does not expect from a partition.
std::int16_t share_client_code(std::int16_t code) {
  switch (code) {
    case error::kNone:
    case error::kUnknownTopicOrPartition:
      return code;
    case error::kFencedLeaderEpoch:
    case error::kFencedStateEpoch:
      return error::kNotLeaderOrFollower;
    default:
      return error::kKafkaStorageError;
  }
}

}  // namespace

void SharePartitionLeader::verify() {
  const MutexLock lock(mutex_);
  needs_claim_ = true;
  start_call();
}

// Records are not delivered before the start offset is stored: after a crash, "latest" would
// otherwise pass over them.
bool SharePartitionLeader::can_acquire() const {
  return partition_ && is_start_stored_ && !needs_claim_ && call_ != Call::kClaim;
}

// Requires: partition_.
template <class Change>
void SharePartitionLeader::update(const Change& change) {
  const std::optional<Offset> before = waiters_.empty() ? std::nullopt : partition_->next_offset();
  change(*partition_);
  if (!partition_->has_changes()) {
    return;
  }
  if (const auto after = waiters_.empty() ? std::nullopt : partition_->next_offset();
      after && (!before || *after < *before)) {
    notify();
  }
}

SharePartitionLeader::Position SharePartitionLeader::position(const ShareLimits& limits,
                                                              Offset log_start, MonotonicTime now) {
  const MutexLock lock(mutex_);
  Position position{.code = failure_};
  if (!generation_) {
    needs_claim_ = needs_claim_ || call_ == Call::kNone;
  } else if (!partition_) {
    position.needs_start = true;
  } else if (can_acquire()) {
    update([&](SharePartition& partition) {
      partition.set_limits(limits);
      partition.advance_time(now);
      partition.follow_log_start(log_start);
    });
    position.next = partition_->next_offset();
    position.next_expiry = partition_->next_expiry();
  }
  start_call();
  return position;
}

void SharePartitionLeader::begin_at(Offset start) {
  const MutexLock lock(mutex_);
  if (generation_ && !partition_) {
    partition_.emplace(ShareProgress{.start = start}, ShareLimits());
    start_call();
  }
}

bool SharePartitionLeader::acquire(const DeliverableRecords& records, Acquisition& fetch,
                                   MonotonicTime now) {
  const MutexLock lock(mutex_);
  bool takes_more = false;
  if (can_acquire()) {
    update([&](SharePartition& partition) {
      partition.advance_time(now);
      takes_more = partition.acquire(records, fetch);
    });
    start_call();
  }
  return takes_more;
}

void SharePartitionLeader::acknowledge(LockHolder holder, std::span<const Acknowledgement> all,
                                       MonotonicTime now, const ShareStateApi::Callback& done) {
  const MutexLock lock(mutex_);
  auto verdict = SharePartition::Verdict::kNotHeld;
  if (partition_ && is_start_stored_) {
    update([&](SharePartition& partition) {
      partition.advance_time(now);
      verdict = partition.acknowledge(holder, all);
    });
  }
  if (verdict != SharePartition::Verdict::kOk) {
    done(verdict == SharePartition::Verdict::kNotHeld ? error::kInvalidRecordState
                                                      : error::kInvalidRequest);
  } else if (partition_->has_changes()) {
    in_next_write_.push_back(done);
  } else if (call_ == Call::kWrite) {
    in_this_write_.push_back(done);  // it may be about offsets that this write finishes
  } else {
    done(error::kNone);
  }
  start_call();
}

void SharePartitionLeader::release_all(LockHolder holder) {
  const MutexLock lock(mutex_);
  if (partition_) {
    update([holder](SharePartition& partition) { partition.release_all(holder); });
    start_call();
  }
}

bool SharePartitionLeader::has_locks_of(LockHolder holder) const {
  const MutexLock lock(mutex_);
  return partition_ && partition_->has_locks_of(holder);
}

// The callbacks keep this object, so that its successor does not load the state before the last
// write.
void SharePartitionLeader::start_call() {
  if (call_ != Call::kNone) {
    return;
  }
  if (partition_ && (partition_->has_changes() || !is_start_stored_)) {
    call_ = Call::kWrite;
    in_this_write_.swap(in_next_write_);
    store_.write(key_, {*generation_, epoch_, partition_->take_changes()},
                 [self = shared_from_this()](std::int16_t code) { self->on_written(code); });
  } else if (std::exchange(needs_claim_, false)) {
    call_ = Call::kClaim;
    store_.claim(key_, epoch_,
                 [self = shared_from_this()](std::int16_t code, const ShareState& state) {
                   self->on_claimed(code, state);
                 });
  }
}

void SharePartitionLeader::on_claimed(std::int16_t code, const ShareState& state) {
  const MutexLock lock(mutex_);
  call_ = Call::kNone;
  if (code != error::kNone) {
    drop_state(code);
  } else if (generation_ != state.generation) {
    drop_state(error::kFencedStateEpoch);
    generation_ = state.generation;
    if (state.progress.start != kNoOffset) {
      partition_.emplace(state.progress, ShareLimits());
      is_start_stored_ = true;
    }
  }
  start_call();
  notify();
}

void SharePartitionLeader::on_written(std::int16_t code) {
  const MutexLock lock(mutex_);
  call_ = Call::kNone;
  for (const ShareStateApi::Callback& done : std::exchange(in_this_write_, {})) {
    done(share_client_code(code));
  }
  if (code != error::kNone) {
    drop_state(code);
    notify();
  } else if (!std::exchange(is_start_stored_, true)) {
    notify();
  }
  start_call();
}

void SharePartitionLeader::drop_state(std::int16_t code) {
  if (share_client_code(code) == error::kKafkaStorageError) {
    WEIR_WARN(
        "cannot load or store the state of a share group, so its records wait; check the leaders "
        "and in-sync replicas of {} group={} topic_id={} partition={} code={}",
        kShareStateTopic, key_.group, key_.partition.topic_id.to_string(),
        key_.partition.partition.value(), code);
  }
  for (const ShareStateApi::Callback& done : std::exchange(in_next_write_, {})) {
    done(share_client_code(code));
  }
  generation_.reset();
  partition_.reset();
  is_start_stored_ = false;
  // After a reset of the offsets, fetches only wait for the new state.
  failure_ = code == error::kFencedStateEpoch ? error::kNone : share_client_code(code);
}

void SharePartitionLeader::add_waiter(std::shared_ptr<Notifier> waiter) {
  const MutexLock lock(mutex_);
  waiters_.push_back(std::move(waiter));
}

void SharePartitionLeader::remove_waiter(const std::shared_ptr<Notifier>& waiter) {
  const MutexLock lock(mutex_);
  std::erase(waiters_, waiter);
}

void SharePartitionLeader::notify() const {
  for (const std::shared_ptr<Notifier>& waiter : waiters_) {
    waiter->notify();
  }
}

void SharePartitionLeader::report_start_beyond_end(Offset start, Offset log_end) {
  if (!has_reported_start_.exchange(true)) {
    WEIR_WARN(
        "a share group is ahead of the log and skips the records in between; if the log has lost "
        "records, reset the group's offsets group={} topic_id={} partition={} offset={} log_end={}",
        key_.group, key_.partition.topic_id.to_string(), key_.partition.partition.value(),
        start.value(), log_end.value());
  }
}

}  // namespace weir::log::broker
