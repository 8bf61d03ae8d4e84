#pragma once

#include "runtime/lane/dead_letter_batch.h"
#include "runtime/lane/lane_inbox.h"
#include "runtime/lane/lane_outbox.h"
#include "runtime/lane/lane_shard.h"
#include "runtime/lane/worker_pace.h"

#include <weir/runtime/lease.h>
#include <weir/runtime/session_engine.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace weir::internal {

struct PoolOptions {
  LaneOptions lanes = {};  // running_max is per worker
  std::uint64_t seed = 1;
  std::uint32_t workers_min = 1;
  std::uint32_t workers_max = 1;
  Duration worker_idle{};
  bool has_threads = false;
  RunningSlots* running_slots = nullptr;
  const Lease* lease = nullptr;  // no attempt starts while it is not held; null: always held
};

enum class WorkerRole : std::uint8_t {
  kHandler,  // runs attempts
  kWriter,   // writes dead-letter records and flushes
};

// What the scheduler knows about one worker. Guarded by the scheduler's mutex.
struct WorkerState {
  LaneWorker* worker = nullptr;
  WorkerRole role = WorkerRole::kHandler;
  std::uint32_t number = 0;
  std::uint32_t open_attempts = 0;
  std::uint32_t flushes = 0;  // requests that this round answers
  std::vector<RunId> cancels;
  std::vector<std::pair<RunId, Outcome>> external_outcomes;
  WorkerPace pace;
  CondVar condition;
  bool is_woken = false;
  bool is_idle = false;      // listed as available for attempts
  bool is_summoned = false;  // woken to take attempts, and not running yet
  // The current round:
  bool has_progress = false;
  bool was_refused = false;  // asked for an attempt and got none
  bool was_cut = false;      // ended regardless of ready attempts
};

// Shares one LaneShard between workers: hands out attempts one at a time and decides which threads
// sleep. Nothing is reserved for a worker, so a handler that blocks holds only its own session.
//
// A worker with fast handlers (WorkerPace) takes all attempts, which keeps the lock uncontended.
// If it blocks, the monitor hands the lanes to the others within two ticks.
//
// Threading: thread-safe. The lock is never held during a handler or I/O.
class LaneScheduler {
 public:
  // `clock` and `outbox` outlive the scheduler.
  LaneScheduler(const PoolOptions& options, const Clock& clock, LaneOutbox& outbox);

  // Workers are numbered in the order of the calls. Requires: no thread has started.
  WorkerState& add_worker(LaneWorker& worker, WorkerRole role);

  void send(std::vector<ShardMessage> messages);
  void request_flush();
  // Ends an attempt before its worker's next round; the current one may still read the record.
  void finish_external(RunId run, Outcome outcome);
  void answer_letter(RunId letter, bool ok);
  void throttle(const Attempt& attempt);
  bool has_queued(RunId run, const std::function<bool(const RecordView&)>& filter);
  // As those of LaneShard.
  void interrupt(std::span<const std::uint32_t> partitions);
  std::uint32_t interrupted(std::span<const std::uint32_t> partitions) const;
  void proceed();
  Duration usual_duration() const;
  void fail(Error error);
  // While handlers run, the writer is woken at the end of a round or at the next tick, so that it
  // takes many outputs at once.
  void wake(WorkerState& worker);
  void wake_all();
  // Call while the lease is held: wakes the workers if one of them has found it expired.
  void resume();
  LaneSurvey survey() const;
  std::optional<MonotonicTime> next_due() const;
  // The writer stops last, because handlers may be waiting for it.
  enum class Stage : std::uint8_t { kRunning, kHandlersStopped, kWriterStopped };
  void stop(Stage stage);

  // --- A worker's round, in this order
  MonotonicTime begin_round(WorkerState& worker);
  // Also finishes `succeeded`, if set, so that a record costs one lock operation.
  bool next(WorkerState& worker, RunId succeeded, Attempt& attempt);
  // Returns the current time.
  MonotonicTime finish(WorkerState& worker, RunId run, Outcome outcome);
  struct Duties {
    DeadLetterBatch dead_letters;
    std::vector<RunId> cancels;
    std::uint32_t flushes = 0;
  };
  void take_duties(WorkerState& worker, Duties& duties);
  // Returns whether another round should follow immediately.
  bool end_round(WorkerState& worker);
  // Sleeps until the worker is needed or `due`. False: its thread must exit.
  bool wait(WorkerState& worker, std::optional<MonotonicTime> due);

  // --- The monitor thread, which acts for workers that are blocked
  struct Load {
    std::uint32_t threads = 0;
    std::uint32_t starved = 0;  // ready sessions, if slow handlers occupy every thread
  };
  // Waits for the next tick, running timers meanwhile. Ticks pause while nothing changes, unless
  // keep_ticking() is called. nullopt: stopped.
  std::optional<Load> await_tick();
  void keep_ticking();
  // Returns a worker for which the caller must start a thread, or else call cancel_thread().
  std::optional<std::uint32_t> reserve_thread();
  void cancel_thread(std::uint32_t worker);

 private:
  void read_clock() WEIR_REQUIRES(mutex_) { now_ = clock_.monotonic(); }
  // Sessions that may start an attempt, up to `count_max`.
  std::uint32_t startable(std::uint32_t count_max) WEIR_REQUIRES(mutex_) {
    return lacks_lease_ ? 0 : shard_.startable(count_max);
  }
  bool has_capacity(const WorkerState& worker) const;
  bool may_take(const WorkerState& worker) const WEIR_REQUIRES(mutex_);
  bool is_stopped(const WorkerState& worker) const WEIR_REQUIRES(mutex_);
  bool is_writer_due() const WEIR_REQUIRES(mutex_);
  bool start_attempt(WorkerState& worker, Attempt& attempt) WEIR_REQUIRES(mutex_);
  void end_attempt(RunId run, Outcome outcome) WEIR_REQUIRES(mutex_);
  // Passes the shard's outputs to the threads that act on them. LaneOutbox::announce() must follow.
  void distribute() WEIR_REQUIRES(mutex_);
  void route_cancels() WEIR_REQUIRES(mutex_);
  void summon_workers() WEIR_REQUIRES(mutex_);
  void leave_idle(WorkerState& worker) WEIR_REQUIRES(mutex_);
  void remove_thread(WorkerState& worker) WEIR_REQUIRES(mutex_);
  void start_ticking() WEIR_REQUIRES(mutex_);
  void wait_as_monitor() WEIR_REQUIRES(mutex_);
  Load tick() WEIR_REQUIRES(mutex_);

  const PoolOptions options_;
  const Clock& clock_;
  LaneOutbox& outbox_;
  std::atomic<bool> lacks_lease_{false};  // written under the mutex

  alignas(64) mutable Mutex mutex_;
  LaneShard shard_ WEIR_GUARDED_BY(mutex_);
  LaneInbox inbox_ WEIR_GUARDED_BY(mutex_);
  OpenRuns runs_ WEIR_GUARDED_BY(mutex_);
  MonotonicTime now_ WEIR_GUARDED_BY(mutex_){};
  Stage stage_ WEIR_GUARDED_BY(mutex_) = Stage::kRunning;
  std::uint32_t flushes_ WEIR_GUARDED_BY(mutex_) = 0;
  bool is_behind_ WEIR_GUARDED_BY(mutex_) = false;  // the last round was cut

  std::vector<std::unique_ptr<WorkerState>> workers_ WEIR_GUARDED_BY(mutex_);
  WorkerState* writer_ WEIR_GUARDED_BY(mutex_) = nullptr;
  WorkerState* exclusive_ WEIR_GUARDED_BY(mutex_) = nullptr;               // takes all attempts
  std::optional<MonotonicTime> writer_wanted_at_ WEIR_GUARDED_BY(mutex_);  // in real time
  // A stack, so that surplus threads stay idle long enough to exit.
  std::vector<WorkerState*> idle_ WEIR_GUARDED_BY(mutex_);
  std::deque<std::uint32_t> threadless_ WEIR_GUARDED_BY(mutex_);
  // Counts of threads that run handlers.
  std::uint32_t threads_ WEIR_GUARDED_BY(mutex_) = 0;
  std::uint32_t sleeping_ WEIR_GUARDED_BY(mutex_) = 0;
  std::uint32_t summoned_ WEIR_GUARDED_BY(mutex_) = 0;

  CondVar monitor_;
  MonotonicTime monitor_due_ WEIR_GUARDED_BY(mutex_) = MonotonicTime::max();  // timer it waits for
  std::optional<MonotonicTime> tick_start_ WEIR_GUARDED_BY(mutex_);           // in real time
  std::int64_t tick_attempts_ WEIR_GUARDED_BY(mutex_) = 0;
};

}  // namespace weir::internal
