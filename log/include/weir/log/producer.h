#pragma once

#include <weir/log/embedded_log.h>
#include <weir/runtime/backend.h>
#include <weir/runtime/client_serdes.h>
#include <weir/runtime/typed_topic.h>

#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>

/// @file
/// A producer with batching, idempotence and transactions, for any Backend.

namespace weir::log {

class ProducerCore;

/// When a record is acknowledged (Kafka's `acks`).
enum class Acks {
  /// `acks=all`: when it is below the high watermark. On an `fsync` topic it then survives a power
  /// failure.
  kAll,
  kOne,   ///< `acks=1`: when it is appended.
  kNone,  ///< `acks=0`: when it is passed to the log. The result has no offset.
};

/// The built-in ways to choose a record's partition.
enum class Partitioner {
  /// By key, like the Java client. Records without a key use sticky partitioning (KIP-794).
  kDefault,
  kRoundRobin,  ///< Each partition in turn, even for records with a key.
};

/// Returns the partition, from 0 to `partitions - 1`, of a record that does not specify one.
///
/// Threading: must be thread-safe, because the sending threads call it.
using PartitionFunction =
    std::function<std::int32_t(const std::string& topic, const NullableBytes& key,
                               const NullableBytes& value, std::int32_t partitions)>;

/// The settings of a Producer. parse() reads them under Kafka's names.
struct ProducerOptions {
  Acks acks = Acks::kAll;            ///< `acks`: when a record is acknowledged.
  std::int64_t batch_size = 16'384;  ///< `batch.size`: the target size of a batch in bytes.
  std::int64_t linger_ms = 5;        ///< `linger.ms`: how long a batch waits for more records.
  std::int64_t buffer_memory = 33'554'432;  ///< `buffer.memory`: the limit on unacknowledged bytes.
  std::int64_t max_block_ms = 60'000;       ///< `max.block.ms`: the longest wait for buffer space.
  /// `max.request.size`: the largest record, measured as a batch of its own.
  std::int64_t max_request_size = 1'048'576;
  /// `delivery.timeout.ms`: the longest time from a batch's first record to its acknowledgement. It
  /// must be at least `linger.ms`.
  std::int64_t delivery_timeout_ms = 120'000;
  /// `enable.idempotence`: batches carry a producer id and sequence numbers, as in Kafka, so that
  /// the log neither duplicates nor reorders them. It applies only with `acks=all`.
  bool enable_idempotence = true;
  /// `transactional.id`. If it is set, records can be sent only in transactions, and a newer
  /// producer with the same id fences this one. It requires `acks=all` and idempotence.
  std::string transactional_id;
  /// `transaction.timeout.ms`: an open transaction is aborted after this time. It must not exceed
  /// the log's `transaction.max.timeout.ms`.
  std::int64_t transaction_timeout_ms = 60'000;
  /// `partitioner.class`: `default` or `round_robin`.
  Partitioner partitioner = Partitioner::kDefault;
  /// `partitioner.ignore.keys`: makes Partitioner::kDefault ignore keys.
  bool partitioner_ignore_keys = false;
  PartitionFunction partition_function;  ///< If set, it replaces `partitioner`.
  /// `compression.type` and its level. A topic's own `compression.type` overrides it.
  Compression compression;
  /// The schema registry and its settings, for the serdes of typed records.
  std::shared_ptr<const SerdeEnvironment> serde_environment = {};
  /// `partitioner.adaptive.partitioning.enable`: on a remote log, records without a key go less
  /// often to partitions that are slow to acknowledge.
  bool partitioner_adaptive = true;
  /// @cond INTERNAL
  // For a writer that sends an input in its order. Once an accepted record has failed, the unwritten
  // ones fail too, and so do send() and flush(). Each partition then has a prefix of what was sent
  // to it. On a remote log, that needs `acks=all`.
  bool stops_at_failure = false;
  // If set, a stopped producer asks it whether to continue, after the callbacks of all its records
  // have run. It must not call the producer.
  std::function<bool()> may_resume = {};
  /// @endcond

  /// Parses settings under Kafka's names.
  ///
  /// Errors: `kInvalidConfig`, listing every problem.
  static Result<ProducerOptions> parse(const std::map<std::string, std::string>& settings);
};

/// A record to send. It borrows its key, value and headers.
struct ProducerRecord {
  std::string topic;                     ///< The topic name.
  std::optional<PartitionId> partition;  ///< If unset, the partitioner chooses.
  NullableBytes key;                     ///< The key, which may be null.
  NullableBytes value;                   ///< The value; null is a tombstone.
  Timestamp timestamp = kNoTimestamp;    ///< `kNoTimestamp` selects the current time.
  HeadersView headers;                   ///< The headers.
};

/// The optional parts of a record that is sent to a `Topic<K, V>`.
struct SendOptions {
  std::optional<PartitionId> partition = {};  ///< If unset, the partitioner chooses.
  Timestamp timestamp = kNoTimestamp;         ///< `kNoTimestamp` selects the current time.
  HeadersView headers = {};                   ///< The headers.
};

/// Serializes typed records. A result borrows from the encoder until its next call.
///
/// Threading: confined to one thread at a time.
class RecordEncoder {
 public:
  RecordEncoder() = default;

  /// Uses a client's serde environment and caches. `serdes` must outlive the encoder.
  explicit RecordEncoder(weir::internal::ClientSerdes& serdes) : serdes_(&serdes) {}

  /// Serializes one record. `key` is null for a record without a key.
  ///
  /// Errors: `kInvalidRecord` (the serde rejects a value).
  template <TypedTopic T>
  Result<ProducerRecord> encode(const T& topic, const typename T::Key* key,
                                const typename T::Value& value, const SendOptions& options) {
    using weir::internal::FieldCodec;
    ProducerRecord record{std::string(topic.name), options.partition, {}, {},
                          options.timestamp,       options.headers};
    using KeyCodec = FieldCodec<typename T::Key>;
    using ValueCodec = FieldCodec<typename T::Value>;
    constexpr bool kChangesHeaders = KeyCodec::kHasContext || ValueCodec::kHasContext;
    if constexpr (kChangesHeaders) {
      headers_ = Headers(options.headers);
    }
    if (key != nullptr) {
      WEIR_TRY_ASSIGN(record.key,
                      KeyCodec::encode(*key, key_, {serdes_, topic.name, true}, &headers_));
    }
    WEIR_TRY_ASSIGN(record.value,
                    ValueCodec::encode(value, value_, {serdes_, topic.name, false}, &headers_));
    if constexpr (kChangesHeaders) {
      record.headers = headers_.view();
    }
    return record;
  }

 private:
  weir::internal::ClientSerdes* serdes_ = nullptr;
  Headers headers_;
  std::string key_;
  std::string value_;
};

/// Where a record was stored.
struct RecordMetadata {
  TopicPartition partition;  ///< The record's partition.
  Offset offset;             ///< The record's offset; `kNoOffset` with `acks=0`.
  /// The record's timestamp, or its append time with `message.timestamp.type=LogAppendTime`.
  Timestamp timestamp = kNoTimestamp;
  std::int32_t serialized_key_size = -1;    ///< In bytes; -1 for a null key.
  std::int32_t serialized_value_size = -1;  ///< In bytes; -1 for a null value.

  /// Returns whether the offset is known.
  bool has_offset() const { return offset != kNoOffset; }
};

/// Writes records from any thread, in batches per partition. The records of a partition keep the
/// order in which they were sent.
///
/// Bounds: while `buffer.memory` is full, send() blocks for up to `max.block.ms` and then returns
/// `kTimedOut`.
///
/// Threading: thread-safe, but only one thread may call close() and the destructor. Callbacks run
/// on the producer's thread, exactly once per accepted record and in order within a partition. A
/// callback may call send(), which then does not wait for buffer space. The blocking methods
/// send_sync(), flush() and close() fail when called from a callback.
class Producer {
 public:
  /// Receives the result of one send.
  using Callback = std::function<void(const Result<RecordMetadata>&)>;

  /// The future result of one send.
  using Future = std::future<Result<RecordMetadata>>;

  /// Creates a producer for an embedded log, which must outlive it.
  ///
  /// Errors: `kReadOnly`, `kInvalidConfig`; with idempotence, `kIo`, `kNoSpace` or `kTimedOut` if
  /// no producer id can be allocated.
  static Result<std::unique_ptr<Producer>> open(EmbeddedLog& log, ProducerOptions options = {});

  /// Creates a producer for any backend, which must outlive it.
  ///
  /// Errors: as for the other overload.
  static Result<std::unique_ptr<Producer>> open(Backend& backend, ProducerOptions options = {});

  /// Calls close() without a timeout.
  ~Producer();

  /// Encodes and queues a record. Its bytes may be reused when the call returns.
  ///
  /// `done` runs when the record is acknowledged or has failed. It can receive the error of the
  /// append, `kUnknownTopic` (the topic was deleted), `kTimedOut` (`delivery.timeout.ms` passed;
  /// the outcome is unknown) or `kClosed` (close() timed out before the record was written).
  ///
  /// Errors: `kUnknownTopic` (also for a partition that does not exist), `kInvalidArgument` (the
  /// partition function returned an invalid partition, or a transactional producer has no open
  /// transaction), `kHandlerThrew` (from the partition function), `kInvalidTimestamp`,
  /// `kRecordTooLarge` (the message names the setting), `kTimedOut` (the buffer stayed full),
  /// `kClosed`, or the earlier error that requires the transaction to be aborted. After an error,
  /// the record was not accepted and `done` does not run.
  Status send(const ProducerRecord& record, Callback done = {});

  /// Like send(), but returns a future, which is always completed.
  Result<Future> send_future(const ProducerRecord& record);

  /// Like send(), but sends the batch at once, ignoring `linger.ms`, and waits for the result.
  Result<RecordMetadata> send_sync(const ProducerRecord& record);

  /// Sends a record to a `Topic<K, V>`, whose serdes encode the key and value. An empty
  /// `std::optional` is sent as null.
  ///
  /// Errors: `kInvalidRecord` (the serde rejects the value), and those of the untyped send().
  template <TypedTopic T>
  Status send(const T& topic, const typename T::Key& key, const typename T::Value& value,
              const SendOptions& options = {}, Callback done = {}) {
    RecordEncoder encoder(serdes_);
    WEIR_TRY_ASSIGN(const ProducerRecord record, encoder.encode(topic, &key, value, options));
    return send(record, std::move(done));
  }

  /// Like the typed send(), but sends the batch at once and waits for the result.
  template <TypedTopic T>
  Result<RecordMetadata> send_sync(const T& topic, const typename T::Key& key,
                                   const typename T::Value& value,
                                   const SendOptions& options = {}) {
    RecordEncoder encoder(serdes_);
    WEIR_TRY_ASSIGN(const ProducerRecord record, encoder.encode(topic, &key, value, options));
    return send_sync(record);
  }

  /// Like the typed send(), for a record without a key.
  template <TypedTopic T>
  Status send_value(const T& topic, const typename T::Value& value, const SendOptions& options = {},
                    Callback done = {}) {
    RecordEncoder encoder(serdes_);
    WEIR_TRY_ASSIGN(const ProducerRecord record, encoder.encode(topic, nullptr, value, options));
    return send(record, std::move(done));
  }

  /// Waits until every record sent so far is acknowledged or has failed.
  ///
  /// Errors: that of the first batch that failed since the last flush().
  Status flush();

  /// Prepares the producer for transactions. It fences earlier producers with the same
  /// `transactional.id` and aborts their open transaction, waiting up to `max.block.ms`. Call it
  /// once, before the other transaction methods:
  ///
  ///     producer->init_transactions();
  ///     producer->begin_transaction();
  ///     producer->send(record);
  ///     producer->send_offsets_to_transaction(offsets, group->metadata());
  ///     producer->commit_transaction();
  ///
  /// Readers with `isolation.level=read_committed` see all records and offsets of a transaction, or
  /// none.
  ///
  /// Errors: `kInvalidConfig` (`transaction.timeout.ms`), `kIo`, `kNoSpace`,
  /// `kConcurrentTransactions` (retry the call). Every transaction method can also return
  /// `kInvalidArgument` (it was called out of order) or `kFenced`. `kFenced` is final: a newer
  /// producer has the `transactional.id`, so close this one.
  Status init_transactions();

  /// Begins a transaction.
  ///
  /// Errors: see init_transactions().
  Status begin_transaction();

  /// Adds offsets to the transaction. They take effect when it commits. `group` identifies the
  /// member that read the input.
  ///
  /// Errors: `kFenced` if that member is no longer in the group; see also init_transactions().
  Status send_offsets_to_transaction(std::span<const PartitionOffset> offsets,
                                     const GroupMetadata& group);

  /// Sends the remaining records, and returns when they and the commit are on disk and their
  /// callbacks have run.
  ///
  /// Errors: after the error of a record that could not be sent, or `kInvalidTxnState` (the
  /// transaction exceeded `transaction.timeout.ms`, or a topic grew), call abort_transaction() and
  /// start again. After `kNoSpace` or `kTimedOut` (the outcome is unknown), retry the call.
  Status commit_transaction();

  /// Aborts the transaction. Unsent records are discarded, and their callbacks receive
  /// `kInvalidTxnState`.
  ///
  /// Errors: as for commit_transaction().
  Status abort_transaction();

  /// Rejects further sends, aborts an open transaction and waits for all results. After `timeout`,
  /// unwritten records fail with `kClosed` and unacknowledged ones with `kTimedOut`. Idempotent.
  ///
  /// Errors: as for flush().
  Status close(Duration timeout = Duration::max());

 private:
  friend class Sender;  // writes related records as one batch
  Producer(std::unique_ptr<ProducerCore> impl, std::shared_ptr<const SerdeEnvironment> serdes);
  weir::internal::ClientSerdes serdes_;
  std::unique_ptr<ProducerCore> impl_;
};

}  // namespace weir::log
