#pragma once

#include <weir/runtime/clock.h>

#include <chrono>
#include <cstdint>

namespace weir::internal {

// Measures how long a task has had no input. Pure.
class IdleTimer {
 public:
  // `interval_ms` 0: disabled.
  explicit IdleTimer(std::int64_t interval_ms) : interval_ms_(interval_ms) {}

  bool is_enabled() const { return interval_ms_ > 0; }
  void restart(MonotonicTime now) { since_ = now; }
  bool is_due(MonotonicTime now) const {
    return is_enabled() && now - since_ >= std::chrono::milliseconds(interval_ms_);
  }
  // Returns and consumes the elapsed milliseconds once they reach the interval; 0 before.
  std::int64_t take_elapsed(MonotonicTime now) {
    const auto elapsed = std::chrono::duration_cast<std::chrono::milliseconds>(now - since_);
    if (elapsed.count() < interval_ms_) {
      return 0;
    }
    since_ += elapsed;
    return elapsed.count();
  }

 private:
  std::int64_t interval_ms_;
  MonotonicTime since_{};
};

}  // namespace weir::internal
