#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/result.h>
#include <weir/runtime/retry_policy.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <stop_token>

namespace weir::exporting {

inline void wait_unless_stopped(Duration time, const std::stop_token& stop) {
  Mutex mutex;
  CondVar stopped;
  const std::stop_callback wake(stop, [&] {
    const MutexLock lock(mutex);
    stopped.notify_all();
  });
  const MutexLock lock(mutex);
  if (!stop.stop_requested()) {
    stopped.wait_for(mutex, time);
  }
}

// Spaces the attempts of an export or an import during an outage, and limits its length.
class Outage {
 public:
  Outage(std::optional<Duration> limit, bool follows,
         Duration backoff_max = std::chrono::seconds(10))
      : limit_(limit.value_or(follows ? Duration::max() : std::chrono::minutes(5))),
        policy_{.backoff_max = backoff_max} {}

  bool has_begun() const { return failures_ > 0; }
  void end() { failures_ = 0; }
  // Call it after each failed attempt. At the limit, it returns `cause`.
  Result<Duration> next_wait(const Error& cause, std::string_view job) {
    const MonotonicTime now = system_clock().monotonic();
    began_at_ = failures_++ == 0 ? now : began_at_;
    const Duration left = limit_ - (now - began_at_);
    if (left <= Duration::zero()) {
      return Error(cause.code(),
                   fmt::format("{}; gave up after {} s. Run the {} again to continue",
                               cause.message(), (now - began_at_) / std::chrono::seconds(1), job));
    }
    return std::min(policy_.backoff(failures_, rng_), left);
  }

 private:
  const Duration limit_;
  const RetryPolicy policy_;
  Rng rng_{entropy_seed()};
  std::uint32_t failures_ = 0;
  MonotonicTime began_at_{};
};

}  // namespace weir::exporting
