#include "log/coordinator/runtime/local_executor.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <chrono>

namespace weir::log {

// While a thread is present, no helper is needed. The last one to leave passes on what is left.
class LocalExecutor::Presence {
 public:
  explicit Presence(LocalExecutor& executor) : executor_(executor) {
    const MutexLock lock(executor_.mutex_);
    ++executor_.present_;
  }
  ~Presence() {
    const MutexLock lock(executor_.mutex_);
    WEIR_ASSERT(executor_.present_ > 0);
    --executor_.present_;
    executor_.ask_for_help();
  }
  Presence(const Presence&) = delete;
  Presence& operator=(const Presence&) = delete;

 private:
  LocalExecutor& executor_;
};

void LocalExecutor::ask_for_help() {
  if (present_ == 0 && !tasks_.empty() && !is_help_asked_ && !helpers_.empty()) {
    is_help_asked_ = true;
    helpers_.rbegin()->second();
  }
}

void LocalExecutor::post(Task task) {
  {
    const MutexLock lock(mutex_);
    tasks_.push_back(std::move(task));
    ask_for_help();
  }
  progress_.notify();
}

Executor::TimerId LocalExecutor::post_after(Duration delay, Task task) {
  const MonotonicTime due = clock_.monotonic() + delay;
  const MutexLock lock(mutex_);
  timers_.emplace(std::pair(due, ++last_id_), std::move(task));
  if (due < promised_ && timer_owner_) {
    promised_ = due;
    timer_owner_();
  }
  return last_id_;
}

bool LocalExecutor::cancel(TimerId timer) {
  const MutexLock lock(mutex_);
  return std::erase_if(timers_, [timer](const auto& one) { return one.first.second == timer; }) > 0;
}

bool LocalExecutor::run_round() {
  const MonotonicTime now = clock_.monotonic();
  std::size_t count = 0;
  {
    const MutexLock lock(mutex_);
    while (!timers_.empty() && timers_.begin()->first.first <= now) {
      tasks_.push_back(std::move(timers_.extract(timers_.begin()).mapped()));
    }
    count = tasks_.size();
  }
  for (std::size_t i = 0; i < count; ++i) {
    Task task;
    {
      const MutexLock lock(mutex_);
      WEIR_ASSERT(!tasks_.empty());
      task = std::move(tasks_.front());
      tasks_.pop_front();
    }
    task();
  }
  if (count > 0) {
    progress_.notify();
  }
  return count > 0;
}

void LocalExecutor::run_work(const Task& work) {
  const MutexLock running(running_);
  run_round();
  work();
  run_round();
  progress_.notify();  // `work` may have completed the request of another thread
}

void LocalExecutor::run(const Task& work) {
  const Presence presence(*this);
  run_work(work);
}

bool LocalExecutor::run(const Task& work, const std::atomic<bool>& is_done, Duration timeout) {
  const Presence presence(*this);
  run_work(work);
  const MonotonicTime deadline = system_clock().monotonic() + timeout;
  while (!is_done) {
    const std::uint64_t seen = progress_.generation();
    bool has_run = false;
    {
      const MutexLock running(running_);
      has_run = run_round();
    }
    const Duration left = deadline - system_clock().monotonic();
    if (is_done || left <= Duration::zero()) {
      break;
    }
    if (!has_run) {
      progress_.wait(seen, left);
    }
  }
  return is_done;
}

void LocalExecutor::run_due() {
  constexpr int kRoundsMax = 16;  // then the helper's other work has its turn
  const Presence presence(*this);
  {
    const MutexLock lock(mutex_);
    is_help_asked_ = false;
  }
  for (int round = 0; round < kRoundsMax; ++round) {
    const MutexLock running(running_);
    if (!run_round()) {
      return;
    }
  }
}

LocalExecutor::HelperId LocalExecutor::add_helper(std::function<void()> wake) {
  const MutexLock lock(mutex_);
  helpers_.emplace(++last_id_, std::move(wake));
  is_help_asked_ = false;
  ask_for_help();
  return last_id_;
}

void LocalExecutor::remove_helper(HelperId helper) {
  const MutexLock lock(mutex_);
  helpers_.erase(helper);
  is_help_asked_ = false;  // it may have been asked, and will not come
  ask_for_help();
}

void LocalExecutor::set_timer_owner(std::function<void()> wake) {
  const MutexLock lock(mutex_);
  timer_owner_ = std::move(wake);
}

Duration LocalExecutor::next_timer() {
  const MonotonicTime now = clock_.monotonic();
  const MutexLock lock(mutex_);
  promised_ = now + std::chrono::hours(1);
  if (!timers_.empty()) {
    promised_ = std::min(promised_, timers_.begin()->first.first);
  }
  return std::max(Duration::zero(), promised_ - now);
}

}  // namespace weir::log
