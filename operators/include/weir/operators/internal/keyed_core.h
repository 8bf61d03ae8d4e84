#pragma once

#include <weir/operators/internal/processor_host.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

struct KeyedOptions {
  bool has_state = false;   // in the node's first store
  bool has_timers = false;  // in its last store
  TimerClock clock = TimerClock::kEventTime;
  std::int64_t grace_ms = 0;
};

// The byte half of a keyed function: the state and the timers of the current key.
//
// Errors fail the task. Threading: confined to the task.
class KeyedCore : public Node {
 public:
  bool init() final;
  void advance_time(Timestamp time, Flow& flow) final;
  Timestamp closing_time() final;
  Timestamp next_release_time() final;

  // Starts a call of a user's function. Borrows `key` until the next one.
  void select(ByteView key);
  // Valid until the next write.
  NullableBytes load();
  // Null deletes. An unchanged state is not written again.
  void save(NullableBytes state);

  // These take effect in apply_timers().
  void set_timer(Timestamp time);
  void cancel_timer(Timestamp time) { changes_.push_back({time, false}); }
  void cancel_timers();
  void apply_timers();

  TaskContext& task() const { return core_.site().task; }
  Timestamp wall_clock_time() { return core_.host().wall_clock_time(); }
  Flow flow_for(Timestamp timestamp, ExactTime exact, HeadersView headers) const {
    return core_.flow_for(timestamp, exact, headers);
  }

 protected:
  // The time up to which timers are due at this event time.
  Timestamp timer_time(Timestamp time) const {
    return time < options_.grace_ms ? kNoTimestamp : time - options_.grace_ms;
  }
  KeyedCore(const NodeSlot& slot, Wiring& wiring, const KeyedOptions& options);

  // Fires the timers that precede a record of the key, and returns the time that it has reached.
  // nullopt: they need several commits, and the record comes again.
  std::optional<Timestamp> advance_before_record(ByteView key, const Flow& flow);

  virtual void on_timer(ByteView key, Timestamp time) = 0;

  ProcessorCore core_;

 private:
  struct TimerChange {
    Timestamp time = 0;
    bool sets = false;
  };

  bool check(const Status& status);

  KeyedOptions options_;
  state::KeyValueStore* states_;  // null without state
  std::string_view timers_name_;  // the plan's
  std::optional<std::size_t> timers_;
  ByteView key_;
  std::vector<TimerChange> changes_;
  bool cancels_all_ = false;  // before changes_
};

}  // namespace weir::internal
