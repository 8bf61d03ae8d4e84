#pragma once

#include "operators/plan/order_plan.h"
#include "operators/plan/plan.h"
#include "operators/plan/time_plan.h"
#include "operators/task/cut_gate.h"
#include "operators/task/dead_letter_sink.h"
#include "operators/task/idle_timer.h"
#include "operators/task/node_clock.h"
#include "operators/task/operator_counters.h"
#include "operators/task/operator_times.h"
#include "operators/task/partition_group.h"
#include "operators/task/punctuation_queue.h"
#include "operators/task/release_pauses.h"
#include "operators/task/release_schedule.h"
#include "operators/task/serde_outages.h"
#include "operators/task/staged_records.h"
#include "operators/task/store_bounds.h"
#include "operators/task/task_id.h"
#include "operators/task/task_order.h"
#include "operators/task/task_warnings.h"
#include "operators/task/timestamp_assigner.h"

#include <weir/operators/app_snapshot.h>
#include <weir/operators/internal/flow.h>
#include <weir/operators/internal/processor_host.h>
#include <weir/operators/internal/sink_buffer.h>
#include <weir/operators/internal/store_cache.h>
#include <weir/operators/task_time.h>
#include <weir/runtime/backend.h>
#include <weir/state/key_value_store.h>

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace weir::internal {

// What a task is made of. All borrowed things outlive it.
struct TaskParts {
  const Plan* plan = nullptr;
  TaskId id;
  std::string application_id;
  RecordSink* sink = nullptr;
  CacheBudget* cache_budget = nullptr;
  const Clock* clock = &system_clock();
  ErrorPolicies errors;
  std::vector<state::KeyValueStore*> stores;  // in the order of the sub-topology
  std::size_t sink_records_max = SinkBuffer::kRecordsMax;
  std::vector<state::KeyValueStore*> global_stores = {};
  std::int64_t idle_advance_ms = 0;          // weir.idle.advance.ms
  std::int64_t timestamp_after_max_ms = -1;  // weir.timestamp.after.max.ms
  bool checks_time_unit = false;             // weir.timestamp.unit
  bool exposes_aborted_output = false;       // see TaskContext
  std::int64_t commit_interval_ms = 0;       // delays the records of repartition topics
  const OrderPlan* order = nullptr;          // null: arrival order
  const SerdeEnvironment* serdes = nullptr;
  SerdeOutages* outages = nullptr;
  RepartitionValues repartition_values = RepartitionValues::kEncoded;  // the most that is allowed
  TaskPlace place = {};
  // How far ahead of the clock the task's topics accept timestamps; nullopt if it has no use for time.
  std::optional<std::int64_t> ahead_max_ms = {};
  TaskWarnings* warnings = nullptr;  // null: none are logged
  // The task sets its `sink` and `records_max`. Without a topic, records are only counted.
  DeadLetterSink::Options letters = {};
  NodeFactories factories = {};  // they replace those of the plan
  // The pacer of a store. Empty: only memory limits the record caches.
  std::function<CachePacer&(const std::string& store)> cache_pacer = {};
};

// An instance of a sub-topology for one partition: typed nodes, FIFOs, stores, sinks.
//
// Guarantee: a record travels through the whole sub-topology before the next one starts. When a
//            user's function throws, status() says so and the position stays at that record.
// Threading: confined to one thread.
class Task final : private ProcessorHost {
 public:
  // Errors: kUnknownTopic (an output topic does not exist).
  static Result<std::unique_ptr<Task>> make(TaskParts parts);
  ~Task() override;
  Task(const Task&) = delete;
  Task& operator=(const Task&) = delete;

  const TaskId& id() const { return parts_.id; }

  // Input partitions: the task's family of each source topic, by topic name on the log, and in
  // ascending order within a topic. A running task may get more.
  // Index i belongs to fifo i. `partition_time` as committed. `is_unread`: reading starts at the
  // partition's first record.
  std::size_t add_input(const TopicPartition& partition, Timestamp partition_time,
                        bool is_unread = false);
  // Whether the stored records of input `index` precede all others (kLoadFirst).
  bool loads_first(std::size_t index) const {
    return readers_[index].source->node->input.loads_first;
  }
  // Calls the processors' init(). Once, behind add_input() and when the stores are restored.
  // Errors: what stopped the task.
  Status init();
  // Calls the processors' close() before the last commit, which includes what they write.
  // Otherwise the destructor calls it and discards their output.
  Status close();
  const std::vector<TopicPartition>& inputs() const { return inputs_; }
  // Takes a block of input `index`.
  void add(std::size_t index, RecordBlock block);
  // Takes redriven records, which leave the input's position as it is.
  // Requires: is_drained(), and their offsets ascend and are below that position.
  void insert(std::size_t index, RecordBlock block);
  // Discards the records of input `index`.
  void reset_input(std::size_t index);
  bool is_drained(std::size_t index) const {
    return fifos_.buffered(index) == 0 && readers_[index].staged.empty();
  }
  // The records of a direct input that are fetched and not processed.
  std::size_t buffered(std::size_t index) const {
    return fifos_.buffered(index) + readers_[index].staged.size();
  }
  bool has_buffered() const {
    for (std::size_t index = 0; index < readers_.size(); ++index) {
      if (buffered(index) != 0) {
        return true;
      }
    }
    return false;
  }
  // Extracts the timestamps of an input's next records, up to this many.
  void look_ahead(std::size_t index, std::size_t records) { admit(index, records); }
  // What an input has got in memory (PassedInput).
  struct Passed {
    std::int64_t records = 0;    // before the present delivery
    PassedObjects objects = {};  // of that delivery
  };
  Passed& passed(std::size_t index) { return readers_[index].passed; }
  std::size_t pending_passed(std::size_t index) const {
    const OrderedInput* const ordered = ordered_input(index);
    return ordered == nullptr ? fifos_.passed(index) : ordered->passed();
  }
  // For how many keys PartialCounts may wait before an input; 0 if it takes none.
  std::size_t partial_counts_max(std::size_t index) const {
    return order_ == nullptr && !has_outage_ ? readers_[index].source->emitter->partial_counts_max()
                                             : 0;
  }
  // Processes them at once, and returns the number of records that they stand for. An error is kept
  // in status(). Requires: partial_counts_max() was not 0, and the input has no records.
  std::uint64_t add_counts(std::size_t index, std::span<const RecordView> counts);
  // See SinkBuffer. `topic` is named as in the plan.
  void set_exchange(const std::string& topic, Exchange* exchange) {
    sinks_.at(topic)->set_exchange(exchange);
  }
  // See TaskContext.
  void set_awaits_readers(bool awaits) { context_.set_awaits_readers(awaits); }
  FutureGuard& future() { return context_.future(); }
  // Restore them before init().
  OperatorTimes& times() { return times_; }
  // The records of its inputs that were not fetched yet.
  struct Unread {
    bool is_lagging = false;            // there are some, so the task is not idle
    std::optional<TaskWait> wait = {};  // the task needs records that cannot be fetched yet
  };
  Unread& unread() { return unread_; }
  PartitionGroup& fifos() { return fifos_; }
  const PartitionGroup& fifos() const { return fifos_; }
  CutGate& gate() { return gate_; }
  // Null unless the task reads or writes an ordered topic.
  TaskOrder* order() const { return order_.get(); }
  // Null unless input `index` is an ordered topic. Its FIFO then stays empty.
  const OrderedInput* ordered_input(std::size_t index) const {
    return order_ == nullptr ? nullptr : order_->ordered(index);
  }
  // Whether process() has something to do.
  bool is_ready() const {
    if (!outage().ok()) {
      return parts_.clock->monotonic() >= retry_.due();
    }
    return !context_.awaits_readers() &&
           (order_ == nullptr ? fifos_.is_ready() : order_->is_ready());
  }
  // The serde outage for which the task waits; ok if there is none. process() tries again.
  const Status& outage() const { return retry_.status(); }
  // It has written so much to ordered topics that it may have to pause.
  bool ends_turn() const { return order_ != nullptr && order_->ends_turn(); }
  bool holds_input() const { return order_ != nullptr && order_->options().holds; }

  // A task that holds its input is idle only while nothing is unread upstream. Whether its idle
  // time would advance if that were known.
  bool awaits_quiet_upstream(MonotonicTime now) const;
  // The task has fetched everything that was upstream at `time`.
  void set_upstream_quiet(MonotonicTime time) { upstream_quiet_at_ = time; }
  void restart_idle_time() { idle_.restart(parts_.clock->monotonic()); }

  // Processes up to `records_max` records of the FIFOs and returns how many.
  // Errors: what stopped the task; status() and failure_kind() keep it.
  Result<std::size_t> process(std::size_t records_max);
  // Runs the wall-clock punctuators that are due; stream-time ones run as records are processed.
  // Advances the event time of an idle task.
  Status punctuate_wall_clock();
  // Call in all tasks before close_windows() with this time in any of them (ClosingSpan).
  void announce_closing(Timestamp stamp_time);
  // The input has ended: the operators of this stage (see NodeTiming) release what they withhold.
  // Results for ordered topics get stamps of `stamp_time`. Requires: !continues_release().
  Status close_windows(std::uint32_t stage, Timestamp stamp_time = kNoTimestamp);
  // The input has reached `time` without a record. The operators that follow the stamps learn that
  // from announce_time(). Once they have released their results, call advance_stage() for each stage.
  void announce_time(Timestamp time);
  Status advance_stage(std::uint32_t stage, Timestamp time);
  // When the next of them is due, milliseconds since 1970; INT64_MAX: none.
  Timestamp next_wall_clock_punctuation() const { return wall_clock_punctuations_.next_due(); }
  // After init(): a stream-time punctuator will run at the next record, although the task has
  // processed others in an earlier run.
  bool repeats_punctuation() const { return !stream_punctuations_.empty() && event_time() >= 0; }
  // A processor or a full store needs a commit.
  bool wants_commit() const;
  bool has_dead_letters() const { return dead_letters_ != nullptr && dead_letters_->has_written(); }
  // A release needs another commit. After each commit, call continue_release() while this is true;
  // the task does nothing else until then.
  bool continues_release() const;
  Status continue_release();
  // Empties the record caches, upstream stores first, and hands all output to the sink.
  Status flush_results();
  // The same for the buffers of these nodes, which are sorted, without ending the commit. Readers
  // may then pass the task's last stamp.
  Status flush_early(std::span<const NodeId> nodes);
  // It has yet to complete a release.
  bool is_releasing() const;

  // See TaskContext.
  void set_catching_up(bool catching_up) { context_.set_catching_up(catching_up); }

  const Status& status() const { return context_.status(); }
  bool failed_on_record() const {
    return context_.failed() && context_.failure_kind() == FailureKind::kRecord;
  }
  // The record that has stopped the task.
  std::optional<RecordPlace> failed_record() const;
  const std::vector<state::KeyValueStore*>& stores() const { return parts_.stores; }
  std::uint64_t processed() const { return processed_.value(); }
  const Counter& processed_counter() const { return processed_; }
  const TaskContext& context() const { return context_; }
  // For TaskSampler.
  const OperatorCounters& counters() const { return counters_; }
  // The operators that have a time of their own.
  std::vector<std::pair<NodeId, OperatorClock>> clocks();
  // The record that last raised the task's event time in this run.
  struct TimeSource {
    std::size_t input = 0;
    Offset offset = kNoOffset;  // none has
    Timestamp timestamp = kNoTimestamp;
  };
  const TimeSource& time_source() const { return time_source_; }
  // For TimeMonitor.
  LateRecords& late_records() { return context_.late_records(); }
  Timestamp event_time() const { return fifos_.stream_time(); }
  std::size_t held_records() const { return order_ == nullptr ? 0 : order_->held_records(); }
  std::optional<TaskWait> wait() const {
    return order_ == nullptr || unread_.wait ? unread_.wait : order_->wait();
  }
  // Passes that went on without a record of an input (Kafka's enforced-processing).
  Counter& enforced_counter() { return enforced_; }
  // Records that a producer placed with an earlier partition count, above the cut.
  Counter& misplaced_counter() { return misplaced_; }
  // There are records or results since the last commit.
  bool has_work() const { return has_work_; }
  // Call after each commit.
  void committed();

 private:
  class Builder;
  struct Source {
    std::string topic;  // on the log
    SourceEntry* entry = nullptr;
    bool is_internal = false;
    const PlanNode* node = nullptr;
    NodeId id = 0;
    const std::string* planned_topic = nullptr;   // as named in the plan
    state::KeyValueStore* keyed_store = nullptr;  // of a keyed function that gets its records
    const EmitterBase* emitter = nullptr;
  };
  struct Reader {
    const Source* source;
    std::unique_ptr<SourceEntry> own_entry;  // null if the source's serves all its inputs
    TimestampAssigner timestamps;
    InputFractions fractions;
    bool is_unread = false;  // no record of the partition has ever been processed
    StagedRecords staged = {};
    Passed passed = {};
    Offset failed_at = kNoOffset;
  };
  struct Step {
    NodeId id = 0;
    std::unique_ptr<NodeClock> clock;
    std::unique_ptr<Node> node;
    std::vector<StoreCache*> caches;  // those through which the node emits
    NodeTiming timing;
    std::int64_t idle_lag_ms = 0;  // also allows for the commits at each topic
  };

  // The stream-time punctuators are due.
  struct Punctuating {};
  // How far advance_idle_time() has come.
  struct Idling {
    Timestamp time = kNoTimestamp;
    std::size_t step = 0;
  };
  // How far close_windows() has come.
  struct Closing {
    std::uint32_t stage = 0;
    Timestamp stamp_time = kNoTimestamp;
    bool closes_all = true;  // otherwise it releases what is due at that time
    bool has_begun = false;
    std::size_t step = 0;
    std::optional<Timestamp> time = {};  // to which that step advances
  };

  explicit Task(TaskParts parts);
  Status build();
  Result<std::unique_ptr<SinkBuffer>> make_sink(RecordSink& sink, const std::string& topic_on_log);
  void make_order();
  Status make_dead_letters();
  void make_nodes();
  void pace_caches();
  void start_timer();
  void start_trace();
  Status prepare_outputs();
  void enqueue(std::size_t index, RecordBlock block);
  // Extracts the timestamps of the next staged records, if the input's FIFO has fewer than `wanted`.
  void admit(std::size_t index, std::size_t wanted = 1);
  void begin_outage(Error outage, std::size_t index, Offset offset);
  Status retry_after_outage();
  // The only place where a user's exception arrives that no node answered for. False: one did, and
  // the task has failed.
  template <class F>
  bool run_users_code(F&& function) {
    try {
      function();
      return true;
    } catch (...) {
      fail_with_current_exception();
      return false;
    }
  }
  void fail_with_current_exception();

  // ProcessorHost
  std::uint64_t schedule(PunctuationType type, std::int64_t interval_ms,
                         std::optional<Timestamp> start,
                         std::function<void(Timestamp)> function) override;
  void cancel(std::uint64_t id) override;
  void request_commit() override { wants_commit_ = true; }
  Timestamp stream_time() const override { return fifos_.stream_time(); }
  Timestamp wall_clock_time() const override { return parts_.clock->now(); }
  const std::string& task_id() const override { return task_id_; }
  const std::string& application_id() const override { return parts_.application_id; }
  PartitionId partition() const override { return parts_.id.partition; }
  state::KeyValueStore* global_store(std::string_view name) override;
  bool explain_join_miss(NodeId table_source, const Flow& flow) override;

  // As many records of the run as may be processed before a stream-time punctuator is due.
  std::size_t records_until_punctuation(std::span<const RecordView> records) const;
  Status punctuate(PunctuationQueue& queue, Timestamp now);
  // Fires the timers that are due before the first record, and returns the number of records until
  // the next one is due.
  Result<std::size_t> records_until_timer(std::span<const RecordView> records);
  void fire_timers(Timestamp time);
  bool is_idle() const;
  Status advance_idle_time();
  void advance(const Step& step, Timestamp time);
  Status begin_closing(const Closing& closing);
  Status continue_advance(std::string_view activity);
  void set_closing(bool is_closing);
  // These return false if the task must commit before they are called again.
  bool continue_with(Punctuating punctuating);
  bool continue_with(Idling& idling);
  bool continue_with(Closing& closing);
  static Timestamp closing_time(const Step& step, const Closing& closing);
  Status status_in(std::string_view activity) const;
  void flush(const Step& step, bool early);
  void flush_caches(bool early);
  Status flush_sinks();
  Result<std::optional<PartitionGroup::Run>> next_run(std::size_t records_max);
  bool inherit_partition_time(const PartitionGroup::Run& run);
  Status release_before(const std::optional<PartitionGroup::Run>& run);
  Result<std::size_t> process_next(PartitionGroup::Run run);
  Result<std::size_t> process_until_release(PartitionGroup::Run run, std::size_t records_max);
  void take(const PartitionGroup::Run& run, std::size_t count);
  void note_time_source(std::size_t input, std::span<const RecordView> records, Timestamp time);
  void warn_if_ahead();
  void commit_if_store_is_ahead(Timestamp time);
  // Whether the run starts with a record that advances no time.
  bool is_untimed(const PartitionGroup::Run& run);
  std::size_t records_with_own_time(const PartitionGroup::Run& run, const Flow& flow);
  // Returns the number of records that it offered to the source node.
  std::size_t consume(const PartitionGroup::Run& run, Flow& flow);
  Result<std::size_t> process_run(const PartitionGroup::Run& run);
  // Processes only the first record, as the cause of what happens.
  Result<std::size_t> process_traced(PartitionGroup::Run run);
  // Leaves the position at the record that failed and says where that is.
  Error stop_at(const PartitionGroup::Run& run, std::size_t failed);

  Counter processed_;
  Counter enforced_;
  Counter misplaced_;
  TaskContext context_;
  TaskParts parts_;
  StoreBounds store_bounds_{parts_.stores, context_};
  OperatorCounters counters_{*parts_.plan};
  TimeSource time_source_;
  PartitionGroup fifos_;
  CutGate gate_{fifos_};
  std::unique_ptr<TaskOrder> order_;
  std::unique_ptr<ReleaseSchedule> release_schedule_;  // null unless OrderPlan::Part::releases
  std::size_t progress_ = 0;                           // the current record of a run
  std::vector<TopicPartition> inputs_;
  std::deque<Reader> readers_;  // by input
  std::vector<Source> sources_;
  std::map<std::string, std::unique_ptr<SinkBuffer>, std::less<>> sinks_;  // by the plan's names
  std::unique_ptr<DynamicSinks> dynamic_sinks_;
  std::unique_ptr<DeadLetterSink> dead_letters_;  // null without a topic for them
  std::string task_id_;
  SerdeRetry retry_;
  PunctuationQueue stream_punctuations_;
  PunctuationQueue wall_clock_punctuations_;
  std::uint64_t next_punctuation_ = 1;
  std::vector<std::unique_ptr<StoreCache>> caches_;  // by store
  OperatorTimes times_;
  ReleasePauses release_pauses_;
  // What follows the paused releases.
  // It is not persisted: after a crash, idle time, finish_input() and punctuators restart.
  std::optional<std::variant<Punctuating, Idling, Closing>> rest_of_advance_;
  // Unlike the restored stream time, it excludes records that were only queued. Null unless the
  // task has timers or idle time.
  Timestamp* timer_time_ = nullptr;
  std::vector<StreamTimer*> timers_;
  IdleTimer idle_;
  MonotonicTime upstream_quiet_at_{};
  Unread unread_;
  std::vector<Step> steps_;  // parents first; go before what they use
  bool are_outputs_prepared_ = false;
  bool has_outage_ = false;  // an outage has occurred since process() last began
  bool has_work_ = false;
  bool wants_commit_ = false;
};

}  // namespace weir::internal
