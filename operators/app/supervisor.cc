#include "operators/app/supervisor.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

namespace weir::internal {
namespace {

constexpr Duration kTopicCheckInterval = std::chrono::milliseconds(100);
// Of the deadline of a stop, this much is kept for the last commit and the checkpoints.
constexpr Duration kTasksStopTime = std::chrono::seconds(30);

}  // namespace

void Supervisor::open(std::size_t threads, std::size_t lanes, bool is_stepped) {
  threads_ = threads;
  is_stepped_ = is_stepped;
  slots_.assign(threads + lanes + 1, {.assignment = {}, .released = wanted_});
  state_ = AppState::kRebalancing;
}

// Lanes serve the other sessions while they wait for a long call, and need the tasks around them.
bool Supervisor::tasks_stop(MonotonicTime now) const {
  if (!stop_.is_requested || stop_.aborts || is_stepped_ || now >= stop_.tasks_at) {
    return stop_.is_requested;
  }
  const auto lanes = std::span(slots_).subspan(threads_, slots_.size() - 1 - threads_);
  return std::ranges::all_of(lanes, &Slot::stopped) && now >= stop_.hand_over_until;
}

Supervisor::Directive Supervisor::directive(std::size_t slot, std::uint64_t adopted,
                                            MonotonicTime now) const {
  WEIR_ASSERT(adopted <= assigned_);
  const bool is_lanes = slot >= threads_ && slot + 1 < slots_.size();
  Directive directive{
      .generation = wanted_,
      .stop = state_ == AppState::kError || (is_lanes ? stop_.is_requested : tasks_stop(now)),
      .abort = stop_.aborts,
      .deadline = stop_.deadline,
      .assignment = {}};
  if (adopted != wanted_ && assigned_ == wanted_) {
    directive.assignment = slots_[slot].assignment;
  }
  return directive;
}

void Supervisor::released(std::size_t slot, std::uint64_t generation) {
  WEIR_ASSERT(slots_[slot].released <= generation && generation <= wanted_);
  slots_[slot].released = generation;
}

bool Supervisor::running(std::size_t slot, std::uint64_t generation) {
  WEIR_ASSERT(generation <= assigned_);
  if (std::exchange(slots_[slot].running, generation) == generation) {
    return false;
  }
  settle();
  return true;
}

void Supervisor::stopped(std::size_t slot, Status outcome) {
  WEIR_ASSERT(stop_.is_requested || state_ == AppState::kError);
  slots_[slot].stopped = true;
  if (stop_outcome_.ok()) {
    stop_outcome_ = std::move(outcome);
  }
}

void Supervisor::settle() {
  if (!is_active()) {
    return;
  }
  const bool runs = all_running() && inputs_.missing.empty();
  rebalances_ += !runs && state_ == AppState::kRunning ? 1U : 0U;
  state_ = runs ? AppState::kRunning : AppState::kRebalancing;
}

bool Supervisor::all_running() const {
  return std::ranges::count(slots_, wanted_, &Slot::running) == std::ssize(slots_);
}

bool Supervisor::all_released() const {
  return std::ranges::count(slots_, wanted_, &Slot::released) == std::ssize(slots_);
}

bool Supervisor::all_stopped() const {
  return std::ranges::all_of(slots_, &Slot::stopped);
}

Supervisor::Duty Supervisor::begin_duty(MonotonicTime now) {
  if (is_on_duty_ || stop_.is_requested || !is_active()) {
    return Duty::kNone;
  }
  const bool assigns = assigned_ != wanted_ && all_released() && now >= next_assignment_;
  if (!assigns && now < next_check_) {
    return Duty::kNone;
  }
  is_on_duty_ = true;
  next_check_ = now + kTopicCheckInterval;
  return assigns ? Duty::kAssign : Duty::kCheckTopics;
}

void Supervisor::end_duty() {
  WEIR_ASSERT(is_on_duty_);
  is_on_duty_ = false;
}

void Supervisor::assign(std::vector<std::vector<TaskSpec>> tasks, Inputs inputs) {
  WEIR_ASSERT(assigned_ < wanted_ && all_released() && tasks.size() == slots_.size());
  for (std::size_t slot = 0; slot < slots_.size(); ++slot) {
    slots_[slot].assignment = {.generation = wanted_, .tasks = std::move(tasks[slot])};
  }
  inputs_ = std::move(inputs);
  assigned_ = wanted_;
  failures_.end();
}

bool Supervisor::assignment_failed(MonotonicTime now, Duration timeout) {
  next_assignment_ = now + kTopicCheckInterval;
  return failures_.add(now, timeout);
}

bool Supervisor::request_rebalance() {
  if (assigned_ != wanted_) {
    return false;
  }
  ++wanted_;
  stop_.hand_over_until = {};  // see request_stop()
  settle();
  return true;
}

bool Supervisor::topic_gone(const std::string& topic) {
  const bool is_news = inputs_.missing.insert(topic).second;
  settle();
  return is_news;
}

bool Supervisor::fail(Error error, std::optional<RecordPlace> record) {
  if (!error_.ok() || state_ == AppState::kNotRunning) {
    return false;
  }
  error_ = std::move(error);
  failed_record_ = std::move(record);
  state_ = AppState::kError;
  return true;
}

void Supervisor::set_state(AppState state) {
  if (state_ != AppState::kError) {
    state_ = state;
  }
}

void Supervisor::request_stop(bool abort, MonotonicTime deadline, MonotonicTime now) {
  stop_.is_requested = true;
  stop_.aborts = stop_.aborts || abort;
  stop_.deadline = deadline;
  stop_.tasks_at = deadline - std::min<Duration>((deadline - now) / 2, kTasksStopTime);
  // The threads give up their tasks for a new assignment, and none is made during a stop.
  if (assigned_ != wanted_) {
    stop_.hand_over_until = {};
  }
}

void Supervisor::hand_over_until(MonotonicTime until, MonotonicTime now) {
  if (!stop_.is_requested || now < stop_.hand_over_until) {
    stop_.hand_over_until = until;
  }
}

}  // namespace weir::internal
