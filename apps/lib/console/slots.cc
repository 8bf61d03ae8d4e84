#include "apps/lib/console/slots.h"

#include <chrono>
#include <utility>

namespace weir::console {

Slots::Slots(const Limits& limits, std::string refusal)
    : limits_(limits), refusal_(std::move(refusal)), free_(limits.running_max) {}

Result<Slots::Slot> Slots::acquire(const std::atomic<bool>& is_stopping) {
  constexpr auto kStopCheckInterval = std::chrono::milliseconds(50);
  const MonotonicTime deadline = system_clock().monotonic() + limits_.wait_max;
  const MutexLock lock(mutex_);
  if (waiting_ < limits_.waiting_max) {
    ++waiting_;
    while (free_ == 0 && !is_stopping && system_clock().monotonic() < deadline) {
      released_.wait_for(mutex_, kStopCheckInterval);
    }
    --waiting_;
  }
  if (is_stopping) {
    return Error(Errc::kClosed, "the console is stopping");
  }
  if (free_ == 0) {
    return Error(Errc::kExhausted, refusal_);
  }
  --free_;
  return Slot(this);
}

void Slots::release() {
  const MutexLock lock(mutex_);
  ++free_;
  released_.notify_all();
}

}  // namespace weir::console
