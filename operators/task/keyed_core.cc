#include "operators/plan/time_plan.h"
#include "operators/task/held_states.h"

#include <weir/operators/internal/keyed_core.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {

KeyedCore::KeyedCore(const NodeSlot& slot, Wiring& wiring, const KeyedOptions& options)
    : core_(slot, wiring),
      options_(options),
      states_(options.has_state ? &wiring.store(slot.stores.front()).store() : nullptr),
      timers_name_(options.has_timers ? slot.stores.back() : std::string_view()) {
  core_.prepare_undo();
}

KeyedCore::~KeyedCore() = default;

void KeyedCore::hold_states(const NodeSlot& slot, Wiring& wiring, AggregateMaker& maker) {
  if (may_hold_objects(slot, maker.traits)) {
    held_ = std::make_unique<HeldStates>(core_.site(), maker, *states_, store_bounds_of(wiring));
  }
}

void KeyedCore::flush_buffered(Timestamp /*stream_time*/, bool early) {
  if (held_ != nullptr && !early) {
    held_->store_all();
  }
}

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
std::optional<Timestamp> KeyedCore::advance_before_record(NullableBytes key, const Flow& flow) {
  const Timestamp own = task().time_of(flow);
  if (!timers_.has_value() || options_.clock != TimerClock::kEventTime) {
    return own;
  }
  const Timestamp time = core_.admit(own);
  if (!core_.advance_before_record(timer_time(time), flow)) {
    return std::nullopt;
  }
  if (time < own && !key.is_null()) {
    core_.fire_timers_of(*timers_, key.view(), timer_time(own), flow);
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

KeyedCore::Found KeyedCore::find_state() {
  if (AggregateObject* const held = held_ == nullptr ? nullptr : held_->find(key_)) {
    return {held};
  }
  core_.make_room();
  const auto found = states_->find_or_load(key_, state::KeyValueStore::hash(key_));
  if (!check(found.status())) {
    return {};
  }
  entry_ = *found;
  return {held_ == nullptr ? nullptr : held_->hold(*entry_), state::KeyValueStore::value(*entry_)};
}

void KeyedCore::save(NullableBytes state) {
  if (!task().failed()) {
    core_.make_room();
    check(put_if_changed(*states_, entry_, state, core_.stored_time()));
  }
}

void KeyedCore::save_held() {
  held_->used(core_.stored_time(), *core_.flow());
}

void* KeyedCore::find_part(std::string_view name, const void* tag) const {
  const auto found = std::ranges::find_if(
      parts_, [&](const NamedPart& part) { return part.tag == tag && part.name == name; });
  return found == parts_.end() ? nullptr : found->part.get();
}

void* KeyedCore::add_part(std::string_view name, const void* tag, std::shared_ptr<void> part) {
  parts_.push_back({std::string(name), tag, std::move(part)});
  return parts_.back().part.get();
}

void KeyedCore::add_side_output(std::string_view name, const void* tag,
                                std::unique_ptr<EmitterBase> emitter) {
  side_outputs_.push_back({std::string(name), tag, std::move(emitter)});
}

const EmitterBase* KeyedCore::side_output(std::string_view name, const void* tag) {
  const auto found = std::ranges::find_if(
      side_outputs_, [&](const Side& side) { return side.tag == tag && side.name == name; });
  if (found == side_outputs_.end()) {
    core_.fail(Error(Errc::kInvalidArgument,
                     fmt::format("keyed function '{}' forwards to the side output '{}', which it "
                                 "does not have; pass that handle to process()",
                                 core_.site().name, name)));
    return nullptr;
  }
  return found->emitter.get();
}

void KeyedCore::refuse_other_keys() {
  core_.fail(
      Error(Errc::kInvalidArgument,
            fmt::format("keyed function '{}' forwards a value without a key, but its output "
                        "has another type of key than its input; call forward({{key, value}})",
                        core_.site().name)));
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
