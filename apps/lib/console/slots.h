#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/result.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <memory>
#include <string>

namespace weir::console {

// Limits how many requests do one kind of work at the same time.
// Threading: thread-safe.
class Slots {
 public:
  struct Release {
    void operator()(Slots* slots) const { slots->release(); }
  };
  // Gives its slot back when it is destroyed or reset.
  using Slot = std::unique_ptr<Slots, Release>;

  struct Limits {
    int running_max = 1;
    int waiting_max = 0;
    Duration wait_max = {};
  };

  // `refusal` is the message for a request that gets no slot.
  Slots(const Limits& limits, std::string refusal);

  // Errors: kExhausted; kClosed if `is_stopping` becomes true during the wait.
  Result<Slot> acquire(const std::atomic<bool>& is_stopping);

 private:
  void release();

  const Limits limits_;
  const std::string refusal_;
  Mutex mutex_;
  CondVar released_;
  int free_ WEIR_GUARDED_BY(mutex_);
  int waiting_ WEIR_GUARDED_BY(mutex_) = 0;
};

}  // namespace weir::console
