#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/lanes.h>
#include <weir/runtime/lease.h>
#include <weir/runtime/retry_policy.h>
#include <weir/runtime/session_report.h>

#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace weir {

// How sessions are bound to workers in an engine without a pool (SessionEngine::Parts::make_writer).
enum class SessionDispatch {
  kLocal,  // all sessions of a partition on one worker: with at least as many partitions as workers
  kSpread,  // sessions over all workers: one partition uses every core
};

// What happens to a partition whose lanes have no room for one of its sessions.
enum class HotSession {
  kPause,  // it pauses; its other sessions wait, too
  // The session's waiting records are left to the log and read again when their turn comes; the
  // others go on.
  kSpill,
};

// The settings of lanes, by their names without `session.`; Kafka's where it has one.
struct SessionOptions {
  std::uint32_t workers = 1;
  // false: no threads, run_once() runs the lanes itself. For tests and simulated time.
  bool has_threads = true;
  SessionDispatch dispatch = SessionDispatch::kLocal;
  RetryPolicy retry;
  std::uint32_t crashes_max = 3;  // processes that a record may end before it is given up; 0: any
  bool has_unordered_null_sessions = false;  // null.session=unordered
  std::uint32_t lane_records_max = 1'024;
  std::uint32_t backoff_records_max = 131'072;  // behind retrying or running records
  std::uint32_t stash_records_high = 2'048;     // a partition's: paused alone
  std::uint32_t stash_records_low = 512;        // and resumed
  std::uint32_t window_records_max = 1U << 22U;
  HotSession hot = HotSession::kPause;
  std::uint32_t spilled_records_max = 1U
                                      << 22U;  // of all hot sessions; then their partitions pause
  std::uint64_t buffer_bytes_max = 256U << 20U;
  std::uint32_t lanes_max = 1'000'000;  // of the pool, or of each bound worker
  std::uint32_t running_max = 1'024;    // a worker's attempts that are open
  std::uint32_t quarantine_sessions_max = 10'000;
  Duration lane_idle = std::chrono::seconds(30);
  Duration handler_timeout{};  // handler.timeout.ms: then LaneWorker::cancel(), once; 0: never
  Duration commit_interval = std::chrono::seconds(1);  // commit.interval.ms
  // So many newly finished ones, and as many as are under way: commit earlier.
  std::uint64_t commit_records_max = 10'000;
  bool writes_lane_map = true;  // commit.metadata=map
  // Changes with how sessions are made, or finished records of one are taken for another's; 0: the
  // keys. Below 32,768.
  std::uint16_t extractor_id = 0;
  Duration gap_timeout{};  // 0: stuck gaps are never skipped
  bool has_gap_guard = true;
  Duration drain_max = std::chrono::seconds(30);  // rebalance.drain.max.ms
  std::uint64_t seed = 1;                         // of the jitter
  // The pool grows from `workers` to this many threads while handlers block. 0: it does not grow.
  std::uint32_t workers_max = 0;
  Duration worker_idle = std::chrono::seconds(30);  // after which a surplus thread exits
  Duration state_ttl{};                             // state.ttl.ms; 0: state never expires
};

// The largest number of threads that run handlers in a pool.
inline std::uint32_t session_workers_max(const SessionOptions& options) {
  return options.has_threads && options.workers_max > options.workers ? options.workers_max
                                                                      : options.workers;
}

// The longest handover: `drain_max` for the handlers, and then the time for the last commit.
Duration session_hand_over_max(const SessionOptions& options);

// The result of SessionEngine::Parts::restore.
struct RestoreStep {
  bool is_done = false;
  bool has_progress = false;
  std::string remaining = {};  // describes what is left, for the log and the report
};

// The attempts that a worker may run now. Threading: the worker's.
class LaneRuns {
 public:
  virtual ~LaneRuns() = default;
  // False: nothing is ready, or the round is over.
  virtual bool next(Attempt& attempt) = 0;
  // Now, or for asynchronous handlers in a later call of run() or by SessionEngine::finish().
  virtual void finish(RunId run, Outcome outcome) = 0;
  virtual void answer_letter(RunId letter, bool ok) = 0;
  virtual MonotonicTime now() const = 0;  // of the round
  // Reports that the attempt's effects have made Parts::is_full true. Until it is false again, the
  // partition starts only the few oldest records that its next commit needs.
  virtual void throttle_partition_of(const Attempt& /*attempt*/) {}
};

// What a worker does with its lanes: one object a worker, called on its thread only.
class LaneWorker {
 public:
  virtual ~LaneWorker() = default;
  // Takes ready attempts until next() says no, and finishes those that ended.
  virtual void run(LaneRuns& runs) = 0;
  // Writes records to the dead-letter topic and answers each, at once or later by
  // SessionEngine::answer_letter(). Ok only once it is durable there.
  virtual void write(std::span<const DeadLetter> letters, LaneRuns& runs) = 0;
  // Makes durable what was promoted so far: a commit waits for it. After one that fails the
  // engine commits nothing any more, since a later one need not know what this one lost.
  virtual Status flush() { return {}; }
  // The attempt should stop; it is finished all the same.
  virtual void cancel(RunId /*run*/) {}
  // Called once, before all else: has run() called soon, from any thread, until the destructor.
  // NOLINTNEXTLINE(performance-unnecessary-value-param): an override keeps it
  virtual void set_waker(std::function<void()> /*waker*/) {}
  // When run() is to be called again without any event; nullopt: never.
  virtual std::optional<MonotonicTime> next_due() const { return std::nullopt; }
  // Precedes cancel(), which cannot reach a handler that blocks. Called on any thread with the
  // engine's lock held, so it should only set an atomic flag.
  virtual void signal_attempt_stop(RunId /*run*/) noexcept {}
};

// Runs the sessions of the topics of one group: polls, routes, commits, hands over. Handlers run on
// the workers' threads and never hold up a poll.
//
// Threading: the polling thread's, but for finish(), answer_letter(), wake(), report() and
// announce_close().
class SessionEngine {
 public:
  using MakeWorker = std::function<std::unique_ptr<LaneWorker>(std::uint32_t worker)>;
  // Sessions of the block's records, borrowing from the block.
  using Extractor = std::function<std::vector<NullableBytes>(const RecordBlock&)>;
  // Of a partition: where it starts without a committed offset (auto.offset.reset), or where it
  // ends.
  using StartOffset = std::function<Result<Offset>(const TopicPartition&)>;
  // What was given up, for people.
  using OnGapSkipped = std::function<void(const StuckRecord&)>;

  struct Parts {
    const Clock* clock = nullptr;
    Group* group = nullptr;          // not joined yet
    RecordSource* source = nullptr;  // without an assignment
    MakeWorker make_worker;
    StartOffset start_offset;
    // High watermark: what a lane map says above it is about records that a truncation took away.
    // None: it is taken at its word.
    StartOffset log_end = {};
    Extractor extractor = {};          // none: the keys; another one: with an extractor_id
    OnGapSkipped on_gap_skipped = {};  // none: only counted
    // Of the polling thread. Before the first attempt of a partition; `number` is what
    // Attempt::partition says of it as long as the engine lives. An error is one of run_once().
    std::function<Status(std::uint32_t number, const TopicPartition& partition)> on_assigned = {};
    // Handed over or lost. A handler that did not end in time may still run.
    std::function<void(std::uint32_t number)> on_released = {};
    // HotSession::kSpill needs both: a second source that reads as the first one does, so that the
    // first is never moved, and where a partition's log begins.
    RecordSource* spill_source = nullptr;
    StartOffset log_start = {};
    // The file that holds the records that run now. One during which the process ended without
    // close() again and again is given up (crashes_max); before that it runs alone once. One engine
    // writes it; another, or a file that cannot be written, goes without, with a warning.
    // Empty: so does this one, without.
    std::string running_records = {};
    FileSystem* files = nullptr;
    // Of a topic, for that file: one that was deleted and made again has other records. None: the
    // name is all that is known.
    std::function<Result<Uuid>(const std::string& topic)> topic_id = {};
    // Asked each round: true pauses the partition, since too much of it waits for a commit.
    std::function<bool(std::uint32_t number)> is_full = {};
    // Of a lane map, when `group` has more room for it than a commit's metadata; 0: it has not.
    std::size_t lane_map_bytes_max = 0;
    // Of the machine's processors, since the last call, 0 to 1. None: no hint to scale out.
    std::function<double()> cpu_share = {};
    // If set, the workers form a pool in which any idle worker takes any ready session. open()
    // creates session_workers_max() of them. The writer has its own thread, receives no attempts,
    // and takes all calls of write() and flush(); its flush() must cover every worker's effects.
    // If unset, sessions are bound to workers (SessionDispatch) and a commit waits for each worker.
    std::function<std::unique_ptr<LaneWorker>()> make_writer = {};
    // Called after on_assigned with the epoch of the new assignment. An attempt or dead-letter
    // record with another epoch belongs to an earlier assignment and must have no effect.
    std::function<void(std::uint32_t number, std::uint32_t epoch)> on_epoch = {};
    // Called between polls after on_assigned, until it is done; only then does the partition run.
    // It must not wait. If the partition is taken away first, on_released follows.
    std::function<Result<RestoreStep>(std::uint32_t number)> restore = {};
    // The engine renews it from Group::assured_time() and starts no attempt while it is not held.
    // Null: the engine has one of its own.
    Lease* lease = nullptr;
    // Asked after the flush of a commit. True: effects still wait for the lease, so the commit is
    // repeated later.
    std::function<bool()> is_withholding = {};
  };

  // Joins the group. `parts` outlive the engine.
  static Result<std::unique_ptr<SessionEngine>> open(const SessionOptions& options, Parts parts,
                                                     std::vector<std::string> topics);
  virtual ~SessionEngine() = default;

  // One round: the group's callbacks, what the workers finished, commits, then a poll of at most
  // `timeout` (commit_interval at most). Errors: those of group, source and flush; kHandlerThrew
  // and others as a handler's kStop gave them. After an error: close(); that of a flush comes
  // again each time.
  virtual Status run_once(Duration timeout) = 0;

  enum class Close {
    kDrainRunning,  // what runs ends; what waits is handled after the next start
    kDrainQueued,   // everything that was fetched runs to its end, but for what was spilled
  };
  // Stops intake, drains, waits for dead letters, commits, leaves, joins the workers (2.14). Ends
  // `deadline` from now at the latest but for one handler or flush that does not return: then when
  // it does. Errors: of the last commit or a flush; what was not committed is repeated after the
  // next start.
  virtual Status close(Close mode, Duration deadline) = 0;

  // The outcome of an attempt that did not end in run(). Thread-safe.
  virtual void finish(std::uint32_t worker, RunId run, Outcome outcome) = 0;
  virtual void answer_letter(std::uint32_t worker, RunId letter, bool ok) = 0;
  // Workers and poll look at the clock again. Thread-safe.
  virtual void wake() = 0;

  virtual SessionSignals signals() const = 0;
  // Unfinished records one by one, the first of each partition first; at most `count_max` a
  // partition.
  virtual std::vector<StuckRecord> stuck(std::size_t count_max) const = 0;
  // How far the group has come: the committed value in memory, for lag that stays right while
  // paused.
  virtual std::vector<std::pair<TopicPartition, Offset>> positions() const = 0;
  // All of these and the lanes, gathered by the polling thread when it comes round; costs nothing
  // until somebody asks. Thread-safe; the polling thread asks with SessionQuery::wait = 0 and has
  // the answer a round later.
  virtual SessionReport report(const SessionQuery& query) = 0;
  // When something is due next without any input; nullopt: never. For simulated time.
  virtual std::optional<MonotonicTime> next_due() const = 0;
  // Says that close() will follow and must end `deadline` from now. A rebalance that waits for
  // handlers inside run_once() then ends by that time too. Thread-safe.
  virtual void announce_close(Duration /*deadline*/) {}
  // The number of partitions that are assigned but do not run yet.
  virtual std::size_t starting_partitions() const { return 0; }
};

// What becomes of an attempt whose effects were refused. What trying again cannot help is a dead
// letter; what is not the attempt's fault is none: a partition that was handed over waits for its
// end, a log that refuses everything ends the program.
inline Outcome refused(Error error) {
  switch (error.code()) {
    case Errc::kRecordTooLarge:
    case Errc::kInvalidRecord:
    case Errc::kInvalidTimestamp:
      return Outcome::dead(std::move(error));
    case Errc::kTimedOut:
    case Errc::kNoSpace:
      return Outcome::retry(std::move(error));
    case Errc::kFenced: {
      Outcome outcome = Outcome::retry(std::move(error));
      outcome.is_counted = false;
      return outcome;
    }
    default:
      return Outcome::stop(std::move(error));
  }
}

// The classifier of those who have none: a handler that throws is tried again.
inline Outcome retry_thrown(const std::exception& exception) {
  return Outcome::retry(Error(Errc::kHandlerThrew, exception.what()));
}

// What `classify` makes of what a handler has thrown; one that throws itself is no reason to end.
// Requires: within the catch block.
template <class Classify>
Outcome outcome_of_thrown(const Classify& classify) {
  try {
    throw;
  } catch (const std::exception& exception) {
    try {
      return classify(exception);
    } catch (...) {
      return Outcome::retry(
          Error(Errc::kHandlerThrew,
                std::string(exception.what()) + " (and what classifies exceptions threw, too)"));
    }
  } catch (...) {
    return Outcome::retry(Error(Errc::kHandlerThrew, "a handler threw no std::exception"));
  }
}

// Ends an attempt: its effects count when the outcome is ok, and go otherwise.
template <EffectScope E>
void end_attempt(LaneRuns& runs, E& effects, typename E::Scope scope, RunId run, Outcome outcome) {
  if (outcome.kind == Outcome::Kind::kOk) {
    if (Status promoted = effects.promote(std::move(scope)); !promoted.ok()) {
      outcome = refused(std::move(promoted).error());
    }
  } else {
    effects.discard(std::move(scope));
  }
  runs.finish(run, std::move(outcome));
}

// Runs ready attempts through `handler(const Attempt&, E::Scope&) -> Outcome`, each in a scope of
// `effects`: promoted when it is ok, discarded otherwise. A handler that throws is tried again, or
// what `classify` makes of the exception.
template <EffectScope E, class Handler, class Classify>
void run_attempts(LaneRuns& runs, E& effects, Handler& handler, const Classify& classify) {
  Attempt attempt;
  while (runs.next(attempt)) {
    typename E::Scope scope = effects.begin_attempt(attempt);
    Outcome outcome;
    try {
      outcome = handler(std::as_const(attempt), scope);
    } catch (...) {
      outcome = outcome_of_thrown(classify);
    }
    end_attempt(runs, effects, std::move(scope), attempt.run, std::move(outcome));
  }
}
template <EffectScope E, class Handler>
void run_attempts(LaneRuns& runs, E& effects, Handler& handler) {
  run_attempts(runs, effects, handler, retry_thrown);
}

}  // namespace weir
