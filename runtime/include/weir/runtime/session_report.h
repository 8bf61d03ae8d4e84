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

// What can be seen of sessions at work.

namespace weir {

inline constexpr std::size_t kDeadLetterReasonsMax = 8;
inline constexpr std::size_t kErrorsMax = 32;  // an array by Errc

// Sessions with something to do, by their records that are fetched and not finished: of each worker
// the first 10,000 that are found.
struct LaneDepths {
  static constexpr std::array<std::uint32_t, 9> kBounds{1, 2, 5, 10, 20, 50, 100, 200, 500};
  // Up to a bound and above the one before; last, above all of them.
  std::array<std::uint64_t, kBounds.size() + 1> lanes{};
  std::uint64_t records = 0;  // of all these

  void add(std::uint32_t depth) {
    std::size_t at = 0;
    while (at < kBounds.size() && depth > kBounds[at]) {
      ++at;
    }
    ++lanes[at];
    records += depth;
  }
  void add(const LaneDepths& other) {
    for (std::size_t i = 0; i < lanes.size(); ++i) {
      lanes[i] += other.lanes[i];
    }
    records += other.records;
  }
};

// Of the whole engine. Lanes and what follows them are as of its last report.
struct SessionSignals {
  std::uint64_t accepted = 0;
  std::uint64_t terminal = 0;
  std::uint64_t replay_skipped = 0;
  std::uint64_t duplicates = 0;
  std::uint64_t gaps_skipped = 0;
  std::uint64_t commits = 0;
  std::uint64_t commit_failures = 0;
  std::uint64_t commit_regressions = 0;  // stays 0
  std::uint64_t order_violations = 0;  // stays 0: records begun behind a later one of their session
  std::uint64_t bytes = 0;             // of fetched blocks that are held
  std::uint64_t spilled = 0;           // records of hot sessions that were left to the log
  std::uint64_t vanished = 0;          // and that it had no longer when their turn came

  std::uint64_t lanes = 0;  // a lane is a session that is known here
  std::uint64_t lanes_ready = 0;
  std::uint64_t lanes_running = 0;
  std::uint64_t lanes_retrying = 0;     // in back-off
  std::uint64_t lanes_dead_letter = 0;  // their record is on its way to the dead-letter topic
  std::uint64_t lanes_created = 0;
  std::uint64_t lanes_evicted = 0;
  std::uint64_t records_behind_failures = 0;
  LaneDepths depths;
  std::uint64_t retries = 0;  // failed attempts that are followed by another
  std::array<std::uint64_t, kErrorsMax> retries_by_error{};  // by Errc
  std::array<std::uint64_t, kDeadLetterReasonsMax>
      dead_letters{};                      // acknowledged, by DeadLetterReason
  std::uint64_t dead_letter_failures = 0;  // writes that are tried again
  bool is_outage = false;  // failures do not count now (session.retry.outage.max.ms)
};

// What a record that is not finished waits for.
enum class RecordState : std::uint8_t {
  kQueued,      // its turn: behind earlier records of its session, or for its worker
  kRunning,     // its handler
  kRetrying,    // its next attempt
  kDeadLetter,  // the dead-letter topic
};
inline constexpr std::size_t kRecordStates = 4;
// "queued", "running", "retrying", "dead_letter".
std::string_view record_state_name(RecordState state);

// A record that is not finished.
struct StuckRecord {
  TopicPartition partition;
  Offset offset;
  Duration age{};  // since it was fetched
  RecordState state = RecordState::kQueued;
  Duration state_age{};                // in that state, at least
  std::optional<std::string> session;  // nullopt: a record without one, or one that was spilled
  std::uint32_t failures = 0;          // attempts that failed
  std::uint32_t behind = 0;            // later records of its session that wait
  std::string cause;                   // of the last failure
};

// Why a partition is not read further; or-ed.
enum class PauseReason : std::uint8_t {
  kHandOver = 1,  // it is handed over, or the program stops
  kWorkers = 2,   // its workers have enough to do
  kStash = 4,     // records for sessions whose lanes are full
  kWindow = 8,    // too many records behind the first one that is not finished
  kBytes = 16,    // session.buffer.bytes.max
  kLanes = 32,    // session.lanes.max
  // A commit comes first: of effects (exactly once), or one that names records that ended a
  // process.
  kUncommitted = 64,
  kSpilled = 128,  // session.spilled.records.max
};
// "stash,window"; empty: none.
std::string pause_reason_names(std::uint8_t reasons);

struct PartitionSignals {
  TopicPartition partition;
  Offset position;         // everything below is finished: what a commit writes
  Offset committed;        // by this owner or the one before
  Offset end = kNoOffset;  // high watermark, also while paused; kNoOffset: unknown
  std::int64_t lag = 0;    // from position to end
  Duration time_lag{};     // since the timestamp of the record at position; 0: it is not here
  std::uint64_t unfinished = 0;
  std::uint64_t finished_ahead = 0;  // finished behind the first unfinished one
  std::uint64_t window_max = 0;      // bound of both together
  std::uint64_t stash = 0;
  std::uint8_t paused = 0;  // PauseReason, or-ed
  Duration paused_time{};   // in all
  Duration gap_age{};       // since the first unfinished record was fetched
  // The longest time of an unfinished record in each RecordState.
  std::array<Duration, kRecordStates> oldest{};
};

// A partition that is assigned but does not run yet.
struct WaitingPartition {
  TopicPartition partition;
  Duration age{};  // since its assignment
  std::string cause;
};

// A session whose records are dead-lettered until it is redriven.
struct QuarantinedSession {
  TopicPartition partition;
  std::optional<std::string> session;  // nullopt: the records without a key
  std::string head;                    // event id of the record that failed
  std::uint64_t records = 0;           // held, including that one
};

// Everything of one moment.
struct SessionReport {
  Timestamp at = 0;    // 0: there was none yet
  Duration silence{};  // since the polling thread last came round
  bool is_closed = false;
  std::uint32_t workers = 0;       // current size of the pool
  std::uint32_t workers_busy = 0;  // workers that are running handlers
  SessionSignals signals;
  std::vector<PartitionSignals> partitions;
  std::vector<StuckRecord> stuck;              // by partition, the first one first
  bool wants_scale_out = false;                // wants_scale_out()
  std::vector<WaitingPartition> waiting = {};  // these are not in `partitions`
  bool is_lease_expired = false;  // no attempt starts until the group confirms the membership
  // Filled by SessionProcessor::status(): the number of quarantined sessions, and those of them
  // that are committed and match the query, at most stuck_max of each partition.
  std::uint64_t sessions_quarantined = 0;
  std::vector<QuarantinedSession> quarantined = {};
};

struct SessionQuery {
  std::size_t stuck_max = 100;              // of each partition
  std::optional<std::string> session = {};  // only its records
  // For a report of now; when there is none by then, the last one is taken.
  Duration wait = std::chrono::milliseconds(250);
};

// More is to be done than workers take, and the processors are busy (`cpu_share` of all of
// them, 0 to 1). Sessions that wait for a retry are no reason: more nodes mend no dependency.
constexpr bool wants_scale_out(std::uint64_t lanes_ready, std::uint32_t workers, double cpu_share) {
  return lanes_ready > std::uint64_t{workers} * 4 && cpu_share > 0.7;
}

}  // namespace weir
