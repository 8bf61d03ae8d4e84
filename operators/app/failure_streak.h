#pragma once

#include <weir/runtime/clock.h>

#include <algorithm>
#include <chrono>
#include <optional>

namespace weir::internal {

// Measures for how long an operation has been retried without success, for task.timeout.ms.
//
// A process that is suspended makes no attempts, and the one that it was making times out. So a gap
// that no single request takes counts as only a tenth of the timeout, which still bounds the retries.
class FailureStreak {
 public:
  // Notes a failure. Returns whether the retries have used up `timeout`.
  bool add(MonotonicTime now, Duration timeout) {
    const Duration gap = now - last_.value_or(now);
    retried_ += gap < kPauseMin ? gap : std::min(gap, timeout / 10);
    last_ = now;
    return retried_ >= timeout;
  }
  void end() { *this = {}; }
  bool is_open() const { return last_.has_value(); }

 private:
  static constexpr Duration kPauseMin = std::chrono::minutes(4);

  std::optional<MonotonicTime> last_;
  Duration retried_{};
};

}  // namespace weir::internal
