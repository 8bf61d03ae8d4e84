#pragma once

#include <array>
#include <atomic>
#include <cstdint>

namespace weir::virtual_time {

using Nanos = std::int64_t;
inline constexpr Nanos kMicrosecond = 1000;
inline constexpr Nanos kMillisecond = 1000 * kMicrosecond;
inline constexpr Nanos kSecond = 1000 * kMillisecond;
inline constexpr Nanos kNever = INT64_MAX;

// Threads, processes and sockets are numbered from 1.
inline constexpr int kNone = 0;
inline constexpr int kFirstProcess = 1;

// Ends the run: the supervisor sees this exit code.
inline constexpr int kRunFailed = 99;
[[noreturn]] void fail_run(const char* reason);

struct Process {
  std::atomic<int> real_pid;  // set by its parent
  std::uint64_t pending_signals;
  bool is_stopped;
  bool has_ended;
};

// Decides which thread of all processes runs, and what time it is. Exactly one has the turn. Time
// jumps to the next deadline when every thread waits.
//
// Threading: see World. Only await_turn() is called without the turn.
class Scheduler {
 public:
  static constexpr int kThreadsMax = 4096;
  static constexpr int kProcessesMax = 32'768;

  void seed(std::uint64_t seed);
  // A number below `bound`.
  std::uint64_t draw(std::uint64_t bound);
  Nanos draw_time(Nanos max) {
    return 1 + static_cast<Nanos>(draw(static_cast<std::uint64_t>(max)));
  }
  // Adds to the hash of the trace.
  void trace(std::uint64_t value) { hash_ = (hash_ ^ value) * 0x100000001b3U; }
  std::uint64_t hash() const { return hash_; }
  std::uint64_t switches() const { return switches_.load(std::memory_order_relaxed); }

  Nanos now() const { return now_; }
  void advance(Nanos time) { now_ += time; }

  int add_process();
  int processes() const { return processes_; }
  Process& process(int number) { return process_[static_cast<std::size_t>(number)]; }
  // Each of its threads checks for signals, and continues if it was stopped.
  void wake_process(int process);
  void end_process(int process);

  // The thread does not run until it is woken or handed the turn.
  int add_thread(int process);
  int process_of(int thread) { return at(thread).process; }
  int running() const { return running_; }
  // The next thread waits until the kernel has ended this one, so that its stack can be reused.
  void end_thread(int thread, int real_id);

  // A thread that does not wait ignores these.
  void wake(int thread);
  void wake_at(int thread, Nanos time);
  // The running thread waits from now on; give_turn() must follow.
  void suspend(Nanos due);

  // Lets a random thread run that is ready. Returns whether it is another one.
  bool give_turn();
  // The running thread is ready, but `next` runs. That is kNone if a process is about to end.
  void hand_over(int next);
  void await_turn(int thread);

  // Whether the running thread has taken its share of locks, and for how long it is then held up.
  bool is_preempted();
  Nanos draw_stall();

 private:
  enum class State : std::uint8_t { kFree, kWaiting, kReady, kRunning };
  struct Thread {
    std::atomic<std::uint32_t> has_turn;
    State state;
    int process;
  };

  Thread& at(int thread) { return thread_[static_cast<std::size_t>(thread)]; }
  Nanos& due(int thread) { return due_[static_cast<std::size_t>(thread)]; }
  void wake_due_threads();
  int choose();

  Nanos now_;
  Nanos next_due_;  // no thread is due earlier
  std::uint64_t random_;
  std::uint64_t hash_;
  std::atomic<std::uint64_t> switches_;
  std::uint64_t locks_per_turn_max_;
  std::uint64_t locks_left_;
  Nanos stall_max_;
  int running_;
  int threads_;
  int processes_;
  int ending_process_;
  int ending_real_id_;
  std::size_t ready_count_;
  std::array<int, kThreadsMax> ready_;
  std::array<Nanos, kThreadsMax> due_;
  std::array<Thread, kThreadsMax> thread_;
  std::array<Process, kProcessesMax> process_;
};

}  // namespace weir::virtual_time
