#include "log/coordinator/runtime/task_queue.h"

#include <utility>

namespace weir::log {

Executor::Task TaskQueue::guarded(Executor::Task task) const {
  return [state = state_, work = std::move(task)] {
    const MutexLock running(state->running);
    {
      const MutexLock lock(state->mutex);
      if (state->is_stopped) {
        return;
      }
    }
    work();
  };
}

void TaskQueue::post(Executor::Task task) const {
  const MutexLock lock(state_->mutex);
  if (!state_->is_stopped) {
    state_->executor.post(guarded(std::move(task)));
  }
}

void TaskQueue::post_after(Duration delay, Executor::Task task) const {
  const MutexLock lock(state_->mutex);
  if (!state_->is_stopped) {
    state_->executor.post_after(delay, guarded(std::move(task)));
  }
}

void TaskQueue::every(Duration period, Executor::Task task) const {
  post_after(period, [queue = *this, period, work = std::move(task)] {
    work();
    queue.every(period, work);
  });
}

void TaskQueue::stop() const {
  {
    const MutexLock lock(state_->mutex);
    state_->is_stopped = true;
  }
  const MutexLock running(state_->running);
}

}  // namespace weir::log
