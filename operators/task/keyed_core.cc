#include "operators/plan/time_plan.h"

#include <weir/operators/internal/keyed_core.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {

KeyedCore::KeyedCore(const NodeSlot& slot, Wiring& wiring, const KeyedOptions& options)
    : core_(slot, wiring),
      options_(options),
      states_(options.has_state ? &wiring.store(slot.stores.front()).store() : nullptr),
      timers_name_(options.has_timers ? slot.stores.back() : std::string_view()) {}

bool KeyedCore::init() {
  if (options_.has_timers) {
    timers_ = core_.open_timers(timers_name_, options_.clock,
                                [this](ByteView key, Timestamp time) { on_timer(key, time); });
  }
  return false;
}

// The timers keep their own times and their clock runs behind, so the grace period may change.
void KeyedCore::advance_time(Timestamp time, Flow& flow) {
  core_.advance_time(timer_time(time), flow);
}

// A record that an operator upstream has withheld can be ahead of the time of other keys.
std::optional<Timestamp> KeyedCore::advance_before_record(ByteView key, const Flow& flow) {
  const Timestamp own = task().time_of(flow);
  if (!timers_.has_value() || options_.clock != TimerClock::kEventTime) {
    return own;
  }
  const Timestamp time = core_.admit(own);
  if (!core_.advance_before_record(timer_time(time), flow)) {
    return std::nullopt;
  }
  if (time < own) {
    core_.fire_timers_of(*timers_, key, timer_time(own), flow);
  }
  return time;
}

Timestamp KeyedCore::closing_time() {
  const Timestamp last = core_.closing_time();
  return last == kNoTimestamp ? last : add_or_max(last, options_.grace_ms);
}

Timestamp KeyedCore::next_release_time() {
  return add_or_max(core_.next_release_time(), options_.grace_ms);
}

bool KeyedCore::check(const Status& status) {
  if (!status.ok()) {
    core_.fail(Error(status.error()).with_context("store " + states_->options().name),
               FailureKind::kInfrastructure);
  }
  return status.ok();
}

void KeyedCore::select(ByteView key) {
  key_ = key;
  changes_.clear();
  cancels_all_ = false;
}

NullableBytes KeyedCore::load() {
  core_.make_room();
  const Result<state::NullableValue> found = states_->get(key_);
  if (!check(found.status())) {
    return {};
  }
  const state::NullableValue& row = *found;
  return row.has_value() ? NullableBytes(row->value) : NullableBytes();
}

void KeyedCore::save(NullableBytes state) {
  const NullableBytes stored = load();
  if (!task().failed() &&
      (stored.is_null() != state.is_null() || stored.view_or_empty() != state.view_or_empty())) {
    check(states_->put(key_, state, core_.stored_time()));
  }
}

void KeyedCore::set_timer(Timestamp time) {
  if (!timers_.has_value()) {
    core_.fail(Error(Errc::kInvalidArgument,
                     fmt::format("keyed function '{}' sets a timer, but nothing would run when it "
                                 "fires; pass a timer function to process()",
                                 core_.site().name)));
    return;
  }
  core_.require_timer_time(*timers_, key_, time);
  changes_.push_back({time, true});
}

void KeyedCore::cancel_timers() {
  changes_.clear();
  cancels_all_ = true;
}

void KeyedCore::apply_timers() {
  if (!timers_.has_value()) {
    return;
  }
  if (cancels_all_) {
    core_.cancel_timers(*timers_, key_);
  }
  for (const TimerChange& change : changes_) {
    if (change.sets) {
      core_.set_timer(*timers_, key_, change.time);
    } else {
      core_.cancel_timer(*timers_, key_, change.time);
    }
  }
}

}  // namespace weir::internal
