#pragma once

#include "operators/task/node_clock.h"
#include "operators/task/timer_queue.h"

#include <weir/operators/internal/processor_host.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace weir::internal {

class Release;
class ReleasePauses;

// Fires the timers of one processor. Event-time timers follow the processor's own time, as the
// windows of an aggregation do; wall-clock timers use a punctuator for the earliest one.
//
// Errors fail the task. Threading: confined to the task.
class ProcessorTimers {
 public:
  // Borrows `core`.
  ProcessorTimers(ProcessorCore& core, const NodeSlot& slot, Wiring& wiring);

  NodeClock& clock() { return clock_; }
  bool empty() const { return stores_.empty(); }

  // As the functions of ProcessorCore.
  std::optional<std::size_t> open(std::string_view name, TimerClock clock, TimerFunction function);
  void check_opened();
  void set(std::size_t index, ByteView key, Timestamp time);
  void require_time(std::size_t index, ByteView key, Timestamp time) const;
  bool cancel(std::size_t index, ByteView key, Timestamp time);
  void cancel_all(std::size_t index, ByteView key);
  void advance_time(Timestamp time, const Flow& cause);
  bool advance_before_record(Timestamp time, const Flow& cause);
  void fire_key(std::size_t index, ByteView key, Timestamp time, const Flow& cause);
  Timestamp closing_time();
  Timestamp next_time(TimerClock clock) const;

 private:
  struct Store {
    std::string_view name;  // the plan's
    TimerClock clock;
    TimerQueue queue;
    Timestamp* time = nullptr;  // of an event-time store
    TimerFunction function = {};
  };

  enum class Pausing { kForMemoryOrTime, kForTime };

  void fire_until(Timestamp time, const Flow& cause, Pausing pausing);
  bool check(const Store& store, Status status);
  bool fire_next(TimerClock clock, Timestamp limit, Timestamp stream_time);
  void fire(Store& store, TimerQueue::Timer timer, Timestamp stream_time);
  void fire_wall_clock(Timestamp now);
  void wake_at(Timestamp time);

  ProcessorCore& core_;
  ReleasePauses& pauses_;
  NodeClock& clock_;
  NodeId node_;
  bool can_defer_records_;
  std::vector<Store> stores_;
  Release* release_ = nullptr;  // null without event-time timers
  const Store* firing_store_ = nullptr;
  TimerQueue::Timer firing_;
  std::uint64_t punctuation_ = 0;
  Timestamp wakes_at_ = INT64_MAX;
};

}  // namespace weir::internal
