#include "tests/simulation/virtual_time/scheduler.h"

#include "tests/simulation/virtual_time/replace.h"

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <linux/futex.h>
#include <sched.h>
#include <span>
#include <sys/syscall.h>
#include <unistd.h>

namespace weir::virtual_time {
namespace {

constexpr Nanos kSwitchTime = 4 * kMicrosecond;

}  // namespace

void fail_run(const char* reason) {
  ::dprintf(STDERR_FILENO, "virtual time: %s\n", reason);
  ::_exit(kRunFailed);
}

void Scheduler::seed(std::uint64_t seed) {
  random_ = seed;
  now_ = 1000 * kSecond;
  locks_per_turn_max_ = std::uint64_t{200} << draw(6);
  stall_max_ = kMillisecond << draw(5);
}

std::uint64_t Scheduler::draw(std::uint64_t bound) {  // SplitMix64
  std::uint64_t value = random_ += 0x9e3779b97f4a7c15U;
  value = (value ^ (value >> 30U)) * 0xbf58476d1ce4e5b9U;
  value = (value ^ (value >> 27U)) * 0x94d049bb133111ebU;
  return (value ^ (value >> 31U)) % bound;
}

int Scheduler::add_process() {
  if (processes_ + 1 == kProcessesMax) {
    fail_run("too many processes were started");
  }
  return ++processes_;
}

void Scheduler::wake_process(int process) {
  for (int thread = 1; thread <= threads_; ++thread) {
    if (at(thread).process == process) {
      wake(thread);
    }
  }
}

void Scheduler::end_process(int process) {
  this->process(process).has_ended = true;
  const auto belongs = [&](int thread) { return at(thread).process == process; };
  ready_count_ -= std::ranges::remove_if(std::span(ready_).first(ready_count_), belongs).size();
  for (int thread = 1; thread <= threads_; ++thread) {
    if (belongs(thread)) {
      end_thread(thread, 0);
    }
  }
}

int Scheduler::add_thread(int process) {
  int thread = 1;
  while (at(thread).state != State::kFree) {
    if (++thread == kThreadsMax) {
      fail_run("there are too many threads");
    }
  }
  threads_ = std::max(threads_, thread);
  at(thread).state = State::kWaiting;
  at(thread).process = process;
  due(thread) = kNever;
  return thread;
}

void Scheduler::end_thread(int thread, int real_id) {
  ending_process_ = at(thread).process;
  ending_real_id_ = real_id;
  at(thread).state = State::kFree;
  at(thread).process = kNone;
  due(thread) = kNever;
}

void Scheduler::wake(int thread) {
  if (at(thread).state == State::kWaiting) {
    at(thread).state = State::kReady;
    due(thread) = kNever;
    ready_[ready_count_++] = thread;
  }
}

void Scheduler::wake_at(int thread, Nanos time) {
  if (at(thread).state == State::kWaiting) {
    due(thread) = std::min(due(thread), time);
    next_due_ = std::min(next_due_, time);
  }
}

void Scheduler::suspend(Nanos due) {
  at(running_).state = State::kWaiting;
  wake_at(running_, due);
}

void Scheduler::wake_due_threads() {
  Nanos next = kNever;
  for (int thread = 1; thread <= threads_; ++thread) {
    if (due(thread) <= now_) {
      wake(thread);
    }
    next = std::min(next, due(thread));
  }
  next_due_ = next;
}

int Scheduler::choose() {
  for (;;) {
    if (ready_count_ == 0 && next_due_ == kNever) {
      fail_run("every thread waits without a deadline");
    }
    now_ = ready_count_ == 0 ? std::max(now_, next_due_) : now_;
    if (now_ >= next_due_) {
      wake_due_threads();
      continue;
    }
    int& place = ready_[draw(ready_count_)];
    const int thread = place;
    place = ready_[--ready_count_];
    if (!process(at(thread).process).is_stopped) {
      return thread;
    }
    at(thread).state = State::kWaiting;  // until wake_process()
  }
}

bool Scheduler::give_turn() {
  now_ += kSwitchTime;
  const int previous = running_;
  running_ = choose();
  at(running_).state = State::kRunning;
  locks_left_ = draw(locks_per_turn_max_);
  switches_.store(switches() + 1, std::memory_order_relaxed);
  trace(static_cast<std::uint64_t>(running_));
  trace(static_cast<std::uint64_t>(now_));
  if (running_ == previous) {
    return false;
  }
  std::atomic<std::uint32_t>& has_turn = at(running_).has_turn;
  has_turn.store(1, std::memory_order_release);
  WEIR_REAL(syscall)(SYS_futex, &has_turn, FUTEX_WAKE, 1);
  return true;
}

void Scheduler::hand_over(int next) {
  if (running_ != kNone) {
    suspend(kNever);
    wake(running_);
  }
  running_ = next;
  if (next != kNone) {
    at(next).state = State::kRunning;
  }
}

void Scheduler::await_turn(int thread) {
  while (at(thread).has_turn.exchange(0, std::memory_order_acquire) == 0) {
    WEIR_REAL(syscall)(SYS_futex, &at(thread).has_turn, FUTEX_WAIT, 0, nullptr);
  }
  if (ending_real_id_ != 0) {
    while (::tgkill(process(ending_process_).real_pid, ending_real_id_, 0) == 0) {
      WEIR_REAL(sched_yield)();
    }
    ending_real_id_ = 0;
  }
}

bool Scheduler::is_preempted() {
  now_ += 50;
  return locks_left_-- == 0;
}

Nanos Scheduler::draw_stall() {
  return draw(20) == 0 ? draw_time(stall_max_) : 0;
}

}  // namespace weir::virtual_time
