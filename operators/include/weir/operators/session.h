#pragma once

#include <weir/operators/outcome.h>
#include <weir/operators/trace.h>
#include <weir/runtime/backend.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/lanes.h>
#include <weir/runtime/metrics.h>
#include <weir/runtime/session_engine.h>
#include <weir/state/serde.h>
#include <weir/state/topic_serde.h>

#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

/// @file
/// The session processor, which runs a handler without a topology.
///
/// It processes the records of each session in order, one at a time, with state, outputs, retries
/// and a dead-letter topic. See `docs/reference/sessions.md`.

namespace weir {

class SessionContext;
struct SessionRecord;

namespace internal {
struct StateUpgrade;
using LayoutFunction = std::string (*)();  // layout_of<T>
// Whether the handler can be called with the record.
using InputCheck = bool (*)(const SessionRecord&, SessionContext&);
}  // namespace internal

/// The record of one delivery attempt. All members are borrowed and valid until the handler
/// returns.
struct SessionRecord {
  const TopicPartition& partition;  ///< The topic and partition of the record.
  const RecordView& record;         ///< The key, value, timestamp, headers and offset.
  NullableBytes session;            ///< The session to which the record belongs.
  /// The delivery attempt, starting at 1. It includes attempts by earlier owners of the partition.
  std::uint32_t attempt = 1;
  /// An id that is the same in every attempt: the header `event.id`, or else
  /// "topic/partition/offset".
  std::string_view event_id;
  FencingToken fence;  ///< The fencing token of this attempt.
  /// The context from the header `traceparent`; null if that is missing or invalid.
  const TraceContext* trace = nullptr;
  bool is_replay = false;  ///< Whether the record is history that `--replay` processes again.
};

/// A handler's access to the state and the outputs of its session.
///
/// The effects of an attempt become visible only if the handler returns `Outcome::ok()`. A failed
/// attempt leaves the state unchanged and produces no output.
///
/// Threading: Use it only on the handler's thread, until the handler returns.
class SessionContext {
 public:
  virtual ~SessionContext() = default;

  /// Returns the session's value `name`, or null if there is none. It includes the writes of this
  /// attempt. The result is valid until the next call.
  ///
  /// Errors: `kUnsupported` if `SessionProcessorOptions::has_state` is false; errors of the store.
  virtual Result<NullableBytes> get(ByteView name) = 0;
  /// Sets the session's value `name`. A null value deletes it.
  ///
  /// Errors: Those of `get()`; `kNoSpace` if the state has reached its size limit.
  virtual Status put(ByteView name, NullableBytes value) = 0;
  /// Sends a copy of `record` to the topic at index `output` of `SessionProcessorOptions::outputs`.
  ///
  /// The key selects the partition with Kafka's murmur2 partitioner; without a key, the session
  /// does. A timestamp of `kNoTimestamp` is replaced with that of the input record.
  ///
  /// Errors: `kInvalidArgument` if there is no such output.
  virtual Status emit(std::uint32_t output, const RecordRef& record) = 0;
  /// Returns whether the handler should return soon, because the attempt has timed out
  /// (`session.handler.timeout.ms`), its partition is being revoked, or the processor is closing.
  virtual bool is_stop_requested() const = 0;
  /// Returns whether `session.state.ttl.ms` is set.
  virtual bool has_expiring_state() const { return false; }
  /// Returns whether a record of the session waits that this attempt has not taken and that will
  /// reach the handler. It can become true while the handler runs.
  virtual bool has_newer_record() const { return false; }
  /// Returns the session's next records that this attempt can take, in order. It is empty unless
  /// `session.batch.records.max` is above 1.
  virtual std::span<const RecordView* const> waiting() const { return {}; }
  /// Makes the attempt's outcome cover the first `count` of `waiting()`, or all if there are fewer.
  virtual void take_waiting(std::size_t /*count*/) {}

  /// Like `get()`, but deserializes the value with `Serde<T>`.
  ///
  /// Errors: Also `kInvalidConfig`, which stops the processor, if an earlier program used `name`
  /// with a type that `T` cannot read (`docs/reference/sessions.md`). So does `put_as()`.
  template <Serdeable T>
  Result<std::optional<T>> get_as(ByteView name) {
    use_value_type(name, &internal::layout_of<T>);
    WEIR_TRY_ASSIGN(const NullableBytes bytes, get(name));
    if (bytes.is_null()) {
      return std::optional<T>();
    }
    WEIR_TRY_ASSIGN(T value, checked_serde_result(Serde<T>::read(bytes.view())));
    return std::optional<T>(std::move(value));
  }
  /// Like `put()`, but serializes the value with `Serde<T>`.
  template <Serdeable T>
  Status put_as(ByteView name, const T& value) {
    use_value_type(name, &internal::layout_of<T>);
    std::string bytes;
    Serde<T>::write(value, bytes);
    return put(name, ByteView(bytes));
  }
  ///@{
  /// Deserializes the key or the value of the input record.
  ///
  /// Errors: Null is an error unless `T` is a `std::optional`. After a serde outage
  /// (`is_serde_outage()`) here or in `emit_as()`, the record is retried whatever the handler
  /// returns, and the attempt is not counted. A serde's `kInvalidConfig` stops the processor.
  template <Serdeable T>
  Result<T> key_as(const SessionRecord& record) {
    return decode<T>(record.record.key, internal::RecordSide::kKey, record.record.headers);
  }
  template <Serdeable T>
  Result<T> value_as(const SessionRecord& record) {
    return decode<T>(record.record.value, internal::RecordSide::kValue, record.record.headers);
  }
  ///@}
  /// Like `emit()`, but serializes the key and the value. An empty `std::optional` is written as
  /// null.
  template <Serdeable K, Serdeable V>
  Status emit_as(std::uint32_t output, const K& key, const V& value,
                 Timestamp timestamp = kNoTimestamp, HeadersView headers = {}) {
    using internal::RecordSide;
    internal::OutputHeaders written;
    std::string key_bytes;
    std::string value_bytes;
    const auto encode = [&]<class T>(const T& field, RecordSide side, std::string& bytes) {
      return checked_serde_result(internal::write_nullable_field(
          field, bytes,
          internal::with_headers(context_of<T>(output, side), headers, &written.added())));
    };
    RecordRef record{.key = {}, .value = {}, .timestamp = timestamp, .headers = {}};
    WEIR_TRY_ASSIGN(record.key, encode(key, RecordSide::kKey, key_bytes));
    WEIR_TRY_ASSIGN(record.value, encode(value, RecordSide::kValue, value_bytes));
    record.headers =
        written.of_result(headers, input_record(), {record.key, internal::kHasContextSerde<K>},
                          {record.value, internal::kHasContextSerde<V>});
    return emit(output, record);
  }

  /// @cond INTERNAL
  // If the type is refused, get() and put() fail for the rest of the attempt.
  virtual void use_value_type(ByteView /*name*/, internal::LayoutFunction /*layout*/) {}
  // has_newer_record() then counts only the records that pass.
  virtual void set_input_check(internal::InputCheck /*check*/) {}
  // Shortens waiting() to at most `count` records.
  virtual void limit_waiting(std::size_t /*count*/) {}
  // For the rate limits, an attempt is one call unless this corrects it.
  virtual void add_calls(int /*count*/) {}
  // Whether a serde has failed with an error that the record did not cause.
  template <class T>
  static bool is_serde_failure(const Result<T>& result) {
    return !result.ok() && (is_serde_outage(result.error().code()) ||
                            result.error().code() == Errc::kInvalidConfig);
  }
  // Returns a serde's result unchanged, and records such an error.
  template <class T>
  Result<T> checked_serde_result(Result<T> result) {
    if (is_serde_failure(result)) {
      note_serde_failure(result.error());
    }
    return result;
  }
  /// @endcond

 private:
  // `output` is nullopt for the input topic. Returns null if the serde gets no context.
  virtual SerdeContext* serde_context(std::optional<std::uint32_t> /*output*/,
                                      internal::RecordSide /*side*/, const void* /*type*/) {
    return nullptr;
  }
  virtual void note_serde_failure(const Error& /*error*/) {}
  virtual const RecordView* input_record() const { return nullptr; }

  template <class T>
  SerdeContext* context_of(std::optional<std::uint32_t> output, internal::RecordSide side) {
    return internal::kHasContextSerde<T> ? serde_context(output, side, &internal::kTypeTag<T>)
                                         : nullptr;
  }
  template <class T>
  Result<T> decode(NullableBytes bytes, internal::RecordSide side, HeadersView headers) {
    return checked_serde_result(internal::read_nullable_field<T>(
        bytes, internal::with_headers(context_of<T>(std::nullopt, side), headers)));
  }
};

/// Processes one record. An exception that it throws is passed to
/// `SessionProcessorOptions::classify`.
///
/// Threading: It is called on the worker threads, concurrently for different sessions but never for
/// the same session. Each input topic has its own sessions, even where their keys are equal.
using SessionHandler = std::function<Outcome(const SessionRecord&, SessionContext&)>;

/// The sets of headers that can be added to a dead-letter record.
enum class DeadLetterHeaders : std::uint8_t {
  kSession = 1,  ///< `__session.dlq.*`: Weir's own, canonical headers.
  kDlq = 2,      ///< `__dlq.errors.*`: Kafka's share groups (KIP-1191).
  kStreams = 4,  ///< `__streams.errors.*`: Kafka Streams (KIP-1034).
  kConnect = 8,  ///< `__connect.errors.*`: Kafka Connect.
  kSpring = 16,  ///< `kafka_dlt-*`: Spring for Apache Kafka, with binary numbers.
};
/// Combines two sets of headers for `SessionProcessorOptions::dead_letter_headers`.
constexpr std::uint8_t operator|(DeadLetterHeaders a, DeadLetterHeaders b) {
  return static_cast<std::uint8_t>(static_cast<std::uint8_t>(a) | static_cast<std::uint8_t>(b));
}

/// The values of `processing.guarantee`.
enum class ProcessingGuarantee : std::uint8_t {
  kAtLeastOnce,    ///< `at_least_once`: outputs can repeat after a crash.
  kExactlyOnceV2,  ///< `exactly_once_v2`: effects and offsets commit in one transaction.
};

/// Which records of a partition a transaction includes under exactly-once. A record whose effects
/// wait for a later transaction is reprocessed after a crash; no reader has seen those effects.
enum class SessionTransaction : std::uint8_t {
  /// The records below the new committed offset. A stuck record holds back the effects of all later
  /// records of its partition, including those of other sessions.
  kPrefix,
  kBulk,  ///< All finished records. A lane map records which ones they are.
};

/// The options of `SessionProcessor::open()`.
struct SessionProcessorOptions {
  std::string group;                ///< `group.id`. It is also the prefix of the changelog names.
  std::vector<std::string> topics;  ///< The input topics, which must exist.
  /// The output topics, which must exist. `SessionContext::emit()` refers to them by index.
  std::vector<std::string> outputs;
  SessionOptions lanes;  ///< The settings whose names start with `session`.
  /// Determines the session of each record. By default, the key is the session.
  SessionEngine::Extractor extractor = {};
  /// `auto.offset.reset`: where to start without a valid offset: `earliest`, `latest` or `none`. If
  /// it is empty, a first start reads from the earliest offset, and missing input is an error.
  std::string auto_offset_reset = {};

  /// Whether sessions have state. Each partition then has a store with the changelog
  /// `<group>-<topic>-session-changelog`.
  bool has_state = true;
  /// The memory limit for the state of one partition. With a `state_dir`, the remainder is kept on
  /// disk. Without one, an attempt that would exceed the limit fails with `kNoSpace`.
  std::size_t state_bytes_max = 1ULL << 30;
  /// The `weir.durability` of the topics that the processor creates.
  std::string internal_durability = "fsync";
  /// Whether to skip records whose effects are already in the state, so that rewinding the offsets
  /// does not affect sessions that were ahead. A recreated topic is processed from its start.
  bool skips_applied = false;

  /// `processing.guarantee`. Under exactly-once, outputs, state, dead-letter records and offsets
  /// commit atomically, and readers with `isolation.level=read_committed` see them after each
  /// commit. The default of `lanes.commit_interval` is then 100 ms. It requires a log that supports
  /// transactions.
  ProcessingGuarantee processing_guarantee = ProcessingGuarantee::kAtLeastOnce;
  /// Which records a transaction includes under exactly-once.
  SessionTransaction transaction = SessionTransaction::kPrefix;
  /// The `transactional.id` under exactly-once. If it is empty, the id is unique to this processor.
  /// A processor fences and stops the previous one with the same id.
  std::string transactional_id;
  /// When this many bytes of a partition's effects wait for a transaction, the partition starts
  /// only the records that the next commit needs.
  std::size_t pending_bytes_max = 64U << 20U;

  /// `errors.dead.letter.queue.topic.name`. If it is empty, each input topic uses `<topic>.dlq`. A
  /// missing dead-letter topic is created with the partition count of its first input topic.
  std::string dead_letter_topic;
  /// `dlq.headers`: a bitwise OR of DeadLetterHeaders. `kSession` is always written.
  std::uint8_t dead_letter_headers = DeadLetterHeaders::kSession | DeadLetterHeaders::kDlq;
  std::string app_id;       ///< The header `app.id`. If it is empty, the group is used.
  std::string app_version;  ///< The header `app.version`. If it is empty, the header is omitted.

  /// Converts an exception from the handler to an outcome. By default, the record is retried.
  std::function<Outcome(const std::exception&)> classify = {};
  /// Receives spans for a tracer. Trace contexts are propagated even if it is not set.
  OnSessionSpan on_span = {};

  /// `state.dir`, such as `EmbeddedLog::state_directory()`. `<state_dir>/<group>` holds the
  /// checkpoints of the state, the latest status and the list of running records
  /// (`session.crashes.max`).
  ///
  /// If it is empty, no files are written: the state must fit in memory and is restored from the
  /// whole changelog.
  std::string state_dir;
  FileSystem* files = nullptr;  ///< The file system of `state_dir`; null selects the local one.

  /// `isolation.level`: `read_uncommitted` or `read_committed`. Exactly-once always uses
  /// `read_committed`.
  std::string isolation_level = "read_committed";
  /// Whether outputs join the transaction of state and offsets under at-least-once too. Use it for
  /// topics that feed other state, such as the repartition topic after `in_lanes()`.
  bool has_transactional_outputs = false;
  /// How to handle a session whose state is in a different partition of TOPIC than its record.
  /// "keep:TOPIC" gives it separate state there, and "discard:TOPIC" dead-letters the record. See
  /// `docs/tasks/change.md`. "keep:NAME" reads the value NAME although its type changed.
  /// "loss:TOPIC" continues after records of TOPIC that were deleted before they were read.
  std::string accepted_changes = {};

  /// The time after which a partition's state is checkpointed.
  Duration checkpoint_interval = std::chrono::seconds(30);
  /// The number of changelog bytes after which a partition's state is checkpointed.
  std::uint64_t checkpoint_changelog_bytes = 64U << 20U;
  /// The replication factor of the topics that it creates; -1 uses the broker's default.
  std::int32_t replication_factor = -1;
  Duration transaction_timeout = std::chrono::minutes(1);  ///< `transaction.timeout.ms`.
  /// Group settings such as `session.timeout.ms`. If it is empty, the session timeout is 10 seconds.
  std::optional<GroupOptions> member = {};

  /// The schema registry for the typed functions of SessionContext (`docs/reference/serdes.md`).
  std::shared_ptr<SchemaRegistry> schema_registry = {};
  /// The serde settings for those functions; see SerdeEnvironment.
  std::map<std::string, std::string> serde_settings = {};
  /// The inputs and outputs for which serdes get no SerdeContext, such as repartition topics.
  std::vector<std::string> internal_topics = {};
  /// `weir.memory.max.bytes`: the `MemoryBudget` of the whole process while the processor exists.
  /// With 0, it is half of the memory that the process may use.
  std::int64_t memory_max_bytes = 0;
  /// Groups sessions for `session.tenant.rate.max`. By default, each session is its own tenant.
  SessionEngine::TenantOf tenant_of = {};
  /// Results of `session_upgrade()`, which convert values of earlier types. Copies of the options
  /// share them. Lanes use `StreamBuilder::upgrade()` instead.
  std::vector<std::shared_ptr<const internal::StateUpgrade>> upgrades = {};
  /// `weir.state.disk.bytes`: the space that `state_dir` may take, if its file system does not report
  /// that limit. Stores are compacted sooner as they approach it. With 0, there is none.
  std::int64_t state_disk_bytes = 0;
};

/// The counters of a SessionProcessor.
struct SessionCounts {
  std::uint64_t attempts = 0;         ///< All delivery attempts.
  std::uint64_t handled = 0;          ///< Attempts that succeeded.
  std::uint64_t failures = 0;         ///< Attempts that failed.
  std::uint64_t retries = 0;          ///< Attempts other than the first one of a record.
  std::uint64_t dead_letters = 0;     ///< Dead-letter records that the log has acknowledged.
  std::uint64_t letter_failures = 0;  ///< Dead-letter writes that failed and are retried.
  std::uint64_t outputs = 0;          ///< Output records of successful attempts.
  /// Records skipped because of `SessionProcessorOptions::skips_applied`.
  std::uint64_t skipped_applied = 0;
  std::uint64_t restored = 0;  ///< Changelog records that were restored.
};

/// A snapshot of the state of a SessionProcessor.
struct SessionStatus {
  std::string group;  ///< The consumer group.
  /// The error that ended `run_once()`; empty if the processor is running or was closed.
  std::string failure;
  SessionCounts counts;  ///< The counters.
  /// The number of failed attempts, by `errc_name()`.
  std::map<std::string, std::uint64_t> failures_by_error;
  SessionReport report;                             ///< The state of the partitions and sessions.
  std::map<std::string, std::int32_t> inputs = {};  ///< The partition count of each input topic.
  bool has_key_sessions = true;                     ///< False if an extractor defines the sessions.
  /// One line for each partition that waits for a serde outage to end.
  std::vector<std::string> serde_outages = {};
  /// The dead-letter topic. Empty if there are several inputs and each has its own, `<topic>.dlq`.
  std::string dead_letter_topic = {};
};

/// Receives one value of each session. Returns false to end the scan.
using SessionValueVisitor = std::function<bool(ByteView session, ByteView value)>;

/// Runs a handler for the records of one or more topics, in order within each session.
///
/// Guarantee: The records of a session are processed in order, and none is skipped. State and
/// offsets commit atomically. After a crash, uncommitted records are reprocessed, so outputs may
/// repeat unless `processing_guarantee` is `kExactlyOnceV2` (`docs/reference/guarantees.md`).
///
/// Errors: `run_once()` fails if the log rejects outputs, changelog records or offsets, or if a
/// handler returns `Outcome::stop()`. Call `close()` and open a new processor, which reprocesses
/// the uncommitted records.
///
/// Threading: One thread at a time. Any thread can call `counts()`, `status()`, `metrics()`,
/// `wake()` and the queries.
class SessionProcessor {
 public:
  /// Creates a processor and joins the group. Partitions are assigned during `run_once()`.
  /// `backend` and `clock` must outlive the processor.
  ///
  /// Errors: `kInvalidConfig`; `kUnknownTopic` if an input or output does not exist; errors of the
  /// log.
  static Result<std::unique_ptr<SessionProcessor>> open(Backend& backend, const Clock& clock,
                                                        SessionProcessorOptions options,
                                                        SessionHandler handler);
  /// Stops without committing, like a crash. Call `close()` first for a clean shutdown.
  virtual ~SessionProcessor() = default;

  /// Runs one iteration of the poll loop, waiting up to `timeout` for records. After an error, call
  /// `close()`.
  virtual Status run_once(Duration timeout) = 0;
  /// Asks the handlers to stop, drains them, writes pending dead-letter records, commits and leaves
  /// the group. If `run_once()` has failed, it commits only what is already durable.
  virtual Status close(SessionEngine::Close mode, Duration deadline) = 0;
  /// Wakes the polling thread and the workers, so that they check the clock again.
  virtual void wake() = 0;

  /// Returns the counters.
  virtual SessionCounts counts() const = 0;
  /// Returns the current status, which the polling thread gathers in its next iteration (see
  /// `SessionEngine::report()`).
  virtual SessionStatus status(const SessionQuery& query = {}) = 0;
  /// Returns the registry that holds the figures of `status()`. The program may add its own
  /// metrics.
  virtual MetricsRegistry& metrics() = 0;
  /// Returns the counters and gauges of the session engine.
  virtual SessionSignals signals() const = 0;
  /// Returns up to `count_max` unfinished records of each partition, starting with its first one.
  virtual std::vector<StuckRecord> stuck(std::size_t count_max) const = 0;
  /// Returns the committed position of each partition, from memory.
  virtual std::vector<std::pair<TopicPartition, Offset>> positions() const = 0;
  /// Returns when work is next due without further input, or `std::nullopt` if never. It is meant
  /// for simulated time.
  virtual std::optional<MonotonicTime> next_due() const = 0;

  /// Returns the committed value `name` of a session. `topic` may be omitted if there is only one
  /// input.
  ///
  /// Errors: `kTimedOut` if the partition is not assigned to this processor; `kInvalidArgument` if
  /// `topic` is not an input; `kUnsupported` without state; errors of the store.
  virtual Result<std::optional<std::string>> query_value(ByteView /*session*/, ByteView /*name*/,
                                                         std::string_view /*topic*/ = {}) const {
    return Error(Errc::kUnsupported, "this session processor does not implement queries");
  }
  /// Visits the committed value `name` of all sessions in the assigned partitions, in byte order of
  /// the sessions.
  virtual Status query_values(ByteView /*name*/, const SessionValueVisitor& /*visit*/,
                              std::string_view /*topic*/ = {}) const {
    return Error(Errc::kUnsupported, "this session processor does not implement queries");
  }
  /// Like `query_value()`, but deserializes the value with `Serde<T>`.
  template <Serdeable T>
  Result<std::optional<T>> query_value_as(ByteView session, ByteView name,
                                          std::string_view topic = {}) const {
    WEIR_TRY_ASSIGN(const std::optional<std::string> bytes, query_value(session, name, topic));
    std::optional<T> value;
    if (bytes.has_value()) {
      WEIR_TRY(check_value_type(name, &internal::layout_of<T>, topic));
      WEIR_TRY_ASSIGN(value, Serde<T>::read(*bytes));
    }
    return value;
  }

  /// Announces that `close()` will follow and must finish within `deadline` from now. A rebalance
  /// that waits for handlers then ends by that time too. Any thread can call it.
  virtual void announce_close(Duration /*deadline*/) {}
  /// Returns the number of partitions that are assigned but not running yet.
  virtual std::size_t starting_partitions() const { return 0; }
  /// Returns a deadline for `close()` that allows the handlers `session.rebalance.drain.max.ms`.
  virtual Duration hand_over_max() const { return session_hand_over_max({}); }

 private:
  virtual Status check_value_type(ByteView /*name*/, internal::LayoutFunction /*layout*/,
                                  std::string_view /*topic*/) const {
    return {};
  }
};

/// Runs the processor until SIGINT, SIGTERM or an error, and then closes it.
///
/// The processor keeps its partitions while handlers are running, for up to
/// `session.rebalance.drain.max.ms` or 8 seconds, whichever is longer. A second signal ends the
/// process immediately.
///
/// Errors: Those of `SessionProcessor::run_once()` and `SessionProcessor::close()`.
///
/// Threading: One call at a time for each processor. A signal ends all concurrent calls.
Status run_until_signal(SessionProcessor& processor);
/// Like the other overload, but with the deadline for closing, measured from the signal.
Status run_until_signal(SessionProcessor& processor, Duration close_deadline);

}  // namespace weir
