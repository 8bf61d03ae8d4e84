#pragma once

#include "log/server/broker/broker.h"

#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <memory>
#include <utility>

namespace weir::log::broker {

enum class Pool { kStorage, kCoordination };

// Runs the broker's tasks until stop(). Tasks and callbacks can outlive the broker in an executor
// or a coordinator; they share this object, which turns them into no-ops.
// Threading: thread-safe.
class Scheduler : public std::enable_shared_from_this<Scheduler> {
 public:
  Scheduler(Broker::Executors executors, const Clock& clock)
      : executors_(executors), clock_(clock) {}

  // Runs `task` on this thread unless the broker has stopped.
  template <class Task>
  void run(const Task& task) {
    try {
      if ((state_.fetch_add(1) & kStopped) == 0) {
        task();
      }
    } catch (...) {
      leave();
      throw;
    }
    leave();
  }

  template <class Task>
  void post(Pool pool, Task task) {
    Executor& executor = pool == Pool::kStorage ? executors_.storage : executors_.coordination;
    run([&] {
      executor.post([self = shared_from_this(), posted = std::move(task)] { self->run(posted); });
    });
  }

  const Clock& clock() const { return clock_; }
  // Requires: called inside run().
  Executor& timers() const { return executors_.storage; }

  // Waits for the tasks that are running.
  void stop() {
    state_.fetch_or(kStopped);
    const MutexLock lock(mutex_);
    while (state_.load() != kStopped) {
      idle_.wait(mutex_);
    }
  }

 private:
  static constexpr std::uint32_t kStopped = 1U << 31U;

  void leave() {
    if (state_.fetch_sub(1) == kStopped + 1) {
      const MutexLock lock(mutex_);
      idle_.notify_all();
    }
  }

  const Broker::Executors executors_;
  const Clock& clock_;
  std::atomic<std::uint32_t> state_{0};  // kStopped plus the number of running tasks
  Mutex mutex_;
  CondVar idle_;
};

}  // namespace weir::log::broker
