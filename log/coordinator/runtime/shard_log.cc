#include "log/coordinator/runtime/shard_log.h"

#include "log/format/record/batch_builder.h"
#include "log/storage/partition/replay.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

ErrorCode refused_append_code(const Error& failure) {
  switch (failure.code()) {
    case Errc::kClosed:
    case Errc::kIo:
      return protocol::error::kNotCoordinator;
    case Errc::kRecordTooLarge:
      return protocol::error::kInvalidCommitOffsetSize;
    case Errc::kInvalidProducerEpoch:
      return protocol::error::kInvalidProducerEpoch;
    default:
      return protocol::error::kCoordinatorNotAvailable;
  }
}

}  // namespace

ShardLog::ShardLog(const ShardHost& host, std::shared_ptr<PartitionView> view, Owner owner)
    : host_(host),
      owner_(std::move(owner)),
      elected_wall_(host.clock.now()),
      elected_at_(host.clock.monotonic()) {
  if (view == nullptr) {
    return;
  }
  const PartitionOffsets offsets = view->offsets();
  name_ = view->options().name;
  epoch_ = offsets.leader_epoch;
  load_end_ = offsets.log_end;
  position_ = offsets.log_start;
  watch_.emplace(host.queue, std::move(view), [this] { advance(); });
}

ErrorCode ShardLog::status() const {
  if (is_closed_ || (host_.is_replicated() && has_ended(view()))) {
    return protocol::error::kNotCoordinator;
  }
  return is_loaded_ && !retry_at_ ? protocol::error::kNone
                                  : protocol::error::kCoordinatorLoadInProgress;
}

Timestamp ShardLog::now() const {
  if (!host_.is_replicated()) {
    return host_.clock.now();
  }
  const Duration elapsed = host_.clock.monotonic() - elected_at_;
  return elected_wall_ + std::chrono::duration_cast<std::chrono::milliseconds>(elapsed).count();
}

// The disk of a standalone directory works in real time, whichever clock stamps the records.
MonotonicTime ShardLog::timeout_time() const {
  return (host_.is_replicated() ? host_.clock : system_clock()).monotonic();
}

SharedBytes ShardLog::batch_of(const std::string& key,
                               const std::optional<std::string>& value) const {
  RecordRef record{ByteView(key), {}, host_.clock.now(), {}};
  if (value) {
    record.value = ByteView(*value);
  }
  BatchBuilder builder(BatchBuilder::batch_size_of(record));
  builder.append(record);  // the first record always fits
  return builder.seal();
}

Offset ShardLog::append(SharedBytes batch, std::optional<Duration> timeout, Done<> done) {
  if (is_closed_ || !watch_) {
    done(protocol::error::kNotCoordinator);
    return kNoOffset;
  }
  const auto appended = view().append(std::move(batch), AppendOrigin::kCoordinator);
  if (!appended.ok()) {
    WEIR_DEBUG("coordinator cannot append partition={} error=\"{}\"", name_.to_string(),
               appended.error().to_string());
    last_error_ = appended.error();
    const ErrorCode code = refused_append_code(appended.error());
    done(code == protocol::error::kNotCoordinator && !host_.is_replicated()
             ? protocol::error::kCoordinatorNotAvailable
             : code);
    return kNoOffset;
  }
  wait_for(appended->next_offset, timeout, std::move(done));
  return appended->next_offset;
}

void ShardLog::catch_up(Done<> done) {
  const Offset end = watch_ ? view().offsets().log_end : position_;
  if (is_closed_ || end <= position_) {
    done(status());
  } else {
    wait_for(end, kShardWriteTimeout, std::move(done));
  }
}

void ShardLog::wait_for(Offset end, std::optional<Duration> timeout, Done<> done) {
  WEIR_ASSERT(!is_closed_);
  WEIR_ASSERT(watch_.has_value());
  WEIR_ASSERT(waiters_.empty() || waiters_.back().end <= end);
  if (!host_.is_replicated()) {
    timeout = timeout ? std::optional(std::max(*timeout, kLocalWriteTimeout)) : std::nullopt;
    if (!view().health().ok()) {
      watch_->wake();  // the partition has notified its waiters for the last time
    }
  }
  waiters_.push_back(
      {end, timeout ? timeout_time() + *timeout : MonotonicTime::max(), std::move(done)});
}

void ShardLog::confirm_leadership(Done<> done) {
  if (is_closed_) {
    done(protocol::error::kNotCoordinator);
    return;
  }
  if (!host_.is_replicated()) {
    catch_up(std::move(done));
    return;
  }
  confirming_.push_back(std::move(done));
  watch_->wake();  // the requests that are already queued share the record
}

void ShardLog::write_confirmation() {
  if (confirming_.empty()) {
    return;
  }
  append(batch_of(owner_.unused_key, std::nullopt), kShardWriteTimeout,
         [all = std::exchange(confirming_, {})](ErrorCode code) {
           for (const Done<>& done : all) {
             done(code);
           }
         });
}

Status ShardLog::replay_now() {
  Status health;
  if (watch_) {
    health = view().health();  // first: the high watermark of a failed partition is final
    const Offset high_watermark = view().offsets().high_watermark;
    while (position_ < high_watermark) {
      if (Status replayed = replay_up_to(high_watermark); !replayed.ok()) {
        last_error_ = Error(replayed.error()).with_context("read " + name_.to_string());
        fail_waiters(protocol::error::kCoordinatorNotAvailable);
        return *last_error_;
      }
    }
  }
  if (!std::exchange(is_loaded_, true)) {
    owner_.on_loaded();
  }
  complete_waiters();
  if (!health.ok() && !waiters_.empty()) {
    last_error_ = health.error();
    fail_waiters(protocol::error::kCoordinatorNotAvailable);
  }
  return {};
}

void ShardLog::advance() {
  if (!host_.is_replicated()) {
    replay_now().ignore("the waiters have been told, and the next request tries again");
    return;
  }
  write_confirmation();
  if (is_closed_ || retry_at_) {
    return;
  }
  const bool is_current = host_.has_current_high_watermark(view());
  const Offset high_watermark = view().offsets().high_watermark;
  if (const Status replayed = replay_up_to(high_watermark); !replayed.ok()) {
    retry_at_ = host_.clock.monotonic() + std::chrono::seconds(5);
    if (!has_ended(view())) {
      WEIR_WARN(
          "coordinator cannot read its partition and tries again; if this lasts, elect another "
          "replica partition={} offset={} error=\"{}\"",
          name_.to_string(), position_.value(), replayed.error().to_string());
    }
    return;
  }
  if (position_ < high_watermark) {
    watch_->wake();
  }
  if (!is_loaded_ && is_current && position_ >= load_end_) {
    is_loaded_ = true;
    owner_.on_loaded();
  }
  complete_waiters();
}

void ShardLog::complete_waiters() {
  while (!waiters_.empty() && waiters_.front().end <= position_) {
    const Done<> done = std::move(waiters_.front().done);
    waiters_.pop_front();
    done(protocol::error::kNone);
  }
}

void ShardLog::fail_waiters(ErrorCode code) {
  for (const Waiter& waiter : std::exchange(waiters_, {})) {
    waiter.done(code);
  }
}

Status ShardLog::replay_up_to(Offset high_watermark) {
  if (position_ >= high_watermark || (is_loaded_ && !owner_.replays_after_load)) {
    position_ = std::max(position_, high_watermark);
    return {};
  }
  const auto replay = [this](const BatchHeader& batch, const RecordView& record) -> Status {
    WEIR_TRY(owner_.replay(batch, record));
    position_ = record.offset.next();
    return {};
  };
  const Offset from = std::max(position_, view().offsets().log_start);
  WEIR_TRY_ASSIGN(const Offset next, replay_chunk(view(), from, replay));
  position_ = next == from ? std::max(from, high_watermark) : next;  // compaction leaves gaps
  return {};
}

void ShardLog::tick() {
  const MonotonicTime time = timeout_time();
  if (retry_at_ && *retry_at_ <= time) {
    retry_at_.reset();
    watch_->wake();
  } else if (!is_loaded_ && !is_closed_) {
    watch_->wake();
  }
  std::vector<Done<>> expired;
  for (Waiter& waiter : waiters_) {
    if (waiter.deadline <= time) {
      expired.push_back(std::exchange(waiter.done, nullptr));
    }
  }
  std::erase_if(waiters_, [](const Waiter& waiter) { return waiter.done == nullptr; });
  for (const Done<>& done : expired) {
    last_error_ = Error(Errc::kTimedOut, "a write to " + name_.to_string() +
                                             " was not durable in time; its outcome is unknown");
    done(protocol::error::kCoordinatorNotAvailable);
  }
}

void ShardLog::close() {
  is_closed_ = true;
  write_confirmation();
  fail_waiters(protocol::error::kNotCoordinator);
}

}  // namespace weir::log
