#pragma once

#include "runtime/lane/chunked_pool.h"
#include "runtime/lane/lane.h"
#include "runtime/lane/lane_messages.h"
#include "runtime/lane/lane_outage.h"
#include "runtime/lane/lane_survey.h"
#include "runtime/lane/lane_table.h"
#include "runtime/lane/rate_limits.h"
#include "runtime/lane/running_records.h"
#include "runtime/lane/timer_wheel.h"

#include <weir/runtime/lanes.h>
#include <weir/runtime/retry_policy.h>
#include <weir/runtime/rng.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

namespace weir::internal {

struct LaneOptions {
  RetryPolicy retry;
  std::uint32_t lane_records_max = 1'024;
  // Further records behind heads in back-off, of all lanes: failing sessions wait on this budget of
  // their own, so that healthy sessions of their partitions go on.
  std::uint32_t backoff_records_max = 131'072;
  std::uint32_t stash_records_high = 2'048;
  std::uint32_t stash_records_low = 512;
  std::uint32_t running_max = 1'024;
  std::uint32_t lanes_max = 1'000'000;
  std::uint32_t quarantined_max = 10'000;
  Duration lane_idle = std::chrono::seconds(30);
  Duration handler_timeout{};            // 0: none; then the attempt is asked to stop, once
  std::uint32_t crashes_max = 3;         // then a record is given up; 0: never
  bool spills_hot = false;               // a full lane gives records back instead of stashing them
  std::uint8_t lane_quantum = 16;        // records of a lane before it goes to the tail
  std::uint32_t partition_quantum = 64;  // records of a partition before the next one's turn
  // A lane whose handler is running may also use backoff_records_max.
  bool extends_running_lanes = false;
  // As in SessionOptions.
  double rate_max = 0;
  double tenant_rate_max = 0;
  std::function<std::string(ByteView)> tenant_of = {};
  std::uint32_t batch_records_max = 1;
  Duration batch_wait{};
  // With spills_hot: so many lanes of a partition give records back. Further full ones grow.
  std::uint32_t spilled_lanes_max = UINT32_MAX;
};

struct ShardCounters {
  std::uint64_t finished = 0;
  std::uint64_t retries = 0;
  std::array<std::uint64_t, kErrorsMax> retries_by_error{};
  std::uint64_t dead_lettered = 0;
  std::uint64_t dropped = 0;
  std::uint64_t quarantined_records = 0;
  std::uint64_t letter_failures = 0;
  std::uint64_t duplicate_completions = 0;    // A second completion of an attempt
  std::uint64_t late_success_after_skip = 0;  // 2.8
  std::uint64_t handler_timeouts = 0;
  std::uint64_t detached_returns = 0;
  std::uint64_t quarantine_overflow = 0;  // sessions that found the quarantine full
  std::uint64_t crash_loops = 0;          // records that were given up for ending processes
  std::uint64_t lanes_created = 0;
  std::uint64_t lanes_evicted = 0;
  std::array<std::uint64_t, kDeadLetterReasonsMax>
      letters{};  // of dead_lettered, by DeadLetterReason
};

// The lanes of one pool: a pure state machine. Records of a session
// run one after the other, in the order of their partition; a failed one waits on a timer with the
// later ones behind it; nothing here knows a thread, a clock or a handler.
//
// Inputs are the calls below, each with the time where it matters; outputs are what start() gives,
// report(), letters() and cancels(), which the driver takes after each round.
//
// Fairness:  ready lanes of a partition in turn, lane_quantum records each; partitions in turn,
//            partition_quantum records each; a retry enters at the tail. A record that would be
//            given up if the process ended once more waits for the dispatcher to let it run alone.
// Bounds:    lane full: the record and all that follow it in its partition wait in the partition's
//            stash, in order; stash high: report().pressure asks to pause that partition alone. The
//            dispatcher's window bounds what may still arrive. With spills_hot the record goes
//            back, and what follows it in its session alone, until the dispatcher has read them
//            again and says that no more wait. In back-off a lane grows on backoff_records_max.
//            Idle lanes go after lane_idle, the oldest at once above lanes_max.
// Threading: not thread-safe; LaneScheduler serializes the calls.
class LaneShard {
 public:
  LaneShard(const LaneOptions& options, std::uint64_t seed);
  LaneShard(const LaneShard&) = delete;
  LaneShard& operator=(const LaneShard&) = delete;
  ~LaneShard();

  // What the dispatcher sends: the calls below, in its order.
  void apply(const ShardMessage& message, MonotonicTime now);
  void apply(std::span<const ShardCommand> commands, MonotonicTime now);

  // Where the records that run are written down, so that the next process knows; outlives the
  // shard. Before the first attempt; none: nowhere.
  void set_running_slots(RunningSlots* slots) { running_slots_ = slots; }

  // Records of `partition` arrive under `epoch` from now on. `id`: RunningRecords::partition_id().
  void open(std::uint32_t partition, std::uint32_t epoch, std::int32_t generation,
            std::uint64_t id = 0);
  // Appends records in the order given. Requires: their partitions are open.
  void deliver(std::span<const Delivery> records, MonotonicTime now);

  // The next attempt; false when nothing is ready or running_max attempts are open.
  bool start(Attempt& attempt, MonotonicTime now);
  // How many lanes start() could take now, counting to at most `count_max`.
  std::uint32_t startable(std::uint32_t count_max) const;
  // After this attempt its lane goes to the tail, even if its quantum is not used up, and its
  // partition's turn ends when the other ready lanes have had theirs.
  void end_turn(RunId run);
  // As LaneRuns::has_queued().
  bool has_queued(RunId run, const std::function<bool(const RecordView&)>& filter) const;
  // Starts no more records of the partition until the dispatcher answers report().throttled.
  void throttle(std::uint32_t number, std::uint32_t epoch);
  // The attempt's outcome, from the handler or later. A second one for the same run is ignored and
  // counted.
  void finish(RunId run, Outcome outcome, MonotonicTime now);
  // Whether the dead-letter topic has the record for good. Not ok: written again after a back-off.
  void letter_done(RunId letter, bool ok, MonotonicTime now);
  // Into report(): how far the dispatcher's commands about suspects are. After each round.
  void report_suspects();
  // Due timers and idle lanes.
  void advance(MonotonicTime now);
  std::optional<MonotonicTime> next_due() const;

  // Asks the partition's handlers to stop, and starts no others before proceed() or its next epoch.
  void interrupt(std::uint32_t number);
  // How many of those handlers are still running.
  std::uint32_t interrupted(std::uint32_t number) const {
    return number < partitions_.size() ? partitions_[number].interrupted : 0;
  }
  void proceed();

  enum class Drain {
    kRunning,  // what runs may end, what waits is the next owner's
    kQueued,   // everything that is here runs to its end
  };
  // report().drained follows once nothing of the partition is left here. (2.6 steps 1 to 3)
  void drain(std::uint32_t number, Drain drain);
  // Ends the epoch whatever is left: queued records are discarded, letters forgotten, running
  // handlers become tombstones behind which the session waits (2.6 step 6).
  void detach(std::uint32_t number, std::uint32_t next_epoch);
  // Dead-letters a stuck record that runs, waits for its retry, or waits for a handler whose record
  // was skipped or belongs to an earlier epoch. Nothing otherwise.
  void skip(std::uint32_t partition, std::uint32_t epoch, std::uint32_t seq, MonotonicTime now);

  // Outputs since the caller last cleared them.
  ShardReport& report() { return report_; }
  std::vector<DeadLetter>& letters() { return letters_; }
  // Attempts whose handlers should stop.
  std::vector<RunId>& cancels() { return cancels_; }

  std::size_t records() const { return nodes_.live(); }
  struct Size {
    std::size_t lanes = 0;
    std::size_t records = 0;
    std::size_t running = 0;
    std::size_t waiting = 0;  // timers: in back-off, or running with a time-out
    std::size_t quarantined = 0;
    std::size_t memory = 0;  // bytes of lanes, table and records
  };
  Size size() const;
  const ShardCounters& counters() const { return counters_; }
  // `runs`: the attempts that are open.
  LaneSurvey survey(const OpenRuns& runs) const;

 private:
  struct Partition {
    std::uint64_t id = 0;
    std::uint32_t epoch = 0;
    std::int32_t generation = -1;
    bool is_open = false;
    bool is_draining = false;
    bool keeps_queued = false;  // draining with Drain::kQueued
    bool is_pressed = false;
    bool in_turn = false;  // in the ring of partitions with ready lanes
    std::uint32_t ready_head = kNone;
    std::uint32_t ready_tail = kNone;
    std::uint32_t ready = 0;  // lanes
    std::uint32_t turn_next = kNone;
    std::uint32_t credit = 0;  // records left of its turn
    std::uint32_t lanes = kNone;
    std::uint32_t stash_head = kNone;
    std::uint32_t stash_tail = kNone;
    std::uint32_t stash_count = 0;
    std::uint64_t records = 0;  // of this epoch, here
    bool is_throttled = false;
    std::optional<std::uint32_t> admitted_end;  // while throttled, records before it may start
    std::vector<std::uint32_t> withheld;        // ready lanes whose first record is not admitted
    bool is_interrupted = false;
    std::uint32_t interrupted = 0;  // running handlers
    std::uint32_t spilled = 0;      // lanes
  };
  // The records after a lane's current one that its attempt may read. They are not in its queue.
  struct Batch {
    std::vector<std::uint32_t> nodes;
    std::vector<const RecordView*> records;
  };
  struct Suspects {
    std::uint32_t turns_given = 0;    // and not taken yet
    std::uint32_t turn = 0;           // number of the last one; 0: it is over
    RunId run;                        // that took it
    std::deque<std::uint32_t> lanes;  // in kSuspect; some may have gone since
    std::uint32_t hold = 0;           // number of the one that is not answered yet; 0: none
  };
  struct Failure {
    MonotonicTime first{};
    MonotonicTime last{};
    Status cause;
    DeadLetterReason reason = DeadLetterReason::kPermanent;
    std::uint32_t letter = 0;           // number of the letter in flight; 0: none
    std::uint32_t letter_failures = 0;  // of this record
    // Attempts and time up to the last failure in an outage do not count towards the limits.
    std::uint32_t excused = 0;
    MonotonicTime counted_since{};
    MonotonicTime counted_until = MonotonicTime::max();  // nor does the time to the next failure
    std::optional<std::uint64_t> successes;  // OutageDetector's, at the last counted retry
    // While the lane is blocked: queued records before this one are skipped.
    std::optional<std::uint32_t> skip_end;
    bool skips_head = false;  // the letter in flight is for the first queued record
  };

  static std::uint32_t table_hash(std::uint64_t hash, std::uint32_t partition) {
    return static_cast<std::uint32_t>((hash + partition * 0x9e3779b97f4a7c15ULL) >> 24U);
  }
  // Of a lane that is here: without the check of vector.
  Partition& partition_of(const Lane& lane) { return partitions_.data()[lane.partition]; }
  void prefetch(std::span<const Delivery> records, std::size_t at) const;
  bool has_room(const Lane& lane) const;
  std::uint32_t find_lane(std::uint32_t partition, NullableBytes session, std::uint64_t hash) const;
  std::uint32_t make_lane(std::uint32_t partition, NullableBytes session, std::uint64_t hash);
  void evict(std::uint32_t index);
  void append(std::uint32_t index, std::uint32_t node);
  void push_front(std::uint32_t index, std::uint32_t node);
  std::uint32_t pop_front(std::uint32_t index);
  void stash(Partition& partition, std::uint32_t number, std::uint32_t node);
  void drain_stash(std::uint32_t number);
  void make_ready(std::uint32_t index, bool at_front);
  std::uint32_t next_ready();
  // True: the ready lane of a throttled or interrupted partition was set aside.
  bool withhold(std::uint32_t index);
  // nullopt ends the throttling.
  void admit(std::uint32_t number, std::optional<std::uint32_t> end);
  // The lane has no current record: ready, idle or gone.
  void settle(std::uint32_t index, bool in_turn);
  void set_evictable(std::uint32_t index);
  void clear_evictable(std::uint32_t index);
  void evict_idle();
  void complete(std::uint32_t index, std::uint32_t node, Fate fate);
  void push_completion(const Lane& lane, const RecordNode& node, Fate fate, bool releases);
  void release_node(Partition& partition, std::uint32_t node);
  void prefetch_after(const Lane& lane, const Partition& partition) const;
  void note_start(const Lane& lane, const RecordNode& node);
  // The lane's current record runs.
  void run(std::uint32_t index, Attempt& attempt, MonotonicTime now);
  void count_retry(const Status& cause);
  LaneDepths depths(const OpenRuns& runs) const;
  // Adds at most `left` of the lanes that wait to run alone or have only stashed records.
  void add_waiting_depths(LaneDepths& depths, std::size_t left) const;
  ActiveRecord active_record(std::uint32_t index, RecordState state, MonotonicTime since) const;

  // lane_pacing.cc
  void pause(std::uint32_t index, LanePause reason, MonotonicTime until);
  void end_pause(std::uint32_t index);
  // False: the ready lane must not start now, and was set aside.
  bool may_call(std::uint32_t index, MonotonicTime now);
  void wake_tenants(MonotonicTime now);
  // The attempt has made another number of calls than the one that it was charged.
  void correct_calls(RunId run, const Outcome& outcome, MonotonicTime now);
  // A record has joined the lane's queue.
  void await_batch(std::uint32_t index);
  void begin_batch(std::uint32_t index, Attempt& attempt);
  // Leaves the lane with one current record, and `outcome` as what applies to that.
  void end_batch(std::uint32_t index, Outcome& outcome);

  // lane_failure.cc
  void stop_handler_timer(std::uint32_t index);
  void finish_skipped(std::uint32_t index, Outcome outcome);
  void finish_detached(std::uint32_t index, Outcome outcome);
  Failure& failure(std::uint32_t index, MonotonicTime now);
  void forget_failure(std::uint32_t index);
  void retry(std::uint32_t index, Outcome outcome, MonotonicTime now);
  // Returns whether the counted failure of the lane's current record exhausts its retries.
  bool count_failure(std::uint32_t index, MonotonicTime now);
  // Whether the outcome is a wait that the service asked for, and the record may still wait.
  bool is_requested_wait(std::uint32_t index, const Outcome& outcome) const;
  void excuse_failure(std::uint32_t index);
  void report_wait(const Failure& entry, MonotonicTime now);
  void report_outage(const Status& cause, MonotonicTime now);
  void continue_replay(std::uint32_t index, MonotonicTime now);
  // True: the partition is being handed over, and the lane's current record was given up.
  bool discard_if_draining(std::uint32_t index);
  void exhaust(std::uint32_t index, DeadLetterReason reason, Duration min_delay, MonotonicTime now);
  // The head of a lane that is ready ended a process before. False: it does not run now.
  bool admit_suspect(std::uint32_t index, MonotonicTime now);
  bool start_suspect(Attempt& attempt, MonotonicTime now);
  void wait(std::uint32_t index, Duration delay, MonotonicTime now);
  void begin_letter(std::uint32_t index, DeadLetterReason reason, MonotonicTime now);
  void send_letter(std::uint32_t index);
  void set_quarantined(std::uint32_t index);
  void report_stop(Status cause);
  void halt(std::uint32_t index, Status cause);

  // lane_gap.cc
  // The lane waits for a handler whose record no longer holds back the offset.
  bool is_blocked(const Lane& lane) const;
  bool skips_head(std::uint32_t index) const;
  bool waits_out_outage(const ShardCommand& skip, MonotonicTime now) const;
  void skip_blocked(const ShardCommand& command, MonotonicTime now);
  void skip_behind_handler(std::uint32_t index, std::uint32_t end, MonotonicTime now);
  void finish_head_letter(std::uint32_t index, bool ok);
  void cancel_head_letter(std::uint32_t index);
  // The handler of a blocked lane has returned.
  void unblock(std::uint32_t index, Fate fate);
  void warn_blocked(const Lane& lane, std::string_view consequence);

  // lane_spill.cc
  // True: the record is none of the lane's now, and the dispatcher was told.
  bool gives_back(std::uint32_t index, const Delivery& record);
  void set_spilled(Lane& lane, bool is_spilled);
  // Asks for more records of a spilled session when its queue has come to the mark.
  void check_hunger(const Lane& lane);
  void spill_hot(std::uint32_t number);
  // Requires: the stash is not empty. Returns kNone if no lane is a flood.
  std::uint32_t find_flood(const Partition& partition) const;
  void spill_floods(const ShardCommand& command);
  void spill_queue(std::uint32_t index);
  void end_spill(std::uint32_t number, std::uint64_t hash);

  // lane_drain.cc
  void warn_if_skipped(const Lane& lane);
  void discard_stash(std::uint32_t number);
  void discard_stashed(std::uint32_t index, Fate fate);
  void discard_queue(std::uint32_t index);
  void discard_lane(std::uint32_t index);
  void check_drained(std::uint32_t number);

  LaneOptions options_;
  Rng rng_;
  ChunkedPool<Lane> lanes_;
  ChunkedPool<RecordNode, 1024, 4> nodes_;  // they come and go with every message
  LaneTable table_;
  TimerWheel<ChunkedPool<Lane>> timers_;
  std::vector<Partition> partitions_;
  std::unordered_map<std::uint32_t, Failure> failures_;  // by lane
  std::uint32_t turn_head_ = kNone;
  std::uint32_t turn_tail_ = kNone;
  // Lanes that may be idle, about the longest idle first; at most one entry a lane, so that a lane
  // that works on touches no other. An entry of a lane that went may be left: it names a free lane,
  // or one that took its place and is then looked at early.
  std::deque<std::uint32_t> idle_queue_;
  std::size_t evictable_ = 0;
  RunningSlots* running_slots_ = nullptr;
  std::uint32_t running_ = 0;
  std::uint32_t running_max_;  // 0 while others run alone
  Suspects suspects_;
  RateLimits rates_;
  std::unordered_map<std::uint32_t, Batch> batches_;  // by lane
  MonotonicTime next_wait_report_ = MonotonicTime::min();
  std::uint32_t run_number_ = 0;
  std::uint32_t quarantined_ = 0;
  OutageDetector outage_;
  std::uint32_t retrying_ = 0;                    // lanes whose Failure::successes is set
  std::optional<MonotonicTime> outage_reported_;  // last time; nullopt: its end was reported
  std::uint64_t overflow_ = 0;                    // records above lane_records_max, of all lanes
  bool is_full_ = false;                          // as last reported
  MonotonicTime now_{};
  ShardReport report_;
  std::vector<DeadLetter> letters_;
  std::vector<RunId> cancels_;
  ShardCounters counters_;
};

// The earlier of two optional deadlines.
inline std::optional<MonotonicTime> earlier_due(std::optional<MonotonicTime> a,
                                                std::optional<MonotonicTime> b) {
  return !a.has_value() || (b.has_value() && *b < *a) ? b : a;
}

}  // namespace weir::internal
