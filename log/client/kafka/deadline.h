#pragma once

#include <weir/log/internal/remote_waits.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/internal/pause.h>
#include <weir/runtime/result.h>

#include <algorithm>

namespace weir::log::kafka {

class Deadline {
 public:
  explicit Deadline(Duration timeout)
      : end_(system_clock().monotonic() +
             std::min<Duration>(timeout, std::chrono::hours(24 * 365))) {}

  Duration left() const { return std::max(end_ - system_clock().monotonic(), Duration::zero()); }
  bool expired() const { return left() == Duration::zero(); }

 private:
  MonotonicTime end_;
};

// See observe_stop(). Threading: thread-safe.
std::optional<MonotonicTime> stop_time();
bool is_ended_by_stop(MonotonicTime waiting_since);
// The error of a wait that a stop has ended.
Error interrupted(const Error& outage);

// Repeats `attempt(timeout)` while it fails with kUnavailable or kTimedOut, for up to `total`. The
// timeout starts short and doubles, because librdkafka reports a rejected login only as a timeout.
// It obeys the thread's CancellableWaits, and a stop.
// Threading: blocks the calling thread and shares nothing.
template <class Attempt>
auto with_retries(Duration total, const Attempt& attempt) {
  const MonotonicTime began = system_clock().monotonic();
  const Deadline deadline(total);
  const Duration timeout_max =
      CancellableWaits::is_active() ? CancellableWaits::kAttemptMax : total;
  constexpr Duration kAttemptMin = std::chrono::seconds(1);
  Duration timeout = CancellableWaits::is_cancelled() ? kAttemptMin / 10 : kAttemptMin;
  Duration backoff = std::chrono::milliseconds(5);
  for (;;) {
    auto result = attempt(std::min(timeout, deadline.left()));
    if (result.ok() || deadline.left() <= 2 * backoff || CancellableWaits::is_cancelled() ||
        (result.error().code() != Errc::kUnavailable && result.error().code() != Errc::kTimedOut)) {
      return result;
    }
    if (is_ended_by_stop(began)) {
      return decltype(result)(interrupted(result.error()));
    }
    weir::internal::pause_for(backoff);
    backoff = std::min<Duration>(2 * backoff, std::chrono::milliseconds(250));
    timeout = stop_time() ? kAttemptMin : std::min(2 * timeout, timeout_max);
  }
}

}  // namespace weir::log::kafka
