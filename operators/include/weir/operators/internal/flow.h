#pragma once

#include <weir/operators/error_policies.h>
#include <weir/operators/internal/future_guard.h>
#include <weir/operators/internal/late_records.h>
#include <weir/operators/internal/operator_clock.h>
#include <weir/operators/internal/passed_objects.h>
#include <weir/operators/internal/traits.h>
#include <weir/operators/internal/work_timer.h>
#include <weir/operators/record_context.h>
#include <weir/runtime/metrics.h>
#include <weir/runtime/record.h>
#include <weir/runtime/result.h>

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The typed half of a task: nodes joined by edges that are direct calls (one predicted virtual call
// an edge). Everything here is confined to the task's thread.

namespace weir::state {
class KeyValueStore;
}

namespace weir::internal {

class DeadLetterSink;
class DynamicSinks;
class InputFractions;
class KeySamples;
class Node;
class ProcessorHost;
class SinkBuffer;
class StoreCache;
struct Plan;
struct WindowOptions;

// What travels beside key and value.
struct Flow {
  RecordContext record;
  // The key's bytes as they were read, when no operator has changed the key since: aggregations and
  // sinks then need not serialise it again. Meaningful only if has_key_bytes.
  NullableBytes key_bytes;
  bool has_key_bytes = false;
  // Set by a versioned table: the change is older than the key's latest version.
  bool is_out_of_order = false;
  // For a RawReceiver: the values are valid or omitted, and must not be decoded to check them.
  bool is_value_checked = false;
  // For a count: the records are those of PartialCounts.
  bool has_partial_counts = false;
  // The record does not advance stream time: it is in the future, or of a table that loads first.
  bool is_untimed = false;
  // The record as the task read it; null when a result leaves its cache and in punctuators.
  const RecordView* source = nullptr;
  // Of the input that is being consumed; null if its times are whole milliseconds.
  InputFractions* fractions = nullptr;
  // How many records that input has got in memory before these. They count toward the offsets.
  std::int64_t passed_before = 0;
  const PassedObjects* objects = nullptr;  // null if these records have none

  ExactTime exact_time() const { return record.exact.at(record.timestamp); }
};

enum class DropReason : std::uint8_t {
  kNullKey,    // an operator that needs a key met none
  kNullValue,  // a null value where the type has no null
  kInvalidTimestamp,
  kFutureTimestamp,
  kLate,       // after the grace period
  kFailedRow,  // its join has looked up a row of debezium_table() that is outdated
  // Skipped by ErrorResponse::kContinue.
  kDeserialization,
  kProcessing,
  kProduction,
  kCount,
};
inline constexpr std::size_t kDropReasons = static_cast<std::size_t>(DropReason::kCount);
// As in logs and metrics: "null_key".
std::string_view drop_reason_name(DropReason reason);

// The records that one operator has dropped, by DropReason.
struct OperatorDrops {
  std::string_view name;
  std::array<std::uint64_t, kDropReasons> records = {};
};

// The exception that is being handled, which a user's function threw or an error that it returned.
Error current_function_error();

// Whose fault an error is decides what happens: a record stops the application, a log or a disk is
// tried again.
enum class FailureKind : std::uint8_t { kRecord, kInfrastructure };

// Where an error of a record arose: each has its policy.
enum class ErrorStage : std::uint8_t { kDeserialization, kProcessing, kProduction };

// How a value enters a repartition topic. Each allows those before it.
enum class RepartitionValues : std::uint8_t {
  kEncoded,
  kAsRead,   // an unchanged value keeps the bytes of the input record
  kOmitted,  // zero bytes, because the records are only counted
};

// The value that a source is forwarding. An operator that changes it forwards another object.
struct SourceValue {
  const void* object = nullptr;
  const void* type = nullptr;
  NullableBytes bytes;
};

// Where a task stands among those of its sub-topology.
struct TaskPlace {
  PartitionId partition{0};
  std::int32_t partitions = 1;  // 1 for a task without stores
  KeySamples* keys = nullptr;
  std::string_view group = {};  // empty: the task is not run by an application
  const Plan* plan = nullptr;
};

// The topic that `name` denotes in the program, and the reverse; see with_renamed_topics().
std::string_view renamed_topic(const Plan* plan, std::string_view name);
std::string_view topic_in_program(const Plan* plan, std::string_view topic);

// The last headers of a task's dead-letter record (docs/reference/dead_letters.md).
inline constexpr std::string_view kTaskLetterReason = "__weir.dlq.reason";
inline constexpr std::string_view kTaskLetterGroup = "__weir.dlq.group";
inline constexpr std::string_view kTaskLetterStopped = "__weir.dlq.stopped";
inline constexpr std::string_view kLetterTimestamp = "__weir.dlq.timestamp";

// What a task's nodes share: the first error, error policies, counters.
class TaskContext {
 public:
  // Remembers the first error; the task stops behind the record that caused it.
  void fail(Error error, FailureKind kind = FailureKind::kRecord);
  bool failed() const { return failed_; }
  // The record that is being processed did not cause the next failure.
  void acquit_record() { blames_record_ = false; }
  bool blames_record() const { return blames_record_; }
  void begin_run() {
    stops_run_ = failed_;
    blames_record_ = true;
  }
  // A serde outage: ends the run before the present record, which is tried again later.
  void pause(Error outage);
  // Returns, once, the error of pause().
  Status take_outage() { return std::exchange(outage_, Status()); }
  // Likewise ends the run before the present record, which comes again after a paused release.
  void defer_record() { stops_run_ = defers_record_ = true; }
  bool take_deferral() { return std::exchange(defers_record_, false); }
  bool is_paused() const { return !outage_.ok() || defers_record_; }
  // Ends the run of records that is under way behind the present one.
  void interrupt() { stops_run_ = true; }
  // Failed or interrupted.
  bool stops_run() const { return stops_run_; }
  // What a loop over a run asks before each record. A run that takes too long is interrupted.
  bool stops_before(std::size_t record) {
    if (record != 0 && timer_.step()) [[unlikely]] {
      stops_run_ = true;
    }
    return stops_run_;
  }
  // Times what the task does before it returns to its thread.
  WorkTimer& timer() { return timer_; }
  // Records that are processed now may have been processed by a life that crashed. What it
  // forwarded is not known here, so no delete is needless.
  void set_catching_up(bool catching_up) { is_catching_up_ = catching_up; }
  bool is_catching_up() const { return is_catching_up_; }
  // Consumers may see the output of a commit that fails (at_least_once).
  void set_exposes_aborted_output(bool exposes) { exposes_aborted_output_ = exposes; }
  bool exposes_aborted_output() const { return exposes_aborted_output_; }
  // While set, the task starts no run of records. The next commit clears it.
  void set_awaits_commit(bool awaits) { awaits_commit_ = awaits; }
  bool awaits_commit() const { return awaits_commit_; }
  // While set, the task is not ready, because its output waits in memory for its readers.
  void set_awaits_readers(bool awaits) { awaits_readers_ = awaits; }
  bool awaits_readers() const { return awaits_readers_; }
  const Status& status() const { return status_; }
  FailureKind failure_kind() const { return kind_; }

  // Null means an empty environment.
  void set_serdes(const SerdeEnvironment* serdes) { serdes_ = serdes; }
  const SerdeEnvironment* serdes() const { return serdes_; }
  void set_repartition_values(RepartitionValues most) { repartition_values_ = most; }
  RepartitionValues repartition_values() const { return repartition_values_; }
  void set_source_value(const SourceValue& value) { source_value_ = value; }
  const SourceValue& source_value() const { return source_value_; }
  void set_place(const TaskPlace& place) { place_ = place; }
  const TaskPlace& place() const { return place_; }

  // Counts a record that operator `name` could not take, and sets it aside. Here and below, `name`
  // outlives the task.
  void drop(DropReason reason, const Flow& flow, std::string_view name = {});
  // Only counts it, as Kafka Streams does: nothing is lost, or set_aside() follows.
  void count_drop(DropReason reason, const Flow& flow, std::string_view name);
  // A result lacks the record. Writes it to the dead-letter topic, tells the run's observer, and
  // warns about the first of each reason.
  void set_aside(DropReason reason, const Flow& flow, std::string_view name);
  // Passes a tombstone from operator `name` to the tables that follow it; false if there are none.
  // `key` points to a key that is not a std::optional.
  bool pass_tombstone(std::string_view name, const void* key, Flow& flow);
  void add_tombstone_route(std::string_view name, Node& receiver) {
    tombstone_routes_.emplace_back(name, &receiver);
  }
  // Like drop(), with a cause of its own.
  void divert(DropReason reason, const Error& cause, const Flow& flow, std::string_view name);
  std::uint64_t dropped() const { return dropped_.value(); }
  const Counter& dropped_counter() const { return dropped_; }
  const Counter& dropped_counter(DropReason reason) const {
    return dropped_by_reason_.at(static_cast<std::size_t>(reason));
  }
  // One entry for each operator that has dropped a record.
  std::span<const OperatorDrops> operator_drops() const { return operator_drops_; }
  void count_producer_error() { ++producer_errors_; }
  std::uint64_t producer_errors() const { return producer_errors_; }

  // Stream records for which a table had no row.
  Counter& join_misses() { return join_misses_; }
  const Counter& join_misses() const { return join_misses_; }

  FutureGuard& future() { return future_; }
  const FutureGuard& future() const { return future_; }
  // The time to which a record may advance an operator; kNoTimestamp if it is in the future.
  Timestamp time_of(const Flow& flow) {
    if (!future_.is_future(flow.record.timestamp)) [[likely]] {
      return flow.record.timestamp;
    }
    future_.report(flow.record);
    return kNoTimestamp;
  }
  // For an operator that stores a record by its time. If that is in the future, the changelog would
  // refuse it at the commit, so the task fails now, before anything is released.
  bool refuses_time(const Flow& flow, std::string_view store) {
    if (!future_.is_future(flow.record.timestamp)) [[likely]] {
      return false;
    }
    fail(future_.refusal(flow.record, store));
    return true;
  }

  // Late records are reported here once each, whether or not they are also dropped.
  LateRecords& late_records() { return late_records_; }
  const LateRecords& late_records() const { return late_records_; }

  // `dead_letters` is null without a dead-letter topic.
  void set_error_policies(const ErrorPolicies& policies, DeadLetterSink* dead_letters) {
    policies_ = policies;
    dead_letters_ = dead_letters;
  }
  ErrorResponse response(ErrorStage stage) const;
  bool writes_dead_letters_to(const SinkBuffer& buffer) const;
  // Whether it matters which record of a batch the log refuses.
  bool asks_which_record_is_refused() const {
    return !policies_.dead_letter_topic.empty() ||
           response(ErrorStage::kProduction) == ErrorResponse::kContinue;
  }
  // A record could not be read, processed or written. Writes the dead letter; then the record is
  // skipped and counted, or fail() was called.
  void reject(ErrorStage stage, Error error, const Flow& flow, std::string_view name);
  // The same for the error of a serde's read(), but an outage calls pause() and kInvalidConfig fail().
  void reject_unread(Error error, const Flow& flow, std::string_view name);
  // The same for the exception that is being handled, thrown by a function of node `name`. Throws
  // it again when the task has failed: it goes on to the task.
  void function_threw(ErrorStage stage, std::string_view name, const Flow& flow);

 private:
  void write_dead_letter(ErrorResponse then, const Error& error, const Flow& flow,
                         std::string_view exception);
  void report_loss(DropReason reason, const Flow& flow, bool is_kept);
  void follow_policy(ErrorStage stage, Error error, const Flow& flow, std::string_view name);

  Counter dropped_;  // first: it fills a cache line
  std::array<Counter, kDropReasons> dropped_by_reason_;
  Counter join_misses_;
  LateRecords late_records_;
  FutureGuard future_;
  std::vector<OperatorDrops> operator_drops_;
  std::uint64_t producer_errors_ = 0;
  Status status_;
  Status outage_;
  ErrorPolicies policies_;
  const SerdeEnvironment* serdes_ = nullptr;
  SourceValue source_value_;
  TaskPlace place_;
  RepartitionValues repartition_values_ = RepartitionValues::kEncoded;
  DeadLetterSink* dead_letters_ = nullptr;
  std::vector<std::pair<std::string_view, Node*>> tombstone_routes_;
  std::array<bool, kDropReasons> has_warned_ = {};
  WorkTimer timer_;
  bool failed_ = false;
  bool blames_record_ = true;
  bool defers_record_ = false;
  bool stops_run_ = false;
  bool is_catching_up_ = false;
  bool exposes_aborted_output_ = false;
  bool awaits_commit_ = false;
  bool awaits_readers_ = false;
  FailureKind kind_ = FailureKind::kRecord;
};

// Gives the flow its record's fraction of a millisecond.
void restore_fraction(InputFractions& fractions, Flow& flow);

// The flow is now about this record of a source.
inline void begin_record(const RecordView& record, Flow& flow) {
  flow.source = &record;
  flow.record.timestamp = record.timestamp;
  flow.record.offset = record.offset.plus(flow.passed_before);
  flow.record.headers = record.headers;
  if (record.timestamp > flow.record.stream_time && !flow.is_untimed) {
    flow.record.stream_time = record.timestamp;
  }
  if (flow.fractions != nullptr) {
    restore_fraction(*flow.fractions, flow);
  }
}

// What a node knows of itself.
struct NodeSite {
  TaskContext& task;
  std::string_view name;  // in describe()

  void drop(DropReason reason, const Flow& flow) const { task.drop(reason, flow, name); }
  // For a null value that the node cannot forward. `key` is as for pass_tombstone(), or null.
  void pass_or_drop_tombstone(const void* key, Flow& flow) const {
    if (key == nullptr || !task.pass_tombstone(name, key, flow)) {
      drop(DropReason::kNullValue, flow);
    }
  }

  // Runs `body`, which calls a user's function and forwards its results. False: the function threw
  // and the record is skipped from here on; what was forwarded before stays.
  template <class Body>
  bool guard(const Flow& flow, Body&& body, ErrorStage stage = ErrorStage::kProcessing) const {
    try {
      body();
      return true;
    } catch (...) {
      task.function_threw(stage, name, flow);
      return false;
    }
  }

  // Runs `read_bytes`, which turns bytes of the record into a value. False: they are none, or the
  // serde threw; the record was rejected, or waits out an outage. Call it before the record has
  // any effect.
  template <class Read>
  bool read(const Flow& flow, const char* what, Read&& read_bytes) const {
    Status done;
    if (!guard(flow, [&] { done = read_bytes(); }, ErrorStage::kDeserialization)) {
      return false;
    }
    if (done.ok()) {
      return true;
    }
    task.reject_unread(std::move(done).error().with_context(what), flow, name);
    return false;
  }
};

// Takes records of one type.
template <class K, class V>
class Receiver {
 public:
  virtual ~Receiver() = default;
  // `key` is null when the record has none (never for an optional K: that one is then empty).
  virtual void receive(const K* key, const V& value, Flow& flow) = 0;
};

// Takes records as they were read, a run at a time: an operator directly behind a source that needs
// neither a typed key nor a typed value.
class RawReceiver {
 public:
  virtual ~RawReceiver() = default;
  // Sets flow.record for each record. `progress` is the index of the record that is worked on, for
  // messages when a user's function throws.
  virtual void receive_run(std::span<const RecordView> records, Flow& flow,
                           std::size_t& progress) = 0;
  // Whether it needs no decoded value if Flow::is_value_checked is set.
  virtual bool keeps_bytes() const { return false; }
  // For how many keys PartialCounts may wait; 0 if it takes none.
  virtual std::size_t partial_counts_max() const { return 0; }
};

// Counts the records that leave a node. The counters are plain: only the task's thread reads them.
class EmitterBase {
 public:
  virtual ~EmitterBase() = default;

  // Passes a run to the node's only receiver.
  void forward_run(RawReceiver& raw, std::span<const RecordView> records, Flow& flow,
                   std::size_t& progress, const TaskContext& task) const {
    raw.receive_run(records, flow, progress);
    forwarded_ += progress - (task.is_paused() ? 1 : 0);  // that record comes again
  }
  // The only receiver, if it takes raw records; else null.
  RawReceiver* raw() const { return directed_.size() == 1 ? raw_ : nullptr; }
  std::size_t partial_counts_max() const {
    return raw() == nullptr ? 0 : raw_->partial_counts_max();
  }
  // Passes all of these PartialCounts to it, and returns the number of records that they stand for.
  std::uint64_t forward_counts(std::span<const RecordView> counts, Flow& flow,
                               TaskContext& task) const;
  // The records that went to all receivers, and those that went to only one, by receiver.
  std::uint64_t forwarded() const { return forwarded_; }
  std::span<const std::uint64_t> directed() const { return directed_; }

 protected:
  mutable std::uint64_t forwarded_ = 0;
  mutable std::vector<std::uint64_t> directed_;
  RawReceiver* raw_ = nullptr;
};

// The outgoing edges of a node, in the order in which they were made.
template <class K, class V>
class Emitter final : public EmitterBase {
 public:
  void add(Receiver<K, V>& receiver, RawReceiver* raw) {
    receivers_.push_back(&receiver);
    directed_.push_back(0);
    raw_ = raw;
  }
  void forward(const K* key, const V& value, Flow& flow) const {
    ++forwarded_;
    for (Receiver<K, V>* receiver : receivers_) {
      receiver->receive(key, value, flow);
    }
  }
  // To one of them, as the plan numbers the node's children.
  void forward_to(std::size_t child, const K* key, const V& value, Flow& flow) const {
    ++directed_[child];
    receivers_[child]->receive(key, value, flow);
  }
  bool empty() const { return receivers_.empty(); }
  std::size_t size() const { return receivers_.size(); }

 private:
  std::vector<Receiver<K, V>*> receivers_;
};

class Node {
 public:
  virtual ~Node() = default;
  // Once, before the first record: all nodes are joined, the stores restored. True when a user's
  // function ran.
  virtual bool init() { return false; }
  // True for a processor between init() and close().
  virtual bool is_open() const { return false; }
  virtual void close() {}
  // Calls prepare_output() of a sink's serdes. Repeated after an outage.
  virtual Status prepare_output() { return {}; }

  // Of a table or a sink: deletes the row of a key that is not a std::optional. False if it cannot.
  virtual bool receive_tombstone(const void* /*key*/, Flow& /*flow*/) { return false; }

  // Event time has reached `time` without a record: the input is idle or has ended. The operator
  // raises its own time, unless that is higher already, and forwards what has become final.
  // Upstream nodes have been advanced and flushed before.
  virtual void advance_time(Timestamp /*time*/, Flow& /*flow*/) {}
  // The lowest time at which advance_time() releases every result that the operator withholds;
  // kNoTimestamp if there is none.
  virtual Timestamp closing_time() { return kNoTimestamp; }
  // advance_time() releases nothing before this time; INT64_MAX if nothing is withheld.
  virtual Timestamp next_release_time() { return INT64_MAX; }
  // Forwards results that are buffered outside a StoreCache. Called before each commit, parents
  // first. `early`: more input may follow before the commit.
  virtual void flush_buffered(Timestamp /*stream_time*/, bool /*early*/) {}
  virtual void on_commit() {}

  // For monitoring, between records. Neither changes a result.
  virtual OperatorClock clock() { return {}; }
  // Of a sink: how many records it has written, given those that it received and did not drop.
  virtual std::uint64_t written(std::uint64_t accepted) const { return accepted; }
};

// Fires before the task processes the first record at or after due(), whichever operator that
// record is for. If due() decreases while a record is processed, call TaskContext::interrupt().
class StreamTimer {
 public:
  virtual ~StreamTimer() = default;
  virtual Timestamp due() const = 0;  // INT64_MAX: never
  virtual void fire(Timestamp stream_time) = 0;
};

// A user's timestamp function.
struct TimestampExtractor {
  // Takes pointers to what the source emits. May throw.
  std::function<ExactTime(const void* key, const void* value, const RecordContext&)> time_of = {};
  bool takes_key = false;
  bool takes_null_value = false;
  bool is_member = false;  // it only reads a data member

  explicit operator bool() const { return static_cast<bool>(time_of); }
};

// One topic of a source.
struct SourceInput {
  std::string_view topic;  // as serdes know it
  bool is_internal = false;
  bool is_only_counted = false;
  TimestampExtractor extractor = {};
  bool has_packed_rows = false;
};

// The untyped half of a source: gets runs of records of one partition.
class SourceEntry {
 public:
  virtual ~SourceEntry() = default;
  // Sends the records through the sub-topology, depth first, each to its end before the next. Stops
  // behind a record that made the task fail. flow.record's topic, partition and stream time are
  // set by the caller; `progress` as in RawReceiver.
  virtual void consume(std::span<const RecordView> records, Flow& flow, std::size_t& progress) = 0;
  // The entry for one input; null if this one serves all.
  virtual std::unique_ptr<SourceEntry> open_input(const SourceInput& /*input*/) { return nullptr; }
  // Sets `time` unless the record has no readable payload. Called in the order of the records,
  // before they are consumed. May throw. Errors: a serde outage.
  virtual Status extract_time(const RecordView& /*record*/, const RecordContext& /*context*/,
                              ExactTime& /*time*/) {
    return {};
  }
  // The records that extract_time() has seen will not be consumed.
  virtual void forget_records() {}
};

using NodeId = std::uint32_t;

// Identity of a type and what the plan records of it.
struct TypeInfo {
  const void* id = nullptr;
  std::string_view serde;
};
template <class T>
TypeInfo type_info() {
  if constexpr (NullableSerdeable<T>) {
    return {&kTypeTag<T>, Serde<PlainOf<T>>::kName};
  } else {
    return {&kTypeTag<T>, {}};  // a value that stays inside the task
  }
}
struct StoreTypes {
  TypeInfo key;
  TypeInfo value;
};

// What a node's factory gets when a task is made. Implemented by operators/task.
class Wiring {
 public:
  virtual ~Wiring() = default;
  virtual TaskContext& task() = 0;
  // The edges leaving node `id`; the caller knows their type.
  virtual EmitterBase& emitter(NodeId id) = 0;
  virtual void set_emitter(NodeId id, EmitterBase& emitter) = 0;
  virtual SinkBuffer& sink(std::string_view topic) = 0;
  // Topics that are chosen record by record.
  virtual DynamicSinks& dynamic_sinks() = 0;
  virtual StoreCache& store(std::string_view name) = 0;
  virtual StoreTypes store_types(std::string_view name) const = 0;
  virtual void set_source(NodeId id, SourceEntry& entry) = 0;
  // For processors: clock, punctuators, commit requests.
  virtual ProcessorHost& processor_host() = 0;
  // A time that is committed with the task's offsets and restored before Node::init(); initially
  // kNoTimestamp. It must never decrease. Nodes that use the same name share it. Derive the name
  // from a store, because generated node names change with the topology.
  virtual Timestamp& operator_time(std::string_view name) = 0;
  virtual void add_timer(StreamTimer& timer) = 0;
  // A node that was created earlier; null if it has no object.
  virtual Node* node(NodeId id) = 0;
};

// What the planner has chosen for a node. None of it changes a result.
struct NodeChoices {
  bool is_direct_call = false;  // in place of a repartition's sink
  // Of such a call or sink.
  RepartitionValues values = RepartitionValues::kEncoded;
  bool combines_counts = false;
  // Of an aggregation, as far as the type of its aggregate allows.
  bool holds_objects = false;
  bool shares_panes = false;
};

// The plan's view of the node that is to be made. Borrows from the plan.
struct NodeSlot {
  NodeId id = 0;
  std::string_view name;
  std::span<const NodeId> parents;  // empty for sources
  std::span<const std::string> child_names;
  std::span<const std::string> stores;
  // Something behind this node asks for the old values of a table's changes.
  bool sends_old_values = false;
  const Plan* plan = nullptr;
  NodeChoices choices = {};
};

// Appends the bytes of the key that a value gets. Returns false if that key is null.
using KeyWriter = std::function<bool(const void* value, std::string& key)>;

// Makes one node of a task. Immutable; shared by all tasks.
class NodeFactory {
 public:
  virtual ~NodeFactory() = default;
  // Null when the node needs no object of its own (then it has set its emitter to its parent's).
  virtual std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const = 0;
  // How far the node's time may be past the timestamp of a result that it still withholds, such as
  // window size plus grace period.
  virtual std::int64_t result_delay_ms() const { return 0; }
  // Of an aggregation; null without windows.
  virtual const WindowOptions* windows() const { return nullptr; }
  // Whether the node uses of a value only whether it is null.
  virtual bool only_counts() const { return false; }
  // Of a sink to a user's topic: calls prepare_output() of its serdes.
  virtual Status prepare_output(const SerdeEnvironment& /*serdes*/,
                                std::string_view /*topic*/) const {
    return {};
  }
  // Of a source; empty if records keep their timestamps.
  virtual TimestampExtractor timestamp_extractor() const { return {}; }
  // Of a node that selects a key; empty if that needs a function or a serde of the program.
  virtual KeyWriter member_key() const { return {}; }
};

using FactoryPtr = std::shared_ptr<const NodeFactory>;

// Factories and nodes are owned through their base classes. A standard smart pointer for each of
// their types would be a third of the functions that a program compiles.
template <class Factory, class... Arguments>
FactoryPtr make_factory(Arguments&&... arguments) {
  return FactoryPtr(
      static_cast<const NodeFactory*>(new Factory(std::forward<Arguments>(arguments)...)));
}

// Owns a new node, and keeps its type until it is wired.
template <class NodeType>
class NodePtr {
 public:
  explicit NodePtr(NodeType* node) : owner_(node) {}
  NodeType* get() const { return static_cast<NodeType*>(owner_.get()); }
  NodeType* operator->() const { return get(); }
  NodeType& operator*() const { return *get(); }
  // NOLINTNEXTLINE(google-explicit-constructor): converts as a unique_ptr of the node would
  operator std::unique_ptr<Node>() && { return std::move(owner_); }

 private:
  std::unique_ptr<Node> owner_;
};

template <class NodeType, class... Arguments>
NodePtr<NodeType> make_node(Arguments&&... arguments) {
  return NodePtr<NodeType>(new NodeType(std::forward<Arguments>(arguments)...));
}

template <class K, class V>
Emitter<K, V>& typed_emitter(Wiring& wiring, NodeId id) {
  return static_cast<Emitter<K, V>&>(wiring.emitter(id));
}

// Puts the receiver behind all parents of its node.
template <class K, class V>
void attach(const NodeSlot& slot, Wiring& wiring, Receiver<K, V>& receiver,
            RawReceiver* raw = nullptr) {
  for (const NodeId parent : slot.parents) {
    typed_emitter<K, V>(wiring, parent).add(receiver, raw);
  }
}

// A node between others: behind its parents, and others behind it. K, V: what comes in.
template <class K, class V, class NodeType>
std::unique_ptr<Node> wire(const NodeSlot& slot, Wiring& wiring, NodePtr<NodeType> node,
                           RawReceiver* raw = nullptr) {
  attach<K, V>(slot, wiring, *node, raw);
  wiring.set_emitter(slot.id, node->emitter());
  return node;
}

}  // namespace weir::internal
