#pragma once

#include <weir/runtime/executor.h>
#include <weir/runtime/thread_annotations.h>

#include <memory>

namespace weir::log {

// Posts tasks to a single-threaded executor until stop(), after which they do nothing. Tasks can
// therefore capture `this` of an object that stops the queue before it is destroyed. Copies share
// their state, and a copy may outlive the executor once the queue is stopped.
//
// Threading: thread-safe.
class TaskQueue {
 public:
  explicit TaskQueue(Executor& executor) : state_(std::make_shared<State>(executor)) {}

  void post(Executor::Task task) const;
  void post_after(Duration delay, Executor::Task task) const;
  // Runs `task` repeatedly, with a pause of `period` before each run.
  void every(Duration period, Executor::Task task) const;
  // Waits for the running task. Requires: not called from a task.
  void stop() const;

 private:
  struct State {
    explicit State(Executor& runs_tasks) : executor(runs_tasks) {}
    Executor& executor;
    Mutex running;  // held during a task; taken before `mutex`
    Mutex mutex;
    bool is_stopped WEIR_GUARDED_BY(mutex) = false;
  };
  Executor::Task guarded(Executor::Task task) const;

  std::shared_ptr<State> state_;
};

}  // namespace weir::log
