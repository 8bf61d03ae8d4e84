#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>

// Not part of the public API.

namespace weir::internal {

// Blocks for `time` of real time, while something outside the process is awaited. It may end early.
// Threading: blocks the calling thread and shares nothing.
inline void pause_for(Duration time) {
  Mutex mutex;
  const MutexLock lock(mutex);
  CondVar().wait_for(mutex, time);
}

}  // namespace weir::internal
