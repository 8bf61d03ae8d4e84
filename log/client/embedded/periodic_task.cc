#include "log/client/embedded/periodic_task.h"

#include <weir/runtime/thread_annotations.h>

#include <utility>

namespace weir::log {

struct PeriodicTask::State : std::enable_shared_from_this<State> {
  explicit State(std::function<Duration()> function) : work(std::move(function)) {}

  void schedule(Duration delay) WEIR_REQUIRES(mutex) {
    if (executor != nullptr) {
      timer = executor->post_after(is_woken ? Duration::zero() : delay,
                                   [self = shared_from_this()] { self->run(); });
    }
  }

  void run() WEIR_EXCLUDES(mutex) {
    {
      const MutexLock lock(mutex);
      if (executor == nullptr) {
        return;
      }
      is_running = true;
      is_woken = false;
    }
    const Duration delay = work();
    const MutexLock lock(mutex);
    is_running = false;
    finished.notify_all();
    schedule(delay);
  }

  const std::function<Duration()> work;
  Mutex mutex;
  CondVar finished;
  Executor* executor WEIR_GUARDED_BY(mutex) = nullptr;  // null before start() and after stop()
  Executor::TimerId timer WEIR_GUARDED_BY(mutex) = 0;
  bool is_running WEIR_GUARDED_BY(mutex) = false;
  bool is_woken WEIR_GUARDED_BY(mutex) = false;  // since the last run began
};

PeriodicTask::PeriodicTask(std::function<Duration()> work)
    : state_(std::make_shared<State>(std::move(work))) {}

void PeriodicTask::start(Executor& executor, Duration first_delay) {
  State& state = *state_;
  const MutexLock lock(state.mutex);
  state.executor = &executor;
  state.schedule(first_delay);
}

void PeriodicTask::wake() {
  State& state = *state_;
  const MutexLock lock(state.mutex);
  if (std::exchange(state.is_woken, true)) {
    return;
  }
  // A timer that cannot be cancelled has fired. Its run is still to begin, or sees the flag at its end.
  if (state.executor != nullptr && state.executor->cancel(state.timer)) {
    state.schedule(Duration::zero());
  }
}

void PeriodicTask::stop() {
  State& state = *state_;
  const MutexLock lock(state.mutex);
  if (state.executor != nullptr) {
    std::exchange(state.executor, nullptr)->cancel(state.timer);
  }
  while (state.is_running) {
    state.finished.wait(state.mutex);
  }
}

}  // namespace weir::log
