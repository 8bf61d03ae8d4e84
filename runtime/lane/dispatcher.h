#pragma once

#include "runtime/lane/commit_tracker.h"
#include "runtime/lane/crash_watch.h"
#include "runtime/lane/flood_watch.h"
#include "runtime/lane/held_blocks.h"
#include "runtime/lane/held_records.h"
#include "runtime/lane/lane_map_window.h"
#include "runtime/lane/lane_messages.h"
#include "runtime/lane/spilled_sessions.h"
#include "runtime/lane/suspect_turns.h"
#include "runtime/lane/tenant_backlogs.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/finished_records.h>

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// The bit above says something else.
inline constexpr std::uint16_t kExtractorsMax = kUnorderedNullSessions;

struct DispatchOptions {
  bool has_unordered_null_sessions = false;  // records without a key wait for nobody
  std::size_t window_max = 1U << 22U;        // records of a partition that a commit may wait for
  std::uint64_t bytes_max = 256U << 20U;     // of all blocks held; exceeded by one poll at most
  std::uint32_t batches_max = 4;             // messages under way to the pool
  bool spills_hot = false;                   // as the workers' LaneOptions say
  std::size_t spilled_max = 1U << 22U;  // records left to the log; exceeded by one poll at most
  std::uint32_t refill_records = 512;   // read again at once
  bool writes_lane_map = true;
  std::size_t lane_map_bytes_max = 0;  // 0: what a commit's metadata takes
  bool keeps_batches_whole = false;    // see LaneMapWindow
  std::uint16_t extractor = 0;  // names how sessions are made of records; below kExtractorsMax
  Duration commit_interval = std::chrono::seconds(1);
  std::uint64_t commit_records = 10'000;
  Duration gap_timeout{};  // 0: never skipped
  bool has_gap_guard = true;
  // Of SuspectTurns.
  Duration alone_max = std::chrono::seconds(1);
  Duration turn_max = std::chrono::minutes(1);
  // See TenantBacklogs. The workers' lanes must not stash records.
  bool spills_tenants = false;
  std::function<std::string(ByteView)> tenant_of = {};  // empty: each session is a tenant
  std::uint32_t lanes_max = 1'000'000;
  std::uint64_t backlog_bytes_max = UINT64_MAX;  // see backlog_bytes(); as spilled_max
};

struct PauseChange {
  std::uint32_t partition = 0;
  bool is_paused = false;
};

struct PartitionCommit {
  std::uint32_t partition = 0;
  std::uint32_t epoch = 0;
  std::uint64_t version = 0;  // of the tracker, from the same moment
  CommittedOffset offset;
  std::map<Offset, std::uint8_t> crashes;  // that its metadata names
  bool may_have_map = false;               // refused as too large: without it, it may pass
};

enum class CommitResult : std::uint8_t {
  kOk,
  kRetry,             // rebalance in progress, time-out: stays dirty
  kMetadataTooLarge,  // again at once, without lane map
  kFenced,            // the partitions are lost: the caller calls lost() for them
};

// An operational error that somebody must see.
struct SkippedGap {
  std::uint32_t partition = 0;
  Offset offset;
  Duration age{};
  std::optional<std::string> session = {};
};

struct DispatchCounters {
  std::uint64_t accepted = 0;
  std::uint64_t duplicates = 0;
  std::uint64_t replay_skipped = 0;  // finished by a former owner
  std::uint64_t terminal = 0;
  std::uint64_t discarded = 0;     // handed to the next owner
  std::uint64_t stale = 0;         // completions of an epoch that ended
  std::uint64_t gate_dropped = 0;  // fetched for a partition that is not open
  std::uint64_t maps_ignored = 0;  // Another base, extractor or writer
  std::uint64_t maps_dropped = 0;
  std::uint64_t gaps_skipped = 0;
  std::uint64_t commit_regressions = 0;  // must stay 0
  std::uint64_t order_violations = 0;    // R1; must stay 0
  std::uint64_t spilled = 0;             // records that were left to the log
  std::uint64_t vanished = 0;            // and that it had no longer when their turn came
};

// Tier one, a pure state machine: accepts fetched records, gives them to the LanePool, collects what
// became of them and says what may be committed. It owns every fetched block until nobody reads it.
//
// Inputs are the calls below; outputs are messages(), pauses(), gaps() and what begin_commit()
// returns, which the driver takes after each round.
//
// Ordering:  messages are delivered in order, and so are reports.
// Bounds:    a partition whose window is full or whose stash is high keeps the rest of its blocks,
//            in order, and is paused alone. So does each while batches_max messages are under way.
//            Bytes: above three quarters the partitions above their share, at bytes_max all.
//            With spills_hot a session that its lane has no room for is left to the log first;
//            partitions that have one pause at spilled_max. So do those with a tenant's backlog.
// Threading: confined to the polling thread.
class Dispatcher {
 public:
  explicit Dispatcher(const DispatchOptions& options);

  // --- assignment (2.6) ---------------------------------------------------------------------
  // `number` names one topic partition for the dispatcher's whole life. Reads
  // `committed.metadata`; what it cannot use is counted and not used (E3). `log_end`: records at or
  // above it are new (E4); kNoOffset: unknown. `id`: names the partition in every process.
  // Requires: not assigned.
  void assign(std::uint32_t number, const CommittedOffset& committed, std::int32_t generation,
              Offset log_end, std::uint64_t id = 0);
  // Makes the partition's commits store `generation`, its failing sessions and, with `crashes`, a
  // CrashWatch. No record runs before the first of them. Requires: just assigned.
  void claim(std::uint32_t number, std::int32_t generation, Offset log_end,
             const std::optional<CrashWatch::Options>& crashes);
  // Makes that commit due, so that an idle partition needs none. False: it was not needed.
  bool demand_claim(std::uint32_t number);
  // The partition's further commits are those of a clean handover.
  void resign(std::uint32_t number);
  // Records wait for a commit that is due now, or for run_suspects() to begin one shortly.
  bool is_waiting() const;
  // Records that ran when processes ended, and how often. No record of the partition runs
  // before a commit has named those that the committed offset did not, as many as it can: see
  // PartitionCommit::crashes. Requires: just assigned.
  void suspect(std::uint32_t number, const std::map<Offset, std::uint8_t>& crashes);
  // Such a commit is still to come.
  bool awaits_commit(std::uint32_t number) const { return partitions_[number].awaits_commit; }
  // Gives those that wait to run alone their turn. After reports were taken, and now and then.
  void run_suspects(MonotonicTime now);
  // Workers hold still for one; their reports are waited for.
  bool holds_workers() const { return turns_.are_held(); }
  // When run_suspects() has something to do although nobody reports; nullopt: never.
  std::optional<MonotonicTime> next_due() const { return turns_.next_due(); }
  // Closes the gate and lets the workers drain; is_drained() follows. Blocks not dispatched go.
  enum class Drain { kRunning, kQueued };
  void drain(std::uint32_t number, Drain drain);
  bool is_drained(std::uint32_t number) const;
  // Ends the epoch: what is not terminal belongs to the next owner. After drain() and the final
  // commit, at its deadline, or at once when the partition is lost.
  void release(std::uint32_t number);
  bool is_assigned(std::uint32_t partition) const;
  // Whether any partition is assigned and not draining.
  bool has_open_partition() const;
  std::uint32_t epoch(std::uint32_t partition) const { return partitions_[partition].epoch; }

  // --- records ------------------------------------------------------------------------------
  // `sessions`: of each record, borrowing from the block; empty: the keys.
  void offer(std::uint32_t number, RecordBlock block, std::vector<NullableBytes> sessions,
             MonotonicTime now);
  // The pool's report, cleared by the call.
  void take(ShardReport& report, MonotonicTime now);
  // Messages for the pool, in order, since the last call.
  std::vector<ShardMessage> messages();
  // Gives a vector's memory back for the next message.
  void recycle(std::vector<Delivery> records);
  // Its effects wait for a commit and are too many: nothing more of it is dispatched.
  void hold(std::uint32_t number, bool is_held, MonotonicTime now);
  bool is_throttled(std::uint32_t number) const { return partitions_[number].is_throttled; }
  // Partitions to pause or resume since the last call, each at most once.
  std::vector<PauseChange> pauses();

  // --- hot sessions (2.10 b) --------------------------------------------------------------------
  // For session.hot=auto: asks for spills in partitions that hold more than `backlog_min` records,
  // or too many bytes. True: call it again within FloodWatch::kInterval.
  bool watch_floods(std::size_t backlog_min, MonotonicTime now);
  // Records whose session wants them and that only the log has; nullopt: none.
  std::optional<Refill> next_refill();
  // What became of them: `block` has those that the log still has, and `sessions` theirs as in
  // offer(); the others are finished, as gaps. Offsets that were not looked for are taken out of
  // `refill` before and come again.
  void refill(const Refill& refill, RecordBlock block, std::vector<NullableBytes> sessions,
              MonotonicTime now);
  // Records that are left to the log.
  std::size_t spilled() const;
  // With spills_tenants, the memory that keeps track of them and of the records between them.
  std::uint64_t backlog_bytes() const;
  // Returns, once, a partition whose tenants wait for a backlog, because it has reached a limit.
  std::optional<std::uint32_t> take_overrun() { return std::exchange(overrun_, std::nullopt); }

  // --- commits (2.3) ------------------------------------------------------------------------
  bool is_commit_due(MonotonicTime now) const;
  // One snapshot of every partition that changed, or of `only`; empty: nothing to do. The caller
  // makes durable what was promoted before the call, then commits, then calls finish_commit().
  // Requires: no commit is in flight.
  std::vector<PartitionCommit> begin_commit(MonotonicTime now,
                                            std::span<const std::uint32_t> only = {});
  // `took`: how long the offsets were written; finished records bring no commit forward before ten
  // times that has passed, so that commits take a tenth of the time at most.
  void finish_commit(CommitResult result, Duration took = {});
  bool has_commit_in_flight() const { return !in_flight_.empty(); }
  // Partition time and operator times, written at every commit.
  CommitMetadata& times(std::uint32_t partition) { return partitions_[partition].times; }

  // --- stuck gaps (2.8) and signals -----------------------------------------------------------
  void check_gaps(MonotonicTime now);
  std::vector<SkippedGap> gaps() { return std::exchange(gaps_, {}); }
  std::vector<CommitTracker::Unfinished> stuck(std::uint32_t partition, std::size_t count) const;
  // Requires: it is assigned.
  std::uint8_t pause_reasons(std::uint32_t partition) const {
    return pause_reasons(partitions_[partition]);
  }
  // Finds records in the blocks that are held now. Valid until the next call that is not const.
  HeldRecords held_records() const { return HeldRecords(blocks_); }

  // --- outages --------------------------------------------------------------------------------
  // Whether commits report failing sessions, and how many one of another member reports.
  bool has_failing() const;
  static std::uint32_t failing_in(const CommittedOffset& committed);
  void set_failing_elsewhere(std::uint32_t sessions);

  const std::optional<Error>& stop_cause() const { return stop_; }
  const CommitTracker& tracker(std::uint32_t partition) const {
    return *partitions_[partition].tracker;
  }
  Offset acked(std::uint32_t partition) const { return partitions_[partition].acked; }
  std::uint64_t bytes() const { return blocks_.bytes(); }
  // How much more may be fetched before everything pauses.
  std::uint64_t bytes_left() const {
    return blocks_.bytes() < options_.bytes_max ? options_.bytes_max - blocks_.bytes() : 0;
  }
  std::size_t blocks() const { return blocks_.live(); }
  const DispatchCounters& counters() const { return counters_; }

 private:
  enum class State : std::uint8_t { kUnassigned, kOpen, kDraining };
  enum class Claim : std::uint8_t { kUnused, kIdle, kDemanded, kCommitted };
  struct Pending {
    std::uint32_t block = 0;
    std::uint32_t next = 0;  // record
  };
  // A session whose handler is still running although its record was skipped.
  struct Blocked {
    std::uint64_t session_hash = 0;
    std::uint32_t seq = 0;  // of that record
    MonotonicTime since{};
    MonotonicTime asked_at{};  // of the last kSkipBlocked
  };
  struct Partition {
    State state = State::kUnassigned;
    std::uint32_t epoch = 0;
    std::unique_ptr<CommitTracker> tracker;  // assigned only
    std::optional<FinishedRecords> finished;
    std::deque<Pending> pending;
    bool is_pressed = false;   // its stash is high
    bool has_drained = false;  // the pool has answered drain()
    std::uint64_t bytes = 0;
    bool is_paused = false;  // what the driver was told
    bool is_window_full = false;
    bool is_over_bytes = false;
    bool is_held = false;
    bool is_throttled = false;  // its lanes start only admitted records
    std::uint64_t admitted_end = 0;
    CommitMetadata times;
    Offset acked = kNoOffset;
    std::string acked_metadata;
    std::uint64_t acked_version = 0;
    std::uint64_t newly_terminal = 0;
    bool drops_map = false;                           // for the next commit
    std::map<std::uint64_t, std::uint16_t> failures;  // noted attempts, by seq
    std::map<Offset, std::uint8_t> crashes;           // of records that are not finished
    bool awaits_commit = false;                       // that names them
    SpilledSessions spilled;
    FloodWatch floods;
    LaneMapWindow mapped;
    std::vector<Blocked> blocked;         // at most one for each running attempt
    std::uint64_t progress_version = 0;   // of the tracker: needs a commit even if nothing changed
    std::uint64_t stuck = UINT64_MAX;     // seq of the first unfinished record
    MonotonicTime stuck_since{};          // it is the first: those before it are no fault of its
    std::uint64_t skipping = UINT64_MAX;  // seq that was asked to be skipped
    MonotonicTime skipping_since{};
    Claim claim = Claim::kUnused;
    bool has_resigned = false;
    std::uint64_t demanded_version = 0;  // of the tracker: its commit is due at once
    std::unique_ptr<CrashWatch> watch;   // may be null
    std::optional<std::pair<Offset, MonotonicTime>> at_gate;  // of the watch: which, since when
    std::set<std::uint64_t> failing;  // seqs whose last failure was unrelieved

    bool demands_commit() const { return acked_version < demanded_version; }
    bool awaits_claim() const { return claim == Claim::kIdle || claim == Claim::kDemanded; }
  };

  void send_command(const ShardCommand& command);
  void command_workers(std::uint32_t number, ShardCommand::Kind kind, std::uint32_t seq = 0);
  void update_throttle(std::uint32_t number);
  void pump(std::uint32_t number, MonotonicTime now);
  // False: no room; what is left stays pending.
  bool dispatch(std::uint32_t number, Pending& pending, MonotonicTime now);
  bool exceeds_lane_map(const Partition& partition, const HeldBlock& held,
                        std::uint32_t index) const;
  void route(std::uint32_t number, Partition& partition, HeldBlock& held, const Pending& pending);
  // Where the next records go.
  std::vector<Delivery>& outgoing();
  NullableBytes session_of(const HeldBlock& held, std::uint32_t index, std::uint64_t* hash) const;
  void drop_block(std::uint32_t id);
  void drop_pending(Partition& partition);
  void complete(const Completion& completion, MonotonicTime now);
  void finish_record(const Completion& completion, MonotonicTime now);
  // What former owners know of the record; true when one of them finished it.
  bool recall(Partition& partition, std::uint64_t seq, Delivery& delivery);
  void note_skip(const Completion& completion, std::uint64_t seq, MonotonicTime now);
  void take_note(const AttemptNote& note, MonotonicTime now);
  void take_notes(const ShardReport& report, MonotonicTime now);
  std::uint8_t pause_reasons(const Partition& partition) const;
  void update_bytes_pause(Partition& partition);
  void send(HeldBlock& held, const Delivery& delivery);

  // dispatcher_spill.cc
  // True: the record's session is left to the log, and so is the record.
  bool hold_back(Partition& partition, std::uint64_t seq, std::uint64_t hash);
  void take_spilled(const Completion& completion);
  void take_hunger(const Hunger& hunger);
  void want(std::uint32_t number, std::uint64_t hash);
  std::optional<Refill> next_session_refill();
  std::optional<Refill> next_tenant_refill();
  // These deliver what `block` has of the refill.
  void refill_session(const Refill& refill, std::uint32_t block);
  void refill_tenant(const Refill& refill, std::uint32_t block);
  // The waiting record `seq` is `index` of `block`; null: the log has none.
  void deliver_refill(const Refill& refill, std::uint64_t seq, std::uint32_t block,
                      const std::uint32_t* index);
  std::uint64_t tenant_of(const Delivery& delivery) const;
  // Leaves the record to the log or sends it, as the limits of its tenant and session allow.
  void route_by_tenant(Partition& partition, std::uint64_t seq, const Delivery& delivery);
  // A copy, so that a tenant's records keep no others in memory.
  void send_copy(Partition& partition, Delivery delivery, std::uint64_t tenant);
  void update_spill_pause();
  void note_overrun(const Partition& partition);
  void drop_spilled(std::uint32_t number);

  // dispatcher_claim.cc
  static void demand_commit(Partition& partition);
  static void write_claim(Partition& partition, CommitMetadata& metadata);
  bool stops_at_gate(Partition& partition, const HeldBlock& held, std::uint32_t index,
                     MonotonicTime now);
  void step_windows(MonotonicTime now);
  // As SuspectTurns::Commit.
  bool commit_last_attempt(const std::optional<WaitingSuspect>& suspect);

  // dispatcher_commit.cc
  std::uint16_t session_maker() const;
  void read_map(Partition& partition, const CommittedOffset& committed, Offset log_end);
  std::string lane_map(const Partition& partition, std::size_t bytes_max);
  CommitMetadata commit_metadata(Partition& partition, Offset value);
  static void list_attempts(const Partition& partition, std::size_t bytes_max, LaneMap& map);
  void list_sessions(const Partition& partition, Offset highest, LaneMap& map);
  void add_inherited(const Partition& partition, LaneMap& map);
  std::optional<PartitionCommit> snapshot(std::uint32_t number);
  // session.gap.timeout.ms, extended by the guard.
  Duration gap_timeout(const Partition& partition) const;
  void skip_blocked(std::uint32_t number, Blocked& blocked, MonotonicTime now);

  DispatchOptions options_;
  std::vector<Partition> partitions_;
  HeldBlocks blocks_;
  TenantBacklogs tenants_;
  SuspectTurns turns_;
  std::vector<ShardMessage> outbox_;
  std::uint32_t under_way_ = 0;                                 // messages with records
  std::uint64_t received_ = 0;                                  // of them, ever
  std::deque<std::pair<std::uint32_t, std::uint64_t>> wanted_;  // partitions and spilled sessions
  bool is_spill_full_ = false;
  std::optional<std::uint32_t> overrun_;
  bool has_overrun_ = false;
  bool is_tenants_turn_ = false;  // of the refills
  bool has_all_lanes_ = false;
  std::vector<std::vector<Delivery>> spare_;
  std::vector<PartitionCommit> in_flight_;
  std::vector<SkippedGap> gaps_;
  std::vector<std::uint64_t> seen_sessions_;  // scratch of lane_map()
  MonotonicTime last_commit_{};
  Duration commit_took_{};
  MonotonicTime demands_from_{};  // a demanded commit that failed is repeated then
  MonotonicTime last_begun_{};
  std::uint32_t failing_elsewhere_ = 0;
  std::size_t assigned_ = 0;
  std::optional<Error> stop_;
  DispatchCounters counters_;
};

}  // namespace weir::internal
