#pragma once

#include "tests/cluster/sim/sim_clock.h"

#include <weir/runtime/executor.h>

namespace weir::log::sim {

// One thread of a simulated process. Each task starts after a random delay, so the tasks of
// different threads interleave as the seed decides.
class SimThread final : public Executor, public std::enable_shared_from_this<SimThread> {
 public:
  // `runner` runs each task. It may stop this thread.
  using Runner = std::function<void(Task)>;
  SimThread(Simulation& simulation, const SimClock& clock, Runner runner)
      : simulation_(simulation), clock_(clock), runner_(std::move(runner)) {}

  void post(Task task) override;
  TimerId post_after(Duration delay, Task task) override;
  bool cancel(TimerId timer) override { return timers_.erase(timer) > 0; }

  void set_paused(bool is_paused);
  // Drops the waiting tasks and all later ones.
  void stop();

 private:
  void schedule();
  void run_next();
  void fire(TimerId timer);

  Simulation& simulation_;
  const SimClock& clock_;
  const Runner runner_;
  std::deque<Task> ready_;
  std::map<TimerId, Task> timers_;
  TimerId last_timer_ = 0;
  bool is_scheduled_ = false;
  bool is_paused_ = false;
  bool is_stopped_ = false;
};

}  // namespace weir::log::sim
