#pragma once

#include "runtime/lane/dispatcher.h"
#include "runtime/lane/lane_pool.h"
#include "runtime/lane/named_records.h"
#include "runtime/lane/report_desk.h"
#include "runtime/lane/running_records.h"
#include "runtime/lane/spill_reader.h"
#include "runtime/lane/starting_partitions.h"

#include <weir/runtime/lease_keeper.h>
#include <weir/runtime/memory_budget.h>
#include <weir/runtime/session_engine.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

namespace weir::internal {

struct PartitionWatch {
  Offset end = kNoOffset;  // high watermark
  MonotonicTime end_asked{};
  MonotonicTime paused_since{};
  Duration paused_time{};  // before that
};

struct CloseDeadlines {
  std::atomic<MonotonicTime> serving{MonotonicTime::max()};  // of sessions beside a long call
  std::atomic<MonotonicTime> handlers{MonotonicTime::max()};
  std::atomic<MonotonicTime> all{MonotonicTime::max()};
};

// The driver around Dispatcher and LanePool.
//
// A commit is in three steps, so that no poll waits for a disk: a snapshot; the writer flushes
// what was promoted before it; the offsets are written when it has answered.
//
// Threading: as SessionEngine; notify() is called by the workers' threads.
class SessionEngineImpl final : public SessionEngine, GroupListener {
 public:
  SessionEngineImpl(const SessionOptions& options, Parts parts);
  ~SessionEngineImpl() override;

  // Starts the threads and joins the group.
  Status start(std::vector<std::string> topics);
  Status run_once(Duration timeout) override;
  Status close(Close mode, Duration deadline) override;
  void finish(RunId run, Outcome outcome) override;
  void answer_letter(RunId letter, bool ok) override;
  void wake() override;
  SessionSignals signals() const override;
  std::vector<StuckRecord> stuck(std::size_t count_max) const override;
  std::vector<std::pair<TopicPartition, Offset>> positions() const override;
  SessionReport report(const SessionQuery& query) override;
  std::optional<MonotonicTime> next_due() const override;
  void announce_close(Duration deadline) override;
  std::size_t starting_partitions() const override { return starting_.size(); }

 private:
  void on_assigned(std::span<const TopicPartition> partitions) override;
  void on_revoked(std::span<const TopicPartition> partitions) override;
  void on_lost(std::span<const TopicPartition> partitions) override;

  MonotonicTime now() const { return parts_.clock->monotonic(); }
  std::unique_ptr<LanePool> make_pool();
  std::uint32_t number_of(const TopicPartition& partition);
  std::vector<std::uint32_t> owned() const;
  void renew_lease();
  // Stops the pool, and leaves the group when its handlers have returned or `drain_max` is over.
  void abandon();
  // Tells the source what is owned now; positions and pauses of what stays are kept.
  Status assign_source();
  // Reports in, messages out, rounds of workers without threads. True: something happened.
  bool exchange();
  void send_messages();
  void apply_pauses();
  // Begins a commit of `only` (empty: of all) and asks for the flush.
  void begin_commit(std::span<const std::uint32_t> only);
  // The same without the flush.
  void snapshot_commit(std::span<const std::uint32_t> only);
  // Writes the offsets once the writer has flushed. Errors: those that no later commit repairs.
  Status continue_commit();
  struct WrittenCommit {
    Status status;
    bool is_worth_repeating = false;
  };
  // Requires: a commit is in flight, the writer has flushed.
  WrittenCommit write_commit();
  // Commits `numbers` and repeats it while that may help, until `deadline`.
  Status commit_last(std::span<const std::uint32_t> numbers, MonotonicTime deadline);
  // What it would have committed stays to be committed.
  void give_up_commit();
  CommitResult commit_result(const Status& status) const;
  void lose_all();
  // Joins anew when the group still counts partitions as ours that lose_all() gave up: it would
  // never assign them again.
  Status claim_given_up();
  // Ends the epoch of a partition and says so.
  void release(std::uint32_t number);
  // Drains and commits `numbers` within `limit` from `began` and the deadline of a close, and
  // gives them up.
  Status hand_over(std::span<const std::uint32_t> numbers, Dispatcher::Drain drain,
                   MonotonicTime began, Duration limit);
  // Serves the other sessions of `leaving` until no long call runs there, so that the drain that
  // follows is short. It leaves the last calls half of `limit` (docs/adr/0058).
  void outlast_long_calls(const std::function<std::vector<std::uint32_t>()>& leaving,
                          Duration limit);
  // For a message, the longest-running first.
  std::string running_sessions(std::span<const std::uint32_t> numbers);
  // Warns once, at `due`.
  void explain_wait(std::span<const std::uint32_t> numbers, MonotonicTime& due);
  // Returns how many interrupted handlers still run at `deadline`; 0 after an error.
  std::uint32_t await_interrupted(std::span<const std::uint32_t> numbers, MonotonicTime deadline);
  void await_drain(std::span<const std::uint32_t> numbers, Dispatcher::Drain drain,
                   MonotonicTime deadline);
  void give_up(std::span<const std::uint32_t> numbers);  // the same, within `drain_max`
  // Exchanges until `is_done` or the deadline. False: the deadline. A close goes on polling the
  // group meanwhile; a callback must not.
  template <class IsDone>
  bool exchange_until(MonotonicTime deadline, IsDone is_done);
  // Commits, and fetches for the partitions that stay, while others drain.
  Status work_while_draining();
  // Advances the commit in flight, or begins one that is due.
  Status step_commit();
  // The time until finished records are committed ahead of the interval, or Duration::max().
  Duration until_early_commit() const;
  Status poll_records(Duration timeout);
  Status take_block(RecordBlock& block, MonotonicTime time);
  Result<std::vector<NullableBytes>> sessions_of(const RecordBlock& block,
                                                 const TopicPartition& partition) const;
  // As Dispatcher::watch_floods().
  bool watch_floods();
  // One step of reading records of hot sessions again. True: more is to do.
  Result<bool> read_spilled();
  // How long a poll may wait: not at all when a worker has reported meanwhile.
  Duration poll_timeout(Duration wanted);
  void report_gaps();
  void open_running_records();
  Result<std::uint64_t> running_id(const TopicPartition& partition) const;
  // Lets go of suspects that these commits, which were written, have named or finished.
  void settle_suspects(std::span<const PartitionCommit> commits);

  // session_engine_claim.cc
  void claim(std::uint32_t number, std::int32_t generation, Offset log_end);
  // The partition has records to run.
  void demand_claim(std::uint32_t number);
  Status commit_claims();
  void follow_failing_peers();

  // session_engine_start.cc
  Status read_offsets(std::span<const std::uint32_t> numbers);
  // Returns the error unless rejoining the group can resolve it.
  Status fail_starts(std::span<const std::uint32_t> numbers, Error error);
  Status retry_offset(std::uint32_t number);
  // Advances every starting partition without waiting. True: a restore has more to read now.
  Result<bool> step_starts();
  Result<RestoreStep> step_start(std::uint32_t number, MonotonicTime slice_end);
  Status start_partition(std::uint32_t number);
  // Does nothing unless the partition is starting.
  void cancel_start(std::uint32_t number);

  // session_signals.cc
  class ActiveRecords;
  void answer_question();
  void set_paused(std::uint32_t number, bool is_paused);
  PartitionWatch& partition_watch(std::uint32_t number);
  Offset log_end(std::uint32_t number);
  SessionReport make_report(const SessionQuery& query);
  PartitionSignals partition_signals(std::uint32_t number, const ActiveRecords& active,
                                     const HeldRecords& held);
  void list_stuck(std::uint32_t number, const SessionQuery& query, const ActiveRecords& active,
                  const HeldRecords& held, std::vector<StuckRecord>& stuck) const;
  StuckRecord describe(std::uint32_t number, std::uint64_t seq, const ActiveRecords& active,
                       const HeldRecords& held) const;

  Status keep_first(Status status);
  void notify(LaneOutbox::Urgency urgency);

  SessionOptions options_;
  Parts parts_;
  Lease own_lease_;  // unused if Parts has one
  Lease& lease_;
  LeaseKeeper lease_keeper_;
  StartingPartitions starting_;
  // A record that waited for the lease is not stuck.
  MonotonicTime gap_checks_from_ = MonotonicTime::min();
  Dispatcher dispatcher_;
  MemoryCharge held_charge_{MemoryUse::kSessions};
  std::unique_ptr<RunningRecords> running_records_;  // the workers write to it; may be none
  std::unique_ptr<LanePool> pool_;
  std::vector<TopicPartition> names_;       // by the dispatcher's number
  std::vector<std::uint64_t> running_ids_;  // the same: RunningRecords::partition_id()
  std::unordered_map<TopicPartition, std::uint32_t> numbers_;
  std::vector<std::uint32_t> assignment_;  // the dispatcher's number of each index at the source
  std::vector<std::string> topics_;
  std::set<std::uint32_t> given_up_;  // by lose_all(); the group has not taken them back
  std::vector<bool> paused_;          // by number
  std::vector<NamedRecords> named_;   // by number; only with lane_map_bytes_max
  std::optional<SpillReader> spill_reader_;
  std::vector<PartitionCommit> commit_;  // being flushed or written
  std::vector<std::uint32_t> claims_;    // demanded by the last poll
  MonotonicTime peers_due_{};
  bool is_commit_early_ = false;
  std::uint64_t finished_at_commit_ = 0;  // DispatchCounters::terminal when the last commit began
  std::optional<MonotonicTime> finished_since_;  // when more had finished; needs a release pacer
  std::uint32_t flushes_left_ = 0;
  // Of the first flush that failed: what it lost may be below every later commit, so there is none.
  Status flush_failure_;
  Status poll_failure_;    // records were fetched that nobody handles: nothing more is polled
  Status callback_error_;  // of a callback of the group, for run_once() to return
  LaneOutbox::Contents outbox_;
  LaneSurvey survey_;                              // as of the last report
  std::vector<PartitionWatch> partition_watches_;  // by number
  std::uint64_t reported_violations_ = 0;
  std::uint64_t commits_ = 0;
  std::uint64_t commit_failures_ = 0;
  bool is_joined_ = false;
  bool is_closed_ = false;    // close() has begun
  bool has_stopped_ = false;  // and ended
  bool is_in_callback_ = false;

  ReportDesk desk_;
  CloseDeadlines close_by_;                // written under mutex_
  std::atomic<bool> wants_wakeup_{false};  // the polling thread may be in a poll
  Mutex mutex_;
  CondVar condition_;
  bool has_reports_ WEIR_GUARDED_BY(mutex_) = false;
};

}  // namespace weir::internal
