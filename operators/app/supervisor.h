#pragma once

#include "operators/app/failure_streak.h"
#include "operators/instances/task_spec.h"

#include <weir/operators/app.h>
#include <weir/operators/app_snapshot.h>
#include <weir/runtime/clock.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace weir::internal {

// The tasks that a thread may run. A new generation begins when the topics have changed: every thread
// commits and closes its tasks, then the tasks are assigned again.
struct Assignment {
  std::uint64_t generation = 0;
  std::vector<TaskSpec> tasks;
};

// The life of an application and of its threads, each of which has a slot: the stream threads, then
// the lanes, then the peer watcher. Pure; AppCore locks it and does the I/O.
class Supervisor {
 public:
  // What the thread of a slot has to do. `assignment` is set when it is of the wanted generation.
  struct Directive {
    std::uint64_t generation = 0;
    bool stop = false;                              // close: commit and leave
    bool abort = false;                             // close: leave
    MonotonicTime deadline = MonotonicTime::max();  // of the close
    std::optional<Assignment> assignment;
  };
  // What one thread at a time does for all.
  enum class Duty : std::uint8_t { kNone, kAssign, kCheckTopics };
  struct Inputs {
    std::map<std::string, Uuid> known;
    std::set<std::string> missing;  // never made, or deleted
  };

  // With `is_stepped`, one thread runs all slots, so at a stop none can wait for another.
  void open(std::size_t threads, std::size_t lanes, bool is_stepped);

  // `adopted`: the generation whose tasks the thread has.
  Directive directive(std::size_t slot, std::uint64_t adopted, MonotonicTime now) const;
  void released(std::size_t slot, std::uint64_t generation);
  // Generation 0: the thread is rebalancing or restoring. Returns whether that is news.
  bool running(std::size_t slot, std::uint64_t generation);
  void stopped(std::size_t slot, Status outcome);

  // Call end_duty() after any but kNone.
  Duty begin_duty(MonotonicTime now);
  void end_duty();
  // `tasks`: by slot. Requires: all slots have released the previous generation.
  void assign(std::vector<std::vector<TaskSpec>> tasks, Inputs inputs);
  // Returns whether the retries have used up `timeout`.
  bool assignment_failed(MonotonicTime now, Duration timeout);
  // These return whether they changed anything.
  bool request_rebalance();
  bool topic_gone(const std::string& topic);
  // The first error wins; the state is kError from then on.
  bool fail(Error error, std::optional<RecordPlace> record = {});
  void set_state(AppState state);

  void request_stop(bool abort, MonotonicTime deadline, MonotonicTime now);
  // After a request to stop, tasks continue until then, so that other instances can restore their
  // state. A time that has passed is final.
  void hand_over_until(MonotonicTime until, MonotonicTime now);
  bool is_handing_over(MonotonicTime now) const {
    return stop_.is_requested && now < stop_.hand_over_until;
  }
  bool tasks_stop(MonotonicTime now) const;

  AppState state() const { return state_; }
  const Status& error() const { return error_; }
  // The record of a task that has caused it.
  const std::optional<RecordPlace>& failed_record() const { return failed_record_; }
  // Of the threads' closing commits.
  const Status& stop_outcome() const { return stop_outcome_; }
  std::uint64_t generation() const { return wanted_; }
  std::uint64_t rebalances() const { return rebalances_; }
  const Inputs& inputs() const { return inputs_; }
  // Those of all instances, without lanes.
  const std::vector<TaskSpec>& tasks() const { return slots_.back().assignment.tasks; }
  // Every thread has started the tasks of the current generation.
  bool all_running() const;
  bool all_stopped() const;

 private:
  struct Slot {
    Assignment assignment;
    std::uint64_t released = 0;
    std::uint64_t running = 0;
    bool stopped = false;
  };
  struct Stop {
    bool is_requested = false;
    bool aborts = false;
    MonotonicTime deadline = MonotonicTime::max();
    MonotonicTime tasks_at = {};  // when tasks stop, whatever they are waiting for
    MonotonicTime hand_over_until = {};
  };

  bool is_active() const {
    return state_ == AppState::kRebalancing || state_ == AppState::kRunning;
  }
  bool all_released() const;
  // Derives the state from the threads and topics.
  void settle();

  std::vector<Slot> slots_ = std::vector<Slot>(1, {.assignment = {}, .stopped = true});
  std::size_t threads_ = 0;
  bool is_stepped_ = false;
  AppState state_ = AppState::kCreated;
  Status error_;
  std::optional<RecordPlace> failed_record_;
  Stop stop_;
  Status stop_outcome_;
  std::uint64_t wanted_ = 1;  // the generation, like the next one
  std::uint64_t assigned_ = 0;
  std::uint64_t rebalances_ = 0;
  Inputs inputs_;
  bool is_on_duty_ = false;
  MonotonicTime next_check_{};
  MonotonicTime next_assignment_{};
  FailureStreak failures_;
};

}  // namespace weir::internal
