#include "tests/cluster/sim/sim_thread.h"

namespace weir::log::sim {

void SimThread::post(Task task) {
  if (!is_stopped_) {
    ready_.push_back(std::move(task));
    schedule();
  }
}

Executor::TimerId SimThread::post_after(Duration delay, Task task) {
  const TimerId timer = ++last_timer_;
  if (!is_stopped_) {
    timers_.emplace(timer, std::move(task));
    simulation_.after(clock_.to_virtual(delay),
                      [self = shared_from_this(), timer] { self->fire(timer); });
  }
  return timer;
}

void SimThread::fire(TimerId timer) {
  if (auto due = timers_.extract(timer)) {
    post(std::move(due.mapped()));
  }
}

void SimThread::set_paused(bool is_paused) {
  is_paused_ = is_paused;
  schedule();
}

void SimThread::stop() {
  is_stopped_ = true;
  ready_.clear();
  timers_.clear();
}

void SimThread::schedule() {
  if (is_scheduled_ || is_paused_ || ready_.empty()) {
    return;
  }
  is_scheduled_ = true;
  const bool is_preempted = simulation_.percent(2);
  simulation_.after(simulation_.between(us(1), is_preempted ? ms(3) : us(60)),
                    [self = shared_from_this()] { self->run_next(); });
}

void SimThread::run_next() {
  is_scheduled_ = false;
  if (is_paused_ || ready_.empty()) {
    return;
  }
  Task task = std::move(ready_.front());
  ready_.pop_front();
  runner_(std::move(task));
  schedule();
}

}  // namespace weir::log::sim
