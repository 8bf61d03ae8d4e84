#include "operators/task/task.h"
#include "operators/task/task_trace.h"

#include <algorithm>
#include <utility>
#include <variant>

// The members of Task that advance time without a record, and continue that over several commits.

namespace weir::internal {

void Task::advance(const Step& step, Timestamp time) {
  if (time >= 0 && !context_.failed()) {
    const CauseScope cause(context_, TraceCause::Kind::kRelease, time);
    Flow flow;
    flow.record.timestamp = time;
    flow.record.stream_time = fifos_.stream_time();
    release_pauses_.drive(step.id, [&] { step.node->advance_time(time, flow); });
  }
  flush(step, true);
}

Status Task::release_before(const std::optional<PartitionGroup::Run>& run) {
  run_users_code([&] {
    if (run.has_value()) {
      release_schedule_->advance_to(order_->places().front().stamp.time);
    } else if (release_schedule_->release_until(order_->settled_time())) {
      has_work_ = true;
    }
  });
  return status_in("releasing results");
}

// A run otherwise ends with its millisecond, so that the operators can be advanced.
Result<std::size_t> Task::process_until_release(PartitionGroup::Run run, std::size_t records_max) {
  Timestamp until = kNoTimestamp;
  run_users_code([&] { until = release_schedule_->quiet_until(); });
  const bool is_extended = order_->extend(run, until, records_max);
  WEIR_TRY_ASSIGN(const std::size_t count, process_next(run));
  if (is_extended) {
    run_users_code([&] { release_schedule_->catch_up(); });
  }
  WEIR_TRY(status_in("releasing results"));
  return count;
}

bool Task::is_releasing() const {
  return release_pauses_.is_pending() || rest_of_advance_.has_value();
}

bool Task::continues_release() const {
  return !release_pauses_.is_forbidden() &&
         (rest_of_advance_.has_value() || (release_pauses_.is_pending() && are_outputs_prepared_));
}

Status Task::continue_release() {
  start_timer();
  has_work_ = true;
  run_users_code([&] {
    release_pauses_.resume();
    if (!release_pauses_.any()) {
      const std::uint32_t entry = std::exchange(release_pauses_.activity().next_entry, UINT32_MAX);
      if (release_schedule_ != nullptr) {
        release_schedule_->continue_at(entry);
      }
    }
  });
  return continue_advance("releasing results");
}

Status Task::continue_advance(std::string_view activity) {
  run_users_code([&] {
    if (rest_of_advance_.has_value() && !release_pauses_.is_pending() &&
        std::visit([this](auto& rest) { return continue_with(rest); }, *rest_of_advance_)) {
      rest_of_advance_.reset();
    }
  });
  if (release_pauses_.activity().is_closing && !is_releasing()) {
    set_closing(false);
  }
  WEIR_TRY(status_in(activity));
  return flush_sinks();
}

bool Task::continue_with(Punctuating /*punctuating*/) {
  stream_punctuations_.punctuate(fifos_.stream_time());
  return true;
}

// The results of windows that have not ended are rightly in the future.
void Task::set_closing(bool is_closing) {
  release_pauses_.activity().is_closing = is_closing;
  context_.future().set_limit(*parts_.clock,
                              is_closing ? INT64_MAX : parts_.ahead_max_ms.value_or(INT64_MAX));
}

bool Task::is_idle() const {
  return !unread_.is_lagging && !has_outage_ && fifos_.empty() && held_records() == 0 &&
         fifos_.stream_time() >= 0;
}

bool Task::awaits_quiet_upstream(MonotonicTime now) const {
  return holds_input() && idle_.is_due(now) && !idle_.is_due(upstream_quiet_at_) && is_idle();
}

Status Task::advance_idle_time() {
  if (!is_idle()) {
    restart_idle_time();
    return {};
  }
  const MonotonicTime now = holds_input() ? upstream_quiet_at_ : parts_.clock->monotonic();
  const std::int64_t elapsed = context_.awaits_commit() ? 0 : idle_.take_elapsed(now);
  if (elapsed == 0) {
    return {};
  }
  const Timestamp time = add_or_max(fifos_.stream_time(), elapsed);
  fifos_.raise_stream_time(time);
  has_work_ = true;
  start_timer();
  WEIR_TRY(punctuate(stream_punctuations_, time));
  rest_of_advance_ = Idling{time};
  return continue_advance("advancing idle time");
}

bool Task::continue_with(Idling& idling) {
  if (idling.step == 0) {
    fire_timers(idling.time);
    const auto is_due = [this](const StreamTimer* timer) { return timer->due() <= *timer_time_; };
    if (context_.awaits_commit() && std::ranges::any_of(timers_, is_due)) {
      return false;
    }
  }
  for (; idling.step < steps_.size() && !release_pauses_.any(); ++idling.step) {
    const Step& step = steps_[idling.step];
    advance(step, idling.time - step.idle_lag_ms);
  }
  return idling.step == steps_.size();
}

void Task::announce_closing(Timestamp stamp_time) {
  if (order_ != nullptr && stamp_time > 0) {
    times_.extend_closing_span(stamp_time);
  }
  if (release_schedule_ != nullptr) {
    run_users_code([&] { release_schedule_->publish(); });
  }
}

Status Task::close_windows(std::uint32_t stage, Timestamp stamp_time) {
  return begin_closing({stage, stamp_time});
}

void Task::announce_time(Timestamp time) {
  if (order_ != nullptr) {
    order_->announce(time);
  }
}

Status Task::advance_stage(std::uint32_t stage, Timestamp time) {
  return begin_closing({.stage = stage, .stamp_time = time, .closes_all = false});
}

// Input may follow, so an operator that has nothing to release keeps its time.
Timestamp Task::closing_time(const Step& step, const Closing& closing) {
  if (step.timing.stage != closing.stage) {
    return kNoTimestamp;
  }
  if (closing.closes_all) {
    return step.node->closing_time();
  }
  const Timestamp time = closing.stamp_time - step.timing.lag_ms;
  return step.node->next_release_time() <= time && !step.clock->is_detached() ? time : kNoTimestamp;
}

Status Task::begin_closing(const Closing& closing) {
  has_work_ = true;
  start_timer();
  set_closing(true);
  rest_of_advance_ = closing;
  return continue_advance("closing windows at the end of the input");
}

bool Task::continue_with(Closing& closing) {
  if (!closing.has_begun && release_schedule_ != nullptr) {
    release_schedule_->advance_to(closing.stamp_time);
    if (context_.awaits_commit()) {
      return false;
    }
  } else if (!closing.has_begun && order_ != nullptr) {
    order_->advance_to({closing.stamp_time, 0});
  }
  closing.has_begun = true;
  for (; closing.step < steps_.size() && !release_pauses_.any(); ++closing.step) {
    const Step& step = steps_[closing.step];
    if (!closing.time.has_value()) {  // only once, because a timer that fires may set a later one
      closing.time = closing_time(step, closing);
    }
    const Timestamp time = *closing.time;
    if (release_schedule_ != nullptr && closing.closes_all) {
      release_schedule_->close(closing.step, time, closing.stamp_time);
    }
    if (release_pauses_.any()) {
      return false;
    }
    closing.time.reset();
    advance(step, time);
  }
  const bool is_complete = closing.step == steps_.size();
  times_.set_finished(is_complete && closing.closes_all &&
                      std::ranges::all_of(steps_, [&](const Step& step) {
                        return step.timing.stage <= closing.stage;
                      }));
  return is_complete;
}

}  // namespace weir::internal
