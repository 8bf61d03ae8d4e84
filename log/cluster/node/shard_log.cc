#include "log/cluster/node/shard_log.h"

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

ShardLog::ShardLog(const ShardContext& context, std::shared_ptr<ReplicaView> view, Owner owner)
    : context_(context),
      owner_(std::move(owner)),
      name_(view->options().name),
      epoch_(view->offsets().leader_epoch),
      load_end_(view->offsets().log_end),
      elected_wall_(context.clock.now()),
      elected_at_(context.clock.monotonic()),
      position_(view->offsets().log_start),
      watch_(context.queue, std::move(view), [this] { advance(); }) {
  WEIR_ASSERT(watch_.view().is_leader());
}

ErrorCode ShardLog::status() const {
  if (is_closed_ || has_ended(view())) {
    return protocol::error::kNotCoordinator;
  }
  return is_loaded_ && !retry_at_ ? protocol::error::kNone
                                  : protocol::error::kCoordinatorLoadInProgress;
}

Timestamp ShardLog::now() const {
  const Duration elapsed = context_.clock.monotonic() - elected_at_;
  return elected_wall_ + std::chrono::duration_cast<std::chrono::milliseconds>(elapsed).count();
}

SharedBytes ShardLog::batch_of(const std::string& key,
                               const std::optional<std::string>& value) const {
  RecordRef record{ByteView(key), {}, context_.clock.now(), {}};
  if (value) {
    record.value = ByteView(*value);
  }
  BatchBuilder builder(BatchBuilder::batch_size_of(record));
  builder.append(record);  // the first record always fits
  return builder.seal();
}

Offset ShardLog::append(SharedBytes batch, std::optional<Duration> timeout, Done<> done) {
  if (is_closed_) {
    done(protocol::error::kNotCoordinator);
    return kNoOffset;
  }
  const auto appended = view().append(std::move(batch), AppendOrigin::kCoordinator);
  if (!appended.ok()) {
    WEIR_DEBUG("coordinator cannot append partition={} error=\"{}\"", name_.to_string(),
               appended.error().to_string());
    done(refused_append_code(appended.error()));
    return kNoOffset;
  }
  wait_for(appended->next_offset, timeout, std::move(done));
  return appended->next_offset;
}

void ShardLog::catch_up(Done<> done) {
  const Offset end = view().offsets().log_end;
  if (is_closed_ || end <= position_) {
    done(status());
  } else {
    wait_for(end, kShardWriteTimeout, std::move(done));
  }
}

void ShardLog::wait_for(Offset end, std::optional<Duration> timeout, Done<> done) {
  WEIR_ASSERT(waiters_.empty() || waiters_.back().end <= end);
  waiters_.push_back({end, timeout ? context_.clock.monotonic() + *timeout : MonotonicTime::max(),
                      std::move(done)});
}

void ShardLog::confirm_leadership(Done<> done) {
  if (is_closed_) {
    done(protocol::error::kNotCoordinator);
    return;
  }
  confirming_.push_back(std::move(done));
  watch_.wake();  // the requests that are already queued share the record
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

void ShardLog::advance() {
  write_confirmation();
  if (is_closed_ || retry_at_) {
    return;
  }
  const bool is_current = view().has_current_high_watermark();
  const Offset high_watermark = view().offsets().high_watermark;
  if (const Status replayed = replay_up_to(high_watermark); !replayed.ok()) {
    retry_at_ = context_.clock.monotonic() + std::chrono::seconds(5);
    if (!has_ended(view())) {
      WEIR_WARN(
          "coordinator cannot read its partition and tries again; if this lasts, elect another "
          "replica partition={} offset={} error=\"{}\"",
          name_.to_string(), position_.value(), replayed.error().to_string());
    }
    return;
  }
  if (position_ < high_watermark) {
    watch_.wake();
  }
  if (!is_loaded_ && is_current && position_ >= load_end_) {
    is_loaded_ = true;
    owner_.on_loaded();
  }
  while (!waiters_.empty() && waiters_.front().end <= position_) {
    const Done<> done = std::move(waiters_.front().done);
    waiters_.pop_front();
    done(protocol::error::kNone);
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
  const MonotonicTime time = context_.clock.monotonic();
  if (retry_at_ && *retry_at_ <= time) {
    retry_at_.reset();
    watch_.wake();
  } else if (!is_loaded_ && !is_closed_) {
    watch_.wake();
  }
  std::vector<Done<>> expired;
  for (Waiter& waiter : waiters_) {
    if (waiter.deadline <= time) {
      expired.push_back(std::exchange(waiter.done, nullptr));
    }
  }
  std::erase_if(waiters_, [](const Waiter& waiter) { return waiter.done == nullptr; });
  for (const Done<>& done : expired) {
    done(protocol::error::kCoordinatorNotAvailable);
  }
}

void ShardLog::close() {
  is_closed_ = true;
  write_confirmation();
  for (const Waiter& waiter : std::exchange(waiters_, {})) {
    waiter.done(protocol::error::kNotCoordinator);
  }
}

}  // namespace weir::log
