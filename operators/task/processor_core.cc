#include "operators/task/processor_timers.h"
#include "operators/task/store_bounds.h"
#include "operators/task/task_trace.h"

#include <weir/operators/internal/processor_host.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {

// The rows that one call of a function has overwritten, in order.
class UndoLog {
 public:
  struct Row {
    state::KeyValueStore* store = nullptr;
    std::string key;
    std::optional<std::string> value;
    Timestamp timestamp = kNoTimestamp;
  };
  std::vector<Row> rows;
  std::vector<std::pair<const state::KeyValueStore*, std::function<void(ByteView)>>> watchers;
};

ProcessorCore::ProcessorCore(const NodeSlot& slot, Wiring& wiring)
    : site_{wiring.task(), slot.name},
      host_(wiring.processor_host()),
      child_names_(slot.child_names),
      bounds_(store_bounds_of(wiring)),
      timers_(std::make_unique<ProcessorTimers>(*this, slot, wiring)) {
  for (const std::string& name : slot.stores) {
    stores_.push_back({name, wiring.store_types(name), &wiring.store(name).store()});
  }
  if (timers_->empty()) {
    timers_.reset();
  }
}

ProcessorCore::~ProcessorCore() = default;

void ProcessorCore::make_room() {
  observe_changes(site_.task);
  bounds_.make_room();
}

// One record may add or delete any number of elements.
void ProcessorCore::write(state::KeyValueStore& store, ByteView key, NullableBytes value) {
  using Rows = state::KeyValueStore;
  make_room();
  const Result<Rows::Entry*> entry = store.find_or_load(key, Rows::hash(key));
  if (entry.ok() && undo_ != nullptr) {
    undo_->rows.push_back(
        {&store, std::string(key), Rows::value(**entry).to_owned(), Rows::timestamp(**entry)});
  }
  if (Status done = entry.ok() ? store.put(*entry, value, stored_time()) : entry.status();
      !done.ok()) {
    fail(std::move(done).error(), FailureKind::kInfrastructure);
  }
}

void ProcessorCore::prepare_undo() {
  if (site_.task.response(ErrorStage::kProcessing) == ErrorResponse::kContinue) {
    undo_ = std::make_unique<UndoLog>();
  }
}

void ProcessorCore::watch_undo(const state::KeyValueStore* store,
                               std::function<void(ByteView)> restored) {
  if (undo_ != nullptr) {
    undo_->watchers.emplace_back(store, std::move(restored));
  }
}

void ProcessorCore::forget_writes() {
  undo_->rows.clear();
}

void ProcessorCore::undo_writes() {
  for (; undo_ != nullptr && !undo_->rows.empty() && !site_.task.failed(); undo_->rows.pop_back()) {
    const UndoLog::Row& row = undo_->rows.back();
    for (const auto& [store, restored] : undo_->watchers) {
      if (store == row.store && row.value.has_value()) {
        restored(row.key);
      }
    }
    Status done = row.value.has_value()
                      ? row.store->put(row.key, ByteView(*row.value), row.timestamp)
                      : row.store->put(row.key, {}, stored_time());
    if (!done.ok()) {
      fail(std::move(done).error(), FailureKind::kInfrastructure);
    }
  }
}

std::optional<std::size_t> ProcessorCore::open_timers(std::string_view name, TimerClock clock,
                                                      TimerFunction function) {
  if (timers_ == nullptr) {
    fail(Error(Errc::kInvalidArgument,
               fmt::format("operator '{}' opens store '{}' as timers; use the handle that was "
                           "given to process()",
                           site_.name, name)));
    return std::nullopt;
  }
  return timers_->open(name, clock, std::move(function));
}

void ProcessorCore::check_timers() {
  if (timers_ != nullptr) {
    timers_->check_opened();
  }
}

void ProcessorCore::set_timer(std::size_t index, ByteView key, Timestamp time) {
  timers_->set(index, key, time);
}

bool ProcessorCore::cancel_timer(std::size_t index, ByteView key, Timestamp time) {
  return timers_->cancel(index, key, time);
}

void ProcessorCore::require_timer_time(std::size_t index, ByteView key, Timestamp time) const {
  timers_->require_time(index, key, time);
}

void ProcessorCore::cancel_timers(std::size_t index, ByteView key) {
  timers_->cancel_all(index, key);
}

Timestamp ProcessorCore::stored_time() const {
  return time() <= stream_time()
             ? time()
             : std::min(time(), std::max(stream_time(), host_.wall_clock_time()));
}

void ProcessorCore::advance_time(Timestamp time, const Flow& flow) {
  if (timers_ != nullptr) {
    timers_->advance_time(time, flow);
  }
}

Timestamp ProcessorCore::admit(Timestamp timestamp) {
  return timers_->clock().admit(timestamp);
}

void ProcessorCore::fire_timers_of(std::size_t index, ByteView key, Timestamp time,
                                   const Flow& flow) {
  timers_->fire_key(index, key, time, flow);
}

bool ProcessorCore::advance_before_record(Timestamp time, const Flow& flow) {
  return timers_ == nullptr || timers_->advance_before_record(time, flow);
}

Timestamp ProcessorCore::closing_time() {
  return timers_ == nullptr ? kNoTimestamp : timers_->closing_time();
}

Timestamp ProcessorCore::next_release_time() const {
  return timers_ == nullptr ? INT64_MAX : timers_->next_time(TimerClock::kEventTime);
}

std::uint64_t ProcessorCore::schedule(PunctuationType type, Duration interval,
                                      std::optional<Timestamp> start,
                                      std::function<void(Timestamp)> function) {
  const std::int64_t interval_ms =
      std::chrono::duration_cast<std::chrono::milliseconds>(interval).count();
  if (interval_ms < 1) {
    fail(
        Error(Errc::kInvalidArgument,
              fmt::format("operator '{}' schedules a punctuator every {} ns; the shortest interval "
                          "is 1 ms",
                          site_.name, interval.count())));
    return 0;
  }
  return host_.schedule(type, interval_ms, start,
                        [this, function = std::move(function)](Timestamp time) {
                          // No input record: topic empty, partition and offset -1.
                          Flow flow;
                          flow.record.timestamp = time;
                          flow.record.stream_time = host_.stream_time();
                          const CauseScope cause(site_.task, TraceCause::Kind::kTimer, time);
                          run(flow, [&] { function(time); });
                        });
}

state::KeyValueStore* ProcessorCore::find_store(std::string_view name, const StoreTypes& types) {
  const auto found = std::find_if(stores_.begin(), stores_.end(),
                                  [&](const Store& store) { return store.name == name; });
  if (found == stores_.end()) {
    fail(Error(Errc::kInvalidArgument,
               fmt::format("operator '{}' asks for store '{}', which was not given to process()",
                           site_.name, name)));
    return nullptr;
  }
  if (found->types.key.id != types.key.id || found->types.value.id != types.value.id) {
    fail(Error(Errc::kInvalidArgument,
               fmt::format("operator '{}' asks for store '{}' as <{}, {}>; it is <{}, {}>",
                           site_.name, name, types.key.serde, types.value.serde,
                           found->types.key.serde, found->types.value.serde)));
    return nullptr;
  }
  return found->store;
}

std::optional<std::size_t> ProcessorCore::find_child(std::string_view name) {
  const auto found = std::find(child_names_.begin(), child_names_.end(), name);
  if (found == child_names_.end()) {
    fail(Error(Errc::kInvalidArgument,
               fmt::format("operator '{}' forwards to '{}', which is not one of its children: {}",
                           site_.name, name, fmt::join(child_names_, ", "))));
    return std::nullopt;
  }
  return static_cast<std::size_t>(found - child_names_.begin());
}

}  // namespace weir::internal
