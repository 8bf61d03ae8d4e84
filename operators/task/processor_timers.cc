#include "operators/task/processor_timers.h"

#include "operators/plan/plan.h"
#include "operators/task/release_pauses.h"
#include "operators/task/task_trace.h"

#include <weir/operators/internal/processor_stores.h>
#include <weir/operators/internal/timer_time.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

// Whether a record has no effect before it reaches the node, nor beside it.
bool is_only_reader_of_sources(const Plan& plan, NodeId id, Wiring& wiring) {
  return std::ranges::all_of(plan.nodes[id].parents, [&](NodeId parent) {
    const PlanNode& node = plan.nodes[parent];
    return node.children.size() == 1 &&
           (node.kind == NodeKind::kSource ||
            (wiring.node(parent) == nullptr && is_only_reader_of_sources(plan, parent, wiring)));
  });
}

}  // namespace

void connect_timer_store(PlanBuilder& builder, NodeId node, const StoreDeclaration& store) {
  builder.add_store(node, std::string(store.name), store, false);
  PlanStore& added = builder.plan().stores.back();
  added.is_keyed_by_record = false;
  added.is_buffer = true;
}

ProcessorTimers::ProcessorTimers(ProcessorCore& core, const NodeSlot& slot, Wiring& wiring)
    : core_(core),
      pauses_(release_pauses_of(wiring)),
      clock_(node_clock_of(wiring)),
      node_(slot.id),
      can_defer_records_(is_only_reader_of_sources(*slot.plan, slot.id, wiring)) {
  for (const std::string& name : slot.stores) {
    state::KeyValueStore& store = wiring.store(name).store();
    const std::string& kind = store.options().schema.parameters;
    if (kind == timer_schema(TimerClock::kEventTime).parameters) {
      stores_.push_back(
          {name, TimerClock::kEventTime, TimerQueue(store), &wiring.operator_time(name)});
    } else if (kind == timer_schema(TimerClock::kWallClock).parameters) {
      stores_.push_back({name, TimerClock::kWallClock, TimerQueue(store)});
    }
  }
  if (const auto first = std::ranges::find(stores_, TimerClock::kEventTime, &Store::clock);
      first != stores_.end()) {
    release_ = &pauses_.declare(
        slot, first->name,
        [this](ByteView /*cursor*/, Flow& cause) { advance_time(kNoTimestamp, cause); },
        ReleasePauses::Cause::kTimeOnly);
  }
}

bool ProcessorTimers::check(const Store& store, Status status) {
  if (status.ok()) {
    return true;
  }
  core_.fail(std::move(status).error().with_context("timers " + std::string(store.name)),
             FailureKind::kInfrastructure);
  return false;
}

std::optional<std::size_t> ProcessorTimers::open(std::string_view name, TimerClock clock,
                                                 TimerFunction function) {
  const auto store = std::ranges::find(stores_, name, &Store::name);
  if (store == stores_.end() || store->clock != clock || store->function) {
    core_.fail(Error(Errc::kInvalidArgument,
                     fmt::format("operator '{}' cannot open the timers '{}': call timers() once, "
                                 "in init(), with the handle that was given to process()",
                                 core_.site().name, name)));
    return std::nullopt;
  }
  store->function = std::move(function);
  if (!check(*store, store->queue.load())) {
    return std::nullopt;
  }
  wake_at(next_time(TimerClock::kWallClock));
  return static_cast<std::size_t>(store - stores_.begin());
}

void ProcessorTimers::check_opened() {
  for (const Store& store : stores_) {
    if (!store.function) {
      core_.fail(Error(Errc::kInvalidArgument,
                       fmt::format("operator '{}' has no function for its timers '{}': call "
                                   "context.timers() in init()",
                                   core_.site().name, store.name)));
    }
  }
}

void ProcessorTimers::require_time(std::size_t index, ByteView key, Timestamp time) const {
  const Store& store = stores_[index];
  if (time < 0 || time > kTimerTimeMax) {
    throw_returned(Error(Errc::kInvalidArgument,
                         fmt::format("a timer of '{}' has the time {}; use 0 to {} ms since 1970",
                                     store.name, time, kTimerTimeMax)));
  }
  // The requests of lanes have the timestamp 0.
  const bool has_record = core_.flow() != nullptr && core_.flow()->source != nullptr;
  if (Status near = check_timer_distance(time, has_record ? core_.time() : 0); !near.ok()) {
    throw_returned(std::move(near).error());
  }
  if (&store == firing_store_ && time <= firing_.time && key == firing_.key) {
    throw_returned(Error(Errc::kInvalidArgument,
                         fmt::format("the timer of '{}' at {} sets its key's timer to {}, which "
                                     "could repeat without end; use a later time",
                                     store.name, firing_.time, time)));
  }
}

void ProcessorTimers::set(std::size_t index, ByteView key, Timestamp time) {
  require_time(index, key, time);
  Store& store = stores_[index];
  const Timestamp cause = core_.time();
  if (store.time != nullptr && time <= *store.time && cause > 0 && cause < time &&
      firing_store_ == nullptr) {
    core_.site().task.late_records().add({LateKind::kTimer, store.name, *store.time - time, 0});
  }
  core_.make_room();
  if (check(store, store.queue.set(key, time, core_.stored_time())) &&
      store.clock == TimerClock::kWallClock) {
    wake_at(time);
  }
}

bool ProcessorTimers::cancel(std::size_t index, ByteView key, Timestamp time) {
  Store& store = stores_[index];
  core_.make_room();
  const Result<bool> was_set = store.queue.cancel(key, time);
  return check(store, was_set.status()) && *was_set;
}

void ProcessorTimers::cancel_all(std::size_t index, ByteView key) {
  Store& store = stores_[index];
  core_.make_room();
  check(store, store.queue.cancel_all(key));
}

Timestamp ProcessorTimers::next_time(TimerClock clock) const {
  Timestamp next = INT64_MAX;
  for (const Store& store : stores_) {
    if (store.clock == clock && store.function) {
      next = std::min(next, store.queue.next_time());
    }
  }
  return next;
}

// Returns false if nothing is due. next_time() is only a lower bound, so a store is asked for no
// later timer than that: another store may have one in between.
bool ProcessorTimers::fire_next(TimerClock clock, Timestamp limit, Timestamp stream_time) {
  const Timestamp due = next_time(clock);
  if (due > std::min(limit, kTimerTimeMax) || core_.site().task.failed()) {
    return false;
  }
  Store& store = *std::ranges::find_if(stores_, [&](const Store& candidate) {
    return candidate.clock == clock && candidate.queue.next_time() == due;
  });
  core_.make_room();
  Result<std::optional<TimerQueue::Timer>> popped = store.queue.pop(due);
  if (!check(store, popped.status())) {
    return false;
  }
  if (std::optional<TimerQueue::Timer>& timer = *popped; timer.has_value()) {
    if (clock == TimerClock::kEventTime) {
      release_->begin_row(timer->key, static_cast<std::uint64_t>(&store - stores_.data()));
    }
    fire(store, std::move(*timer), stream_time);
  }
  return true;
}

void ProcessorTimers::fire(Store& store, TimerQueue::Timer timer, Timestamp stream_time) {
  firing_ = std::move(timer);
  firing_store_ = &store;
  Flow flow;
  flow.record.timestamp = firing_.time;
  flow.record.stream_time = stream_time;
  const CauseScope cause(core_.site().task, TraceCause::Kind::kTimer, firing_.time);
  core_.run(flow, [&] { store.function(firing_.key, firing_.time); });
  firing_store_ = nullptr;
}

void ProcessorTimers::fire_key(std::size_t index, ByteView key, Timestamp time, const Flow& cause) {
  Store& store = stores_[index];
  while (store.queue.next_time() <= time && !core_.site().task.failed()) {
    core_.make_room();
    Result<std::optional<TimerQueue::Timer>> popped = store.queue.pop(key, time);
    if (!check(store, popped.status()) || !popped->has_value()) {
      return;
    }
    fire(store, std::move(popped->value()), cause.record.stream_time);
  }
}

void ProcessorTimers::advance_time(Timestamp time, const Flow& cause) {
  fire_until(time, cause, Pausing::kForMemoryOrTime);
}

bool ProcessorTimers::advance_before_record(Timestamp time, const Flow& cause) {
  if (release_ == nullptr || !can_defer_records_) {
    advance_time(time, cause);
    return true;
  }
  pauses_.drive(node_, [&] { fire_until(time, cause, Pausing::kForTime); });
  if (release_->is_paused()) {
    core_.site().task.defer_record();
  }
  return !release_->is_paused();
}

void ProcessorTimers::fire_until(Timestamp time, const Flow& cause, Pausing pausing) {
  if (release_ == nullptr) {
    return;
  }
  release_->finish();
  for (const Store& store : stores_) {
    if (store.time != nullptr) {
      time = std::max(time, *store.time);
      *store.time = time;
    }
  }
  const auto pauses = [&] {
    return release_->should_pause() &&
           (pausing != Pausing::kForTime || core_.site().task.timer().is_overdue()) &&
           release_->pause(cause);
  };
  release_->begin();
  while (next_time(TimerClock::kEventTime) <= time && !pauses() &&
         fire_next(TimerClock::kEventTime, time, cause.record.stream_time)) {
  }
}

Timestamp ProcessorTimers::closing_time() {
  Timestamp closing = kNoTimestamp;
  for (Store& store : stores_) {
    if (store.clock == TimerClock::kEventTime) {
      const Result<Timestamp> last = store.queue.last_time();
      closing = check(store, last.status()) ? std::max(closing, *last) : closing;
    }
  }
  return closing;
}

// A backlog continues after the commit that a full store or a slow function needs.
void ProcessorTimers::fire_wall_clock(Timestamp now) {
  core_.host().cancel(std::exchange(punctuation_, 0));
  wakes_at_ = INT64_MIN;  // timers that are set meanwhile need no punctuator of their own
  while (!core_.site().task.awaits_commit() &&
         fire_next(TimerClock::kWallClock, now, core_.host().stream_time())) {
    if (core_.site().task.timer().step()) {
      core_.site().task.set_awaits_commit(true);
    }
  }
  wakes_at_ = INT64_MAX;
  wake_at(std::max(next_time(TimerClock::kWallClock), now + 1));
}

void ProcessorTimers::wake_at(Timestamp time) {
  if (time >= wakes_at_) {
    return;
  }
  constexpr std::int64_t kIntervalMs = 1000;  // has no effect: the punctuator cancels itself
  core_.host().cancel(punctuation_);
  wakes_at_ = time;
  punctuation_ = core_.host().schedule(PunctuationType::kWallClockTime, kIntervalMs, time,
                                       [this](Timestamp now) { fire_wall_clock(now); });
}

}  // namespace weir::internal
