#pragma once

#include <weir/runtime/clock.h>

#include <cstdint>

namespace weir::internal {

// Times a sequence of steps, such as records or results, any of which may call a slow function. It
// reads the clock after each slow step, and after every kStepsMax fast ones.
//
// Threading: confined to its owner.
class WorkTimer {
 public:
  static constexpr std::uint32_t kStepsMax = 32;

  // Borrows `clock`. Until the first call, no time passes.
  void start(const Clock& clock, Duration limit);
  // Counts a step, and returns is_overdue().
  bool step() { return --steps_left_ == 0 && read_clock(); }
  void read_at_next_step() { steps_left_ = 1; }
  // Returns the time since start().
  Duration stop() const { return clock_->monotonic() - began_; }

  // As of the last reading.
  bool is_overdue() const { return elapsed_ >= limit_; }
  Duration elapsed() const { return elapsed_; }
  Duration step_time() const { return step_time_; }

 private:
  bool read_clock();

  std::uint32_t steps_left_ = 1;
  std::uint32_t steps_ = 1;  // between two readings
  const Clock* clock_ = nullptr;
  MonotonicTime began_{};
  Duration limit_ = Duration::max();
  Duration elapsed_{};
  Duration step_time_{};
};

}  // namespace weir::internal
