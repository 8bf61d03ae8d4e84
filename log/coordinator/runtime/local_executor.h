#pragma once

#include "log/storage/partition/notifier.h"

#include <weir/runtime/executor.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <utility>

namespace weir::log {

// The executor of the shards in a standalone directory. It has no thread. Its tasks run one at a
// time and in order, on threads that call run() or run_due(). When a task is posted and no such
// thread is present, it asks a helper to send one.
//
// Threading: thread-safe. A task must not call run() or run_due().
class LocalExecutor final : public Executor {
 public:
  // The timers follow `clock`, which outlives the executor.
  explicit LocalExecutor(const Clock& clock) : clock_(clock) {}

  void post(Task task) override;
  TimerId post_after(Duration delay, Task task) override;
  bool cancel(TimerId timer) override;

  // Runs the tasks that are due, then `work` as a task, then those that it has posted.
  void run(const Task& work);
  // The same, and goes on until a task sets `is_done`. False after `timeout` of real time.
  bool run(const Task& work, const std::atomic<bool>& is_done, Duration timeout);
  void run_due();

  // The functions below arrange for a call of run_due() on another thread. They are called under a
  // lock, so they must not block or use the executor.

  // The newest helper is asked. None is called after its removal.
  using HelperId = std::uint64_t;
  HelperId add_helper(std::function<void()> wake);
  void remove_helper(HelperId helper);
  // Called when a timer is due earlier than its owner has been told by next_timer().
  void set_timer_owner(std::function<void()> wake);
  // The time until the next timer, at most an hour.
  Duration next_timer();

 private:
  class Presence;
  // Runs the tasks that are due now. False if there were none.
  bool run_round() WEIR_REQUIRES(running_);
  void run_work(const Task& work) WEIR_EXCLUDES(running_);
  void ask_for_help() WEIR_REQUIRES(mutex_);

  const Clock& clock_;
  Notifier progress_;  // a task was posted, or another thread has run some
  Mutex running_;      // held during a task; taken before mutex_
  Mutex mutex_;
  std::deque<Task> tasks_ WEIR_GUARDED_BY(mutex_);
  std::map<std::pair<MonotonicTime, TimerId>, Task> timers_ WEIR_GUARDED_BY(mutex_);
  std::uint64_t last_id_ WEIR_GUARDED_BY(mutex_) = 0;
  std::size_t present_ WEIR_GUARDED_BY(mutex_) = 0;  // threads that will look at tasks_ again
  bool is_help_asked_ WEIR_GUARDED_BY(mutex_) = false;
  std::map<HelperId, std::function<void()>> helpers_ WEIR_GUARDED_BY(mutex_);
  std::function<void()> timer_owner_ WEIR_GUARDED_BY(mutex_);
  MonotonicTime promised_ WEIR_GUARDED_BY(mutex_) = MonotonicTime::max();  // by next_timer()
};

}  // namespace weir::log
