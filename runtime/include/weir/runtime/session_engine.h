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

/// @file
/// The engine that runs sessions in order on worker threads, and its options. Applications normally
/// use it through SessionProcessor.

namespace weir {

/// @cond INTERNAL
namespace internal {
class ReleasePacer;
}
/// @endcond

/// What happens when a session's backlog exceeds its buffer.
enum class HotSession {
  kPause,  ///< The partition pauses, so its other sessions also wait.
  /// The session's waiting records are dropped from memory and reread from the log when they are
  /// due. Other sessions continue.
  kSpill,
  /// Spills a session that delays others, and pauses for a backlog that is general or is handled
  /// quickly. Without SessionEngine::Parts::spill_source, it always pauses.
  kAuto,
};

/// The settings of a session engine. parse_session_options() reads them by name.
struct SessionOptions {
  std::uint32_t workers = 1;  ///< `session.workers`: the number of worker threads.
  /// If false, no threads are started and run_once() runs the handlers. Use this for tests and
  /// simulated time.
  bool has_threads = true;
  RetryPolicy retry;  ///< When failed records are retried, and what happens after that.
  /// `session.crashes.max`: crashes during one record before `session.on.exhausted` applies. 0
  /// means no limit.
  std::uint32_t crashes_max = 3;
  /// `session.null.session=unordered`: records without a key are not ordered among themselves.
  bool has_unordered_null_sessions = false;
  /// `session.lane.records.max`: the most records queued in one lane. Further ones wait in the
  /// partition's stash.
  std::uint32_t lane_records_max = 1'024;
  /// `session.backoff.records.max`: additional records that retrying or slow sessions may queue, so
  /// that other sessions continue.
  std::uint32_t backoff_records_max = 131'072;
  /// `session.stash.records.high`: the stash size at which a partition is paused.
  std::uint32_t stash_records_high = 2'048;
  /// `session.stash.records.low`: the stash size at which the partition is resumed.
  std::uint32_t stash_records_low = 512;
  /// `session.window.records.max`: the number of records, counted from the first unfinished one, at
  /// which a partition is paused.
  std::uint32_t window_records_max = 1U << 22U;
  /// `session.hot`: what happens when a session exceeds its buffer.
  HotSession hot = HotSession::kAuto;

  /// `session.spilled.records.max`: the total number of spilled records at which the partitions of
  /// hot sessions are paused.
  std::uint32_t spilled_records_max = 1U << 22U;
  /// `session.buffer.bytes.max`: the limit on fetched bytes held in memory.
  std::uint64_t buffer_bytes_max = 256U << 20U;
  /// `session.lanes.max`: the most lanes of the pool.
  std::uint32_t lanes_max = 1'000'000;
  /// `session.in.flight.max`: the most concurrent attempts of one worker.
  std::uint32_t running_max = 1'024;
  /// `session.quarantine.max.sessions`: the maximum number of quarantined sessions.
  std::uint32_t quarantine_sessions_max = 10'000;
  /// `session.lane.idle.ms`: how long an idle lane is kept.
  Duration lane_idle = std::chrono::seconds(30);
  /// `session.handler.timeout.ms`: after this time, LaneWorker::cancel() is called once for the
  /// attempt. Zero disables the timeout.
  Duration handler_timeout{};
  /// `session.commit.interval.ms`: the time between commits.
  Duration commit_interval = std::chrono::seconds(1);
  /// `session.commit.records.max`: a commit starts early once this many records have finished since
  /// the last one, and at least as many as are in progress.
  std::uint64_t commit_records_max = 10'000;
  bool writes_lane_map = true;  ///< `session.commit.metadata=map`: commits include a LaneMap.
  /// Identifies how sessions are derived from records; 0 means by key. It must be below 32,768, and
  /// must change when the extractor changes. Otherwise finished records can be attributed to the
  /// wrong session.
  std::uint16_t extractor_id = 0;
  /// `session.gap.timeout.ms`: how long a stuck record may block commits before it is dead-lettered
  /// and skipped. Zero never skips.
  Duration gap_timeout{};
  /// `session.gap.guard`: a stuck record is skipped only if nearly all others have finished and the
  /// offset window is nearly full, or after ten times `gap_timeout`.
  bool has_gap_guard = true;
  /// `session.rebalance.drain.max.ms`: how long a rebalance waits for running handlers. After that,
  /// the next owner may run the same session concurrently.
  Duration drain_max = std::chrono::minutes(10);
  std::uint64_t seed = 1;  ///< The seed for retry jitter.
  /// `session.workers.max`: the pool grows from `workers` to this many threads while handlers
  /// block. 0 disables growth.
  std::uint32_t workers_max = 0;
  /// The idle time after which a surplus thread exits.
  Duration worker_idle = std::chrono::seconds(30);
  /// `session.state.ttl.ms`: a state value that no attempt has read or written for this long is
  /// deleted. Zero keeps it.
  Duration state_ttl{};
  /// `session.rate.max`: the most calls of the handler per second in this instance, retries
  /// included. Zero means no limit.
  double rate_max = 0;
  /// `session.tenant.rate.max`: the same for each tenant.
  double tenant_rate_max = 0;
  /// `session.batch.records.max`: the most records that one call can take. Zero means 100 for an
  /// `in_lanes()` handler that takes a span, and otherwise 1.
  std::uint32_t batch_records_max = 0;
  /// `session.batch.wait.ms`: how long the first record of an idle session waits for more.
  Duration batch_wait{};
};

/// Returns the largest number of threads that run handlers in a pool.
inline std::uint32_t session_workers_max(const SessionOptions& options) {
  return options.has_threads && options.workers_max > options.workers ? options.workers_max
                                                                      : options.workers;
}

/// Returns the longest duration of a handover: `drain_max` for the handlers plus the time for the
/// last commit.
Duration session_hand_over_max(const SessionOptions& options);

/// The result of SessionEngine::Parts::restore.
struct RestoreStep {
  bool is_done = false;        ///< Whether the partition is fully restored.
  bool has_progress = false;   ///< Whether this step made progress.
  std::string remaining = {};  ///< What remains, for log messages and the report.
};

/// Supplies a worker with ready attempts and receives their outcomes.
///
/// Threading: confined to the worker's thread.
class LaneRuns {
 public:
  virtual ~LaneRuns() = default;

  /// Stores the next ready attempt in `attempt`. Returns false if none is ready or the round is
  /// over.
  virtual bool next(Attempt& attempt) = 0;

  /// Reports the outcome of an attempt. An asynchronous handler may do so in a later
  /// LaneWorker::run(), or through SessionEngine::finish().
  virtual void finish(RunId run, Outcome outcome) = 0;

  /// Reports whether a dead-letter record was written.
  virtual void answer_letter(RunId letter, bool ok) = 0;

  /// Returns the time of the current round.
  virtual MonotonicTime now() const = 0;

  /// Reports that the attempt's effects have made SessionEngine::Parts::is_full true. Until it is
  /// false again, the partition starts only the few oldest records that its next commit needs.
  virtual void throttle_partition_of(const Attempt& /*attempt*/) {}

  /// Selects records. It is called with the engine's lock held.
  using RecordFilter = bool (*)(const RecordView&);
  /// Returns whether the attempt's session has a fetched record after Attempt::waiting that passes
  /// `filter` and is not spilled. Any thread can call it until the attempt finishes.
  virtual bool has_queued(RunId /*run*/, RecordFilter /*filter*/) { return false; }
  /// Like has_queued(), with a filter that can keep state. It gets the records in order until it
  /// returns true, and must copy what it needs later.
  virtual bool find_queued(RunId /*run*/,
                           const std::function<bool(const RecordView&)>& /*filter*/) {
    return false;
  }
};

/// Runs the attempts of one worker. Each worker has its own object.
///
/// Threading: called only on the worker's thread, except for signal_attempt_stop().
class LaneWorker {
 public:
  virtual ~LaneWorker() = default;

  /// Runs attempts until LaneRuns::next() returns false, and finishes those that have ended.
  virtual void run(LaneRuns& runs) = 0;

  /// Writes records to the dead-letter topic and reports each result, either at once or later
  /// through SessionEngine::answer_letter(). Success may be reported only when the record is
  /// durable.
  virtual void write(std::span<const DeadLetter> letters, LaneRuns& runs) = 0;

  /// Makes all promoted effects durable. A commit waits for it. After a failure the engine never
  /// commits again, because a later flush might not detect the loss.
  virtual Status flush() { return {}; }

  /// Asks an attempt to stop. The attempt must still be finished.
  virtual void cancel(RunId /*run*/) {}

  /// Receives a function that schedules a call of run(). Any thread may call `waker` until this
  /// object is destroyed. The engine calls set_waker() once, before any other method.
  // NOLINTNEXTLINE(performance-unnecessary-value-param): an override keeps it
  virtual void set_waker(std::function<void()> /*waker*/) {}

  /// Returns when run() must be called again if no event occurs, or `nullopt` for never.
  virtual std::optional<MonotonicTime> next_due() const { return std::nullopt; }

  /// Precedes cancel(), which cannot reach a handler that blocks. Called on any thread with the
  /// engine's lock held, so it should only set an atomic flag.
  virtual void signal_attempt_stop(RunId /*run*/) noexcept {}
};

/// Polls the topics of one group, routes records to sessions, commits offsets and hands partitions
/// over in a rebalance. Handlers run on worker threads and never delay a poll.
///
/// Threading: confined to the polling thread, except for finish(), answer_letter(), wake(),
/// report() and announce_close().
class SessionEngine {
 public:
  /// Creates the LaneWorker with the given index.
  using MakeWorker = std::function<std::unique_ptr<LaneWorker>(std::uint32_t worker)>;

  /// Returns the session of each record of a block. The results borrow from the block.
  using Extractor = std::function<std::vector<NullableBytes>(const RecordBlock&)>;

  /// Returns the tenant of a session, for `session.tenant.rate.max`. It must be quick, because no
  /// handler starts while it runs. An exception stops the program.
  using TenantOf = std::function<std::string(ByteView session)>;

  /// Looks up an offset of a partition, such as its start or its end.
  using StartOffset = std::function<Result<Offset>(const TopicPartition&)>;

  /// Receives a stuck record that was skipped, for reporting.
  using OnGapSkipped = std::function<void(const StuckRecord&)>;

  /// The engine's dependencies and callbacks.
  struct Parts {
    const Clock* clock = nullptr;    ///< The source of time.
    Group* group = nullptr;          ///< The group, which must not have been joined yet.
    RecordSource* source = nullptr;  ///< The source, which must have no assignment.
    /// Creates the workers. They form a pool in which any idle worker takes any ready session, and
    /// open() creates session_workers_max() of them.
    MakeWorker make_worker;
    /// Returns where a partition without a committed offset starts (`auto.offset.reset`).
    StartOffset start_offset;
    /// Returns the high watermark. Lane map entries above it refer to truncated records and are
    /// ignored. If it is empty, lane maps are trusted.
    StartOffset log_end = {};
    /// Derives sessions from records. If it is empty, the key is the session. A custom extractor
    /// needs a SessionOptions::extractor_id.
    Extractor extractor = {};
    /// Called for each skipped gap. If it is empty, skipped gaps are only counted.
    OnGapSkipped on_gap_skipped = {};
    /// Called on the polling thread before the first attempt of a partition. `number` is the
    /// partition's Attempt::partition for the lifetime of the engine. run_once() returns any error.
    std::function<Status(std::uint32_t number, const TopicPartition& partition)> on_assigned = {};
    /// Called when a partition was handed over or lost. A handler that did not end in time may
    /// still be running.
    std::function<void(std::uint32_t number)> on_released = {};
    /// A second source, configured like `source`, that rereads spilled records so that `source`
    /// never seeks. HotSession::kSpill requires it. Without it, a tenant's backlog pauses its
    /// partition.
    RecordSource* spill_source = nullptr;
    StartOffset log_start = {};  ///< Returns the log start offset. HotSession::kSpill requires it.
    /// The path of a file that lists the running records, to detect crash loops. A record that is
    /// repeatedly running when the process exits without close() is first run alone, and then
    /// treated as exhausted (SessionOptions::crashes_max). Only one engine can write the file. An
    /// engine that cannot write it logs a warning and runs without detection. An empty path
    /// disables detection silently.
    std::string running_records = {};
    FileSystem* files = nullptr;  ///< The file system of `running_records`.
    /// Returns a topic's id, so that `running_records` can distinguish a topic that was deleted and
    /// recreated. If it is empty, only names are compared.
    std::function<Result<Uuid>(const std::string& topic)> topic_id = {};
    /// Called in each round. True pauses the partition because too much of its work is uncommitted.
    std::function<bool(std::uint32_t number)> is_full = {};
    /// The size limit of a lane map, if `group` allows more than fits in commit metadata; otherwise
    /// 0.
    std::size_t lane_map_bytes_max = 0;
    /// Returns the CPU utilization since the last call, from 0 to 1. If it is empty, the engine
    /// never suggests scaling out.
    std::function<double()> cpu_share = {};
    /// Creates the writer, which is required. It has its own thread, receives no attempts, and
    /// takes all calls of write() and flush(); its flush() must cover every worker's effects.
    std::function<std::unique_ptr<LaneWorker>()> make_writer = {};
    /// Called after on_assigned with the epoch of the new assignment. An attempt or dead-letter
    /// record with another epoch belongs to an earlier assignment and must have no effect.
    std::function<void(std::uint32_t number, std::uint32_t epoch)> on_epoch = {};
    /// Called between polls after on_assigned, until it is done; only then does the partition run.
    /// It must not wait. If the partition is taken away first, on_released follows.
    std::function<Result<RestoreStep>(std::uint32_t number)> restore = {};
    /// The ownership lease. The engine renews it from Group::assured_time() and starts no attempt
    /// while it is not held. If it is null, the engine uses its own.
    Lease* lease = nullptr;
    /// Called after the flush of a commit. True means that effects still wait for the lease, so the
    /// commit is repeated later.
    std::function<bool()> is_withholding = {};
    /// @cond INTERNAL
    // Brings commits forward at low traffic. If it is null, they follow the interval.
    internal::ReleasePacer* release_pacer = nullptr;
    /// @endcond
    /// Called after on_epoch with the fencing token of the new assignment. If it is set, each
    /// partition's first record waits for a commit that stores the token's generation, so tokens
    /// never fall, and crashes are counted across the group. Otherwise the generation is the
    /// group's.
    std::function<void(std::uint32_t number, FencingToken token)> on_fence = {};
    /// Returns the partition whose token the handlers of partition `number` use. That token is then
    /// also stored before the first record of `number` runs.
    std::function<std::uint32_t(std::uint32_t number)> fence_owner = {};
    /// Returns the group's committed offsets. With on_fence, it lets the failing sessions of other
    /// members count toward an outage. It is called only while sessions are failing.
    std::function<Result<std::vector<PartitionOffset>>()> group_offsets = {};
    /// Does the work that the caller does between calls of run_once(), while a handover waits for
    /// handlers.
    std::function<Status()> while_draining = {};
    /// Whether `group` removes the finished records from a lane map. A partition then starts no
    /// records while its handover waits.
    bool commits_only_prefix = false;
    TenantOf tenant_of = {};  ///< If it is empty, each session is its own tenant.
  };

  /// Creates an engine and joins the group. The objects that `parts` refers to must outlive the
  /// engine.
  ///
  /// Errors: `kInvalidConfig`, and those of Group::join().
  static Result<std::unique_ptr<SessionEngine>> open(const SessionOptions& options, Parts parts,
                                                     std::vector<std::string> topics);
  virtual ~SessionEngine() = default;

  /// Runs one round: group callbacks, finished attempts, commits, and then a poll that waits at
  /// most `timeout` or `commit_interval`, whichever is shorter.
  ///
  /// Errors: those of the group, the source and LaneWorker::flush(); the cause of an
  /// Outcome::stop(), such as `kHandlerThrew`. Call close() after an error. A flush error is
  /// returned by every later call.
  virtual Status run_once(Duration timeout) = 0;

  /// How much work close() finishes.
  enum class Close {
    /// Running attempts finish, and other sessions are served while a long one does. The remaining
    /// records are handled after the next start.
    kDrainRunning,
    kDrainQueued,  ///< All fetched records finish, except those that were spilled.
  };

  /// Stops fetching, drains, waits for dead-letter writes, commits, leaves the group and joins the
  /// workers. It returns within `deadline`, unless a handler or a flush blocks for longer.
  ///
  /// Errors: those of the last commit or of a flush. Uncommitted records are reprocessed after the
  /// next start.
  virtual Status close(Close mode, Duration deadline) = 0;

  /// Reports the outcome of an attempt that did not end in LaneWorker::run(). Thread-safe.
  virtual void finish(RunId run, Outcome outcome) = 0;

  /// Reports whether a dead-letter record was written. Thread-safe.
  virtual void answer_letter(RunId letter, bool ok) = 0;

  /// Makes the workers and the polling thread read the clock again. Thread-safe.
  virtual void wake() = 0;

  /// Returns the engine's counters and gauges.
  virtual SessionSignals signals() const = 0;

  /// Returns at most `count_max` unfinished records per partition, starting with the first.
  virtual std::vector<StuckRecord> stuck(std::size_t count_max) const = 0;

  /// Returns the committable offset of each partition, from memory. Lag computed from it stays
  /// correct while the partition is paused.
  virtual std::vector<std::pair<TopicPartition, Offset>> positions() const = 0;

  /// Returns a full report, which the polling thread collects in its next round and only on
  /// request. Thread-safe. The polling thread itself must set SessionQuery::wait to zero, and
  /// receives the report one round later.
  virtual SessionReport report(const SessionQuery& query) = 0;

  /// Returns when the engine next has work without new input, or `nullopt` for never. Use it with
  /// simulated time.
  virtual std::optional<MonotonicTime> next_due() const = 0;

  /// Announces that close() will follow and must return within `deadline` from now. A rebalance
  /// that waits for handlers inside run_once() then also ends by that time. Thread-safe.
  virtual void announce_close(Duration /*deadline*/) {}

  /// Returns the number of partitions that are assigned but do not run yet.
  virtual std::size_t starting_partitions() const { return 0; }
};

/// Returns the outcome of an attempt whose effects were rejected with `error`. An invalid record is
/// dead-lettered. A timeout or a full disk is retried. After fencing, the record is retried without
/// counting the failure until the partition is released. Any other error stops the program.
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

/// The default exception classifier: it retries the record.
inline Outcome retry_thrown(const std::exception& exception) {
  return Outcome::retry(Error(Errc::kHandlerThrew, exception.what()));
}

template <class Classify>

/// Returns the outcome that `classify` gives the current exception. The record is retried if
/// `classify` throws or if the exception is not a `std::exception`.
///
/// Requires: the call is inside a catch block.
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

/// Finishes an attempt. Its effects are promoted if the outcome is ok, and discarded otherwise.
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

/// Runs each ready attempt through `handler(const Attempt&, E::Scope&) -> Outcome` in its own scope
/// of `effects`, and finishes it with end_attempt(). `classify` maps exceptions to outcomes.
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

/// Calls run_attempts() with retry_thrown() as the classifier.
template <EffectScope E, class Handler>
void run_attempts(LaneRuns& runs, E& effects, Handler& handler) {
  run_attempts(runs, effects, handler, retry_thrown);
}

}  // namespace weir
