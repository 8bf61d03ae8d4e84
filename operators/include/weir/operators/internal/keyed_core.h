#pragma once

#include <weir/operators/internal/aggregate_object.h>
#include <weir/operators/internal/processor_host.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

class HeldStates;

struct KeyedOptions {
  bool has_state = false;   // in the node's first store
  bool has_timers = false;  // in its last store
  TimerClock clock = TimerClock::kEventTime;
  std::int64_t grace_ms = 0;
  TypeInfo key = {};  // of its inputs
};

// The byte half of a keyed function: the state and the timers of the current key.
//
// Errors fail the task. Threading: confined to the task.
class KeyedCore : public Node {
 public:
  ~KeyedCore() override;
  bool init() final;
  void advance_time(Timestamp time, Flow& flow) final;
  Timestamp closing_time() final;
  Timestamp next_release_time() final;
  void flush_buffered(Timestamp stream_time, bool early) final;

  // Starts a call of a user's function. Borrows `key` until the next one.
  void select(ByteView key);
  ByteView key() const { return key_; }
  // The key's state. Unless it is `held` as an object until the commit, it is `stored`, which is
  // valid until the next write.
  struct Found {
    AggregateObject* held = nullptr;
    NullableBytes stored = {};
  };
  Found find_state();
  // Call one of them after a function that has used the state. Null deletes, and an unchanged state
  // is not written again.
  void save(NullableBytes state);
  void save_held();

  // These take effect in apply_timers().
  void set_timer(Timestamp time);
  void cancel_timer(Timestamp time) { changes_.push_back({time, false}); }
  void cancel_timers();
  void apply_timers();

  // What the node keeps for the store of this name and of the types of Handle. The first call makes it
  // from the node's ProcessorCore, the name and the arguments.
  template <class Part, class Handle = Part, class... Arguments>
  Part& part(std::string_view name, const Arguments&... arguments) {
    void* found = find_part(name, &kTypeTag<Handle>);
    if (found == nullptr) {
      found = add_part(name, &kTypeTag<Handle>, std::make_shared<Part>(core_, name, arguments...));
    }
    return *static_cast<Part*>(found);
  }
  // The emitter of the SideOutput with this tag; null, and the task fails, if there is none.
  const EmitterBase* side_output(std::string_view name, const void* tag);
  // Its children after the first read the side outputs, in the order of add_side_output().
  EmitterBase& side_output_at(std::size_t index) { return *side_outputs_[index].emitter; }

  const KeyedOptions& options() const { return options_; }
  ProcessorCore& processor() { return core_; }
  TaskContext& task() const { return core_.site().task; }
  void refuse_other_keys();

  void add_side_output(std::string_view name, const void* tag,
                       std::unique_ptr<EmitterBase> emitter);
  // Fires the timers that precede a record of the key, and returns the time that it has reached.
  // nullopt: they need several commits, and the record comes again. A broadcast has a null key.
  std::optional<Timestamp> advance_before_record(NullableBytes key, const Flow& flow);

 protected:
  KeyedCore(const NodeSlot& slot, Wiring& wiring, const KeyedOptions& options);
  // Call once if there is a state. Borrows `maker`.
  void hold_states(const NodeSlot& slot, Wiring& wiring, AggregateMaker& maker);

  virtual void on_timer(ByteView key, Timestamp time) = 0;

  ProcessorCore core_;

 private:
  struct TimerChange {
    Timestamp time = 0;
    bool sets = false;
  };
  struct NamedPart {
    std::string name;
    const void* tag = nullptr;
    std::shared_ptr<void> part;  // only its deleter knows its type
  };
  struct Side {
    std::string name;
    const void* tag = nullptr;
    std::unique_ptr<EmitterBase> emitter;
  };

  // The time up to which timers are due at this event time.
  Timestamp timer_time(Timestamp time) const {
    return time < options_.grace_ms ? kNoTimestamp : time - options_.grace_ms;
  }
  bool check(const Status& status);
  void* find_part(std::string_view name, const void* tag) const;
  void* add_part(std::string_view name, const void* tag, std::shared_ptr<void> part);

  KeyedOptions options_;
  state::KeyValueStore* states_;  // null without state
  std::unique_ptr<HeldStates> held_;
  std::string_view timers_name_;  // the plan's
  std::optional<std::size_t> timers_;
  ByteView key_;
  state::KeyValueStore::Entry* entry_ = nullptr;  // of key_, after find_state()
  std::vector<TimerChange> changes_;
  bool cancels_all_ = false;  // before changes_
  std::vector<NamedPart> parts_;
  std::vector<Side> side_outputs_;
};

}  // namespace weir::internal
