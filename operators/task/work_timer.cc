#include <weir/operators/internal/work_timer.h>

#include <algorithm>
#include <chrono>

namespace weir::internal {

void WorkTimer::start(const Clock& clock, Duration limit) {
  *this = {};
  clock_ = &clock;
  began_ = clock.monotonic();
  limit_ = limit;
}

bool WorkTimer::read_clock() {
  constexpr Duration kSlowSteps = std::chrono::milliseconds(1);
  const Duration passed = clock_ == nullptr ? Duration() : clock_->monotonic() - began_ - elapsed_;
  elapsed_ += passed;
  step_time_ = passed / steps_;
  steps_ = passed >= kSlowSteps || is_overdue() ? 1 : std::min(steps_ * 4, kStepsMax);
  steps_left_ = steps_;
  return is_overdue();
}

}  // namespace weir::internal
