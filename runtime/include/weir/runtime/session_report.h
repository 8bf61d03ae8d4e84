#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/types.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// @file
/// Counters and status reports of a session engine.

namespace weir {

/// The size of arrays indexed by DeadLetterReason.
inline constexpr std::size_t kDeadLetterReasonsMax = 8;

/// The size of arrays indexed by Errc.
inline constexpr std::size_t kErrorsMax = 32;

/// A histogram of active sessions by their number of fetched, unfinished records. It samples the
/// first 10,000 sessions.
struct LaneDepths {
  /// The inclusive upper bounds of the buckets.
  static constexpr std::array<std::uint32_t, 9> kBounds{1, 2, 5, 10, 20, 50, 100, 200, 500};
  /// The sessions in each bucket, not cumulative. The last bucket is above all bounds.
  std::array<std::uint64_t, kBounds.size() + 1> lanes{};
  std::uint64_t records = 0;  ///< The total records of these sessions.

  /// Counts a session with `depth` records.
  void add(std::uint32_t depth) {
    std::size_t at = 0;
    while (at < kBounds.size() && depth > kBounds[at]) {
      ++at;
    }
    ++lanes[at];
    records += depth;
  }
};

/// The counters and gauges of a whole engine. `lanes` and the fields after it are as of the
/// engine's last report.
struct SessionSignals {
  std::uint64_t accepted = 0;         ///< Records accepted from the source.
  std::uint64_t terminal = 0;         ///< Records finished.
  std::uint64_t replay_skipped = 0;   ///< Records skipped because a previous owner finished them.
  std::uint64_t duplicates = 0;       ///< Fetched records that had already been accepted.
  std::uint64_t gaps_skipped = 0;     ///< Stuck records skipped after the gap timeout.
  std::uint64_t commits = 0;          ///< Offset commits.
  std::uint64_t commit_failures = 0;  ///< Failed offset commits.
  std::uint64_t commit_regressions = 0;  ///< Commits that would move backward; always 0.
  /// Records started after a later record of their session; always 0.
  std::uint64_t order_violations = 0;
  std::uint64_t bytes = 0;    ///< Bytes of fetched blocks held in memory.
  std::uint64_t spilled = 0;  ///< Records of hot sessions that were spilled.
  /// Spilled records that were no longer in the log when they were due.
  std::uint64_t vanished = 0;

  std::uint64_t lanes = 0;                    ///< Lanes, one for each session in memory.
  std::uint64_t lanes_ready = 0;              ///< Lanes waiting for a worker.
  std::uint64_t lanes_running = 0;            ///< Lanes with a running attempt.
  std::uint64_t lanes_retrying = 0;           ///< Lanes in backoff.
  std::uint64_t lanes_dead_letter = 0;        ///< Lanes waiting for a dead-letter write.
  std::uint64_t lanes_created = 0;            ///< Lanes created.
  std::uint64_t lanes_evicted = 0;            ///< Idle lanes evicted.
  std::uint64_t records_behind_failures = 0;  ///< Records waiting behind failed records.
  LaneDepths depths;                          ///< The queue lengths of the lanes.
  std::uint64_t retries = 0;                  ///< Failed attempts that are retried.
  std::array<std::uint64_t, kErrorsMax> retries_by_error{};  ///< Retries, indexed by Errc.

  /// Acknowledged dead-letter records, indexed by DeadLetterReason.
  std::array<std::uint64_t, kDeadLetterReasonsMax> dead_letters{};
  std::uint64_t dead_letter_failures = 0;  ///< Failed dead-letter writes, which are retried.
  /// Whether failures are currently not counted (`session.retry.outage.max.ms`).
  bool is_outage = false;
};

/// What an unfinished record is waiting for.
enum class RecordState : std::uint8_t {
  kQueued,      ///< Earlier records of its session, or a worker.
  kRunning,     ///< Its handler.
  kRetrying,    ///< Its next attempt.
  kDeadLetter,  ///< The write to the dead-letter topic.
};

/// The number of RecordState values.
inline constexpr std::size_t kRecordStates = 4;

/// Returns `queued`, `running`, `retrying` or `dead_letter`.
std::string_view record_state_name(RecordState state);

/// An unfinished record.
struct StuckRecord {
  TopicPartition partition;                  ///< Its partition.
  Offset offset;                             ///< Its offset.
  Duration age{};                            ///< The time since it was fetched.
  RecordState state = RecordState::kQueued;  ///< What it is waiting for.
  Duration state_age{};                      ///< A lower bound on its time in that state.
  std::optional<std::string> session;  ///< Its session; `nullopt` if it has none or was spilled.
  std::uint32_t failures = 0;          ///< Its failed attempts.
  std::uint32_t behind = 0;            ///< Later records of its session that are waiting.
  std::string cause;                   ///< The cause of its last failure.
  /// The time until its next attempt, or the next write of its dead letter, if one is scheduled.
  std::optional<Duration> retry_in = {};
};

/// Bit flags that say why a partition is paused.
enum class PauseReason : std::uint8_t {
  kHandOver = 1,  ///< It is being handed over, or the program is stopping.
  kWorkers = 2,   ///< Its workers are saturated.
  kStash = 4,     ///< Too many records are waiting for full lanes.
  kWindow = 8,    ///< Too many records follow the first unfinished one.
  kBytes = 16,    ///< `session.buffer.bytes.max` is reached.
  kLanes = 32,    ///< `session.lanes.max` is reached.
  /// It is waiting for a commit, either of exactly-once effects or of the crash counts of its
  /// records.
  kUncommitted = 64,
  kSpilled = 128,  ///< `session.spilled.records.max` is reached.
};

/// Returns the names of the PauseReason flags, such as `stash,window`; empty if none is set.
std::string pause_reason_names(std::uint8_t reasons);

/// The progress of one partition.
struct PartitionSignals {
  TopicPartition partition;  ///< The partition.
  Offset position;           ///< The offset to commit: all records below it are finished.
  Offset committed;          ///< The offset committed by this owner or the previous one.
  /// The high watermark, updated even while paused; `kNoOffset` if it is unknown.
  Offset end = kNoOffset;
  std::int64_t lag = 0;  ///< The distance from `position` to `end`.
  /// The age of the timestamp of the record at `position`; zero if that record is not in memory.
  Duration time_lag{};
  std::uint64_t unfinished = 0;      ///< Fetched records that are not finished.
  std::uint64_t finished_ahead = 0;  ///< Finished records after the first unfinished one.
  std::uint64_t window_max = 0;      ///< The limit on `unfinished` plus `finished_ahead`.
  std::uint64_t stash = 0;           ///< Records waiting because their lanes are full.
  std::uint8_t paused = 0;           ///< The PauseReason flags.
  Duration paused_time{};            ///< The total time paused.
  Duration gap_age{};                ///< The time since the first unfinished record was fetched.
  /// The longest time that an unfinished record has been in each RecordState.
  std::array<Duration, kRecordStates> oldest{};
};

/// A partition that is assigned but does not run yet.
struct WaitingPartition {
  TopicPartition partition;  ///< The partition.
  Duration age{};            ///< The time since its assignment.
  std::string cause;         ///< What it is waiting for.
};

/// A session whose records are dead-lettered until it is redriven.
struct QuarantinedSession {
  TopicPartition partition;            ///< The session's partition.
  std::optional<std::string> session;  ///< The session; `nullopt` for the records without a key.
  std::string head;                    ///< The event id of the record that failed.
  std::uint64_t records = 0;           ///< The records held, including that one.
};

/// A snapshot of an engine's state.
struct SessionReport {
  Timestamp at = 0;                          ///< When it was taken; 0 if there is no snapshot yet.
  Duration silence{};                        ///< The time since the polling thread's last round.
  bool is_closed = false;                    ///< Whether the engine is closed.
  std::uint32_t workers = 0;                 ///< The current size of the pool.
  std::uint32_t workers_busy = 0;            ///< Workers that are running handlers.
  SessionSignals signals;                    ///< The engine's counters and gauges.
  std::vector<PartitionSignals> partitions;  ///< The running partitions.
  std::vector<StuckRecord> stuck;            ///< Unfinished records by partition, earliest first.
  bool wants_scale_out = false;  ///< The result of `weir::wants_scale_out` for this snapshot.
  /// Assigned partitions that are not in `partitions` yet.
  std::vector<WaitingPartition> waiting = {};
  /// If true, no attempt starts until the group confirms the membership.
  bool is_lease_expired = false;
  /// The number of quarantined sessions. SessionProcessor::status() sets it.
  std::uint64_t sessions_quarantined = 0;
  /// The quarantined sessions that are committed and match the query, at most
  /// SessionQuery::stuck_max per partition. SessionProcessor::status() sets it.
  std::vector<QuarantinedSession> quarantined = {};
};

/// Selects the contents of a SessionReport.
struct SessionQuery {
  std::size_t stuck_max = 100;              ///< The most unfinished records to list per partition.
  std::optional<std::string> session = {};  ///< If set, only this session's records are listed.
  /// How long to wait for a fresh report. After that, the previous one is returned.
  Duration wait = std::chrono::milliseconds(250);
};

/// Returns whether more instances would help: more sessions are ready than the workers can take,
/// and the processors are busy. `cpu_share` is their utilization, from 0 to 1. Sessions in backoff
/// do not count, because more instances do not repair a failing dependency.
constexpr bool wants_scale_out(std::uint64_t lanes_ready, std::uint32_t workers, double cpu_share) {
  return lanes_ready > std::uint64_t{workers} * 4 && cpu_share > 0.7;
}

}  // namespace weir
