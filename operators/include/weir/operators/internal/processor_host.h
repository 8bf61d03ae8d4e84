#pragma once

#include <weir/operators/internal/flow.h>
#include <weir/operators/internal/store_cache.h>
#include <weir/operators/timer_store.h>
#include <weir/runtime/clock.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir {

// When a punctuator is due.
enum class PunctuationType : std::uint8_t {
  kStreamTime,     // as records move the task's stream time; first as soon as there is a record
  kWallClockTime,  // by the clock; first one interval from now
};

namespace internal {

class ProcessorTimers;
class StoreBounds;
class UndoLog;

using TimerFunction = std::function<void(ByteView key, Timestamp time)>;

// What a task does for its processors. Threading: confined to the task.
class ProcessorHost {
 public:
  virtual ~ProcessorHost() = default;
  // `start`: the first time. Returns an id for cancel().
  virtual std::uint64_t schedule(PunctuationType type, std::int64_t interval_ms,
                                 std::optional<Timestamp> start,
                                 std::function<void(Timestamp)> function) = 0;
  virtual void cancel(std::uint64_t id) = 0;
  virtual void request_commit() = 0;
  virtual Timestamp stream_time() const = 0;
  virtual Timestamp wall_clock_time() const = 0;
  virtual const std::string& task_id() const = 0;
  virtual const std::string& application_id() const = 0;
  virtual PartitionId partition() const = 0;
  // Null if the plan has no such global store.
  virtual state::KeyValueStore* global_store(std::string_view name) = 0;
  // A join found no row for a record. Warns if the table has only unread, newer records. Returns
  // false if no later miss needs this call.
  virtual bool explain_join_miss(NodeId table_source, const Flow& flow) = 0;
};

// The byte half of a processor's context: its present record, timers and stores.
class ProcessorCore {
 public:
  ProcessorCore(const NodeSlot& slot, Wiring& wiring);
  ~ProcessorCore();
  ProcessorCore(const ProcessorCore&) = delete;
  ProcessorCore& operator=(const ProcessorCore&) = delete;

  std::uint64_t schedule(PunctuationType type, Duration interval, std::optional<Timestamp> start,
                         std::function<void(Timestamp)> function);
  ProcessorHost& host() { return host_; }
  const NodeSite& site() const { return site_; }
  // The record or punctuation that is worked on; null outside of both.
  Flow* flow() { return flow_; }
  // Null (and the task fails) when the store was not given to process().
  // Also when it is of other types.
  state::KeyValueStore* find_store(std::string_view name, const StoreTypes& types);
  // Position of a child in the plan; nullopt (and the task fails) when there is none.
  std::optional<std::size_t> find_child(std::string_view name);
  // With the present record.
  Timestamp stream_time() const {
    return flow_ == nullptr ? host_.stream_time() : flow_->record.stream_time;
  }
  // What a forwarded record travels with. One that has the timestamp of the present record, and no
  // fraction of its own, keeps that record's fraction.
  Flow flow_for(Timestamp timestamp, ExactTime exact, HeadersView headers) const {
    Flow flow = flow_ == nullptr ? Flow() : *flow_;
    flow.record.timestamp = timestamp == kNoTimestamp ? time() : timestamp;
    if (exact.timestamp == flow.record.timestamp) {
      flow.record.exact = exact;
    }
    flow.record.headers = headers;
    flow.has_key_bytes = false;
    return flow;
  }
  // Time of a write: that of the record or punctuation; in init() the wall clock's.
  Timestamp time() const { return flow_ == nullptr ? kNoTimestamp : flow_->record.timestamp; }
  // The same, but not in the future, where a changelog may refuse it.
  Timestamp stored_time() const;
  void fail(Error error, FailureKind kind = FailureKind::kRecord) {
    site_.task.fail(std::move(error), kind);
  }

  // Call before each of any number of writes (StoreBounds).
  void make_room();
  // Writes a row of a list or a map. Null deletes. An error fails the task.
  void write(state::KeyValueStore& store, ByteView key, NullableBytes value);
  // Calls `body`. If it throws and the task continues, its calls of write() are undone.
  template <class Body>
  void atomically(Body&& body) {
    if (undo_ != nullptr) {
      forget_writes();
    }
    try {
      body();
    } catch (...) {
      undo_writes();
      throw;
    }
  }
  // Call once before atomically().
  void prepare_undo();
  // `restored` gets the key of each row of `store` to which that gives back a value.
  void watch_undo(const state::KeyValueStore* store, std::function<void(ByteView)> restored);

  // Returns the index of a TimerStore; nullopt if the task has failed.
  std::optional<std::size_t> open_timers(std::string_view name, TimerClock clock,
                                         TimerFunction function);
  // After init(): fails the task if a TimerStore has no function.
  void check_timers();
  // Throws if the time is not acceptable.
  void set_timer(std::size_t index, ByteView key, Timestamp time);
  // Throws like set_timer(), but sets nothing.
  void require_timer_time(std::size_t index, ByteView key, Timestamp time) const;
  bool cancel_timer(std::size_t index, ByteView key, Timestamp time);
  // Requires: the store has indexed_timer_schema().
  void cancel_timers(std::size_t index, ByteView key);
  bool has_timers() const { return timers_ != nullptr; }
  // As in Node, for the event-time timers. Requires: no function of the processor is running.
  void advance_time(Timestamp time, const Flow& flow);
  // The time to which a record with this timestamp advances them. Requires: has_timers().
  Timestamp admit(Timestamp timestamp);
  // Fires the event-time timers of one key up to `time`, ahead of those of other keys.
  // Requires: the store has indexed_timer_schema().
  void fire_timers_of(std::size_t index, ByteView key, Timestamp time, const Flow& flow);
  // As advance_time(), before a record. Returns false if the timers need several commits; the record must then
  // have no effect, because it comes again.
  [[nodiscard]] bool advance_before_record(Timestamp time, const Flow& flow);
  Timestamp closing_time();
  Timestamp next_release_time() const;

  // init() or close(): no record, wall-clock time. What it throws goes to the task, whatever the
  // error policies say.
  template <class Body>
  void run_init(Body&& body) {
    Flow flow;
    flow.record.timestamp = host_.wall_clock_time();
    flow.record.stream_time = host_.stream_time();
    const Scope scope(flow_, flow);
    body();
  }
  // `body` works on `flow`.
  template <class Body>
  void run(Flow& flow, Body&& body) {
    const Scope scope(flow_, flow);
    site_.guard(flow, body);
  }

 private:
  void forget_writes();
  void undo_writes();

  class Scope {
   public:
    Scope(Flow*& present, Flow& flow) : present_(present) { present_ = &flow; }
    ~Scope() { present_ = nullptr; }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    Flow*& present_;
  };

  NodeSite site_;
  ProcessorHost& host_;
  std::span<const std::string> child_names_;  // the plan's
  struct Store {
    std::string_view name;  // the plan's
    StoreTypes types;
    state::KeyValueStore* store;
  };
  std::vector<Store> stores_;
  StoreBounds& bounds_;
  std::unique_ptr<ProcessorTimers> timers_;  // null without a TimerStore
  std::unique_ptr<UndoLog> undo_;            // null unless an error can be skipped
  Flow* flow_ = nullptr;
};

}  // namespace internal
}  // namespace weir
