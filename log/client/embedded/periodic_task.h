#pragma once

#include <weir/runtime/executor.h>

#include <functional>
#include <memory>

namespace weir::log {

// Runs a function on an executor repeatedly. Each run returns the delay before the next.
//
// Threading: thread-safe. Runs never overlap, and no lock is held during one.
class PeriodicTask {
 public:
  explicit PeriodicTask(std::function<Duration()> work);
  ~PeriodicTask() { stop(); }
  PeriodicTask(const PeriodicTask&) = delete;
  PeriodicTask& operator=(const PeriodicTask&) = delete;

  // Call at most once. `executor` must stay valid until stop().
  void start(Executor& executor, Duration first_delay);
  // A run begins after this call, without a delay. If the task is running or has not been started,
  // it begins as soon as that changes.
  void wake();
  // Waits for a run in progress. No run begins afterwards. Must not be called from the task.
  void stop();

 private:
  struct State;
  // Shared with the timer, which may fire although it was cancelled.
  const std::shared_ptr<State> state_;
};

}  // namespace weir::log
