#include "operators/session/redrive_lock.h"

#include "operators/commit/log_scan.h"
#include "operators/commit/redriven_letters.h"

#include <weir/runtime/internal/pause.h>
#include <weir/runtime/rng.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace weir::internal {
namespace {

constexpr auto kRedriveLease = std::chrono::milliseconds(30'000);
// The rest of the lease allows for clocks that differ between machines.
constexpr Duration kRedriveLeaseTrusted = std::chrono::seconds(20);
constexpr Duration kRedriveRenewal = std::chrono::seconds(10);
constexpr Duration kRedriveLockWait = std::chrono::seconds(5);

// Random, so that two processes that have both withdrawn do not meet again.
void pause_before_next_claim(Rng& rng) {
  pause_for(std::chrono::milliseconds(rng.between(10, 200)));
}

}  // namespace

RedriveLock::RedriveLock(Backend& log, std::string topic)
    : log_(log),
      topic_(std::move(topic)),
      marks_{redriven_topic_of(topic_), PartitionId(0)},
      key_(fmt::format("{}{}", kRedriveLockPrefix, Rng(entropy_seed()).uuid().to_string())) {}

Result<std::unique_ptr<RedriveLock>> RedriveLock::acquire(Backend& log, const std::string& topic) {
  std::unique_ptr<RedriveLock> lock(new RedriveLock(log, topic));
  SinkOptions options;
  options.client_id = "weir-redrive";
  options.delivery_timeout = kRedriveRenewal;
  WEIR_TRY_ASSIGN(lock->sink_, log.make_sink(options));
  WEIR_TRY_ASSIGN(const SinkTopicInfo marks, lock->sink_->open_topic(lock->marks_.topic));
  lock->handle_ = marks.handle;
  Rng rng(entropy_seed());
  const MonotonicTime deadline = system_clock().monotonic() + kRedriveLockWait;
  while (system_clock().monotonic() < deadline) {
    WEIR_TRY_ASSIGN(const bool is_acquired, lock->try_acquire());
    if (is_acquired) {
      return lock;
    }
    pause_before_next_claim(rng);
  }
  const Timestamp now = system_clock().now();
  return Error(Errc::kLocked,
               fmt::format("another redrive or discard of {} is running; try again when it has "
                           "finished, or in {} seconds if it was interrupted",
                           topic, (lock->other_expiry().value_or(now) - now) / 1000 + 1));
}

// Each process writes its claim before it reads the others', so at least one of two sees the other.
Result<bool> RedriveLock::try_acquire() {
  WEIR_TRY(catch_up());
  if (other_expiry().has_value()) {
    return false;
  }
  WEIR_TRY(claim());
  WEIR_TRY(catch_up());
  if (!other_expiry().has_value()) {
    return true;
  }
  WEIR_TRY(withdraw());
  return false;
}

bool RedriveLock::is_due() const {
  return system_clock().monotonic() - claimed_at_ >= kRedriveRenewal;
}

Status RedriveLock::renew() {
  const MonotonicTime trusted_until = claimed_at_ + kRedriveLeaseTrusted;
  WEIR_TRY(claim());
  const bool had_expired = system_clock().monotonic() >= trusted_until;
  WEIR_TRY_ASSIGN(const bool is_contended, catch_up());
  if (had_expired && is_contended) {
    return Error(Errc::kLocked,
                 fmt::format("this redrive of {} stalled and another one took over; run it again "
                             "to send what is left",
                             topic_));
  }
  return {};
}

Status RedriveLock::claim() {
  has_claim_ = true;
  claimed_at_ = system_clock().monotonic();
  return write(ByteView(std::to_string(system_clock().now() + kRedriveLease.count())));
}

Status RedriveLock::withdraw() {
  return std::exchange(has_claim_, false) ? write({}) : Status();
}

Status RedriveLock::write(NullableBytes value) {
  const RecordRef record{.key = ByteView(key_), .value = value, .headers = {}};
  WEIR_TRY(sink_->send(handle_, marks_.partition, {&record, 1}));
  return sink_->flush().status();
}

Result<bool> RedriveLock::catch_up() {
  bool has_other = false;
  const auto take = [&](const RecordView& record) -> Status {
    const ByteView key = record.key.view_or_empty();
    if (key.starts_with(kRedriveLockPrefix) && key != key_) {
      has_other = true;
      const ByteView text = record.value.view_or_empty();
      Timestamp expiry = 0;
      std::from_chars(text.data(), text.data() + text.size(), expiry);
      if (expiry > system_clock().now()) {
        other_expiries_[std::string(key)] = expiry;
      } else {
        other_expiries_.erase(std::string(key));
      }
    }
    return {};
  };
  WEIR_TRY_ASSIGN(const PartitionOffsets at, log_.admin().offsets(marks_));
  if (const Offset from = std::max(position_, at.log_start); from < at.high_watermark) {
    WEIR_TRY(read_range(log_, marks_, from, at.high_watermark, take));
    position_ = at.high_watermark;
  }
  return has_other;
}

std::optional<Timestamp> RedriveLock::other_expiry() const {
  Timestamp latest = 0;
  for (const auto& [key, expiry] : other_expiries_) {
    latest = std::max(latest, expiry);
  }
  return latest > system_clock().now() ? std::optional(latest) : std::nullopt;
}

}  // namespace weir::internal
