#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>

namespace weir::cli {

// Wakes the main loop for a signal, the end of the input or an error. Threading: thread-safe.
class Bell {
 public:
  void ring() {
    const MutexLock lock(mutex_);
    rung_ = true;
    changed_.notify_all();
  }
  void wait(Duration timeout) {
    const MutexLock lock(mutex_);
    if (!rung_) {
      changed_.wait_for(mutex_, timeout);
    }
    rung_ = false;
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  bool rung_ WEIR_GUARDED_BY(mutex_) = false;
};

}  // namespace weir::cli
