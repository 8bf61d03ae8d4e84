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

namespace weir::log {

class ProducerCore;

enum class Acks {
  kAll,   // acks=all: below the high watermark; on an fsync topic it survives a power cut
  kOne,   // acks=1: appended
  kNone,  // acks=0: handed to the log; the answer has no offset
};

enum class Partitioner {
  kDefault,     // by the key as Java does; without one sticky by bytes (KIP-794)
  kRoundRobin,  // every partition in turn, also with a key
};

// Partition of a record that names none, 0 to `partitions` - 1. Thread-safe: called on the threads
// that send.
using PartitionFunction =
    std::function<std::int32_t(const std::string& topic, const NullableBytes& key,
                               const NullableBytes& value, std::int32_t partitions)>;

// Names in brackets are Kafka's settings, which parse() reads.
struct ProducerOptions {
  Acks acks = Acks::kAll;
  std::int64_t batch_size = 16'384;           // batch.size, bytes
  std::int64_t linger_ms = 5;                 // linger.ms: how long a batch waits for more records
  std::int64_t buffer_memory = 33'554'432;    // buffer.memory: bytes not yet acknowledged
  std::int64_t max_block_ms = 60'000;         // max.block.ms: longest wait for room
  std::int64_t max_request_size = 1'048'576;  // max.request.size: largest record, as a batch alone
  // delivery.timeout.ms: from a batch's first record to its acknowledgement; at least linger.ms.
  std::int64_t delivery_timeout_ms = 120'000;
  // enable.idempotence: the batches carry a producer id and sequences, so that the log takes none
  // twice and none out of order; as a Kafka client would send them. Only with acks=all.
  bool enable_idempotence = true;
  // transactional.id: records are sent in transactions alone; one producer has it, a newer one
  // fences the older. Needs acks=all and idempotence. Empty: no transactions.
  std::string transactional_id;
  // transaction.timeout.ms: an open transaction is aborted after it; at most the log's
  // transaction.max.timeout.ms.
  std::int64_t transaction_timeout_ms = 60'000;
  Partitioner partitioner = Partitioner::kDefault;  // partitioner.class: default, round_robin
  bool partitioner_ignore_keys = false;             // partitioner.ignore.keys, for kDefault
  PartitionFunction partition_function;             // set: used instead of `partitioner`
  // compression.type and its level; a topic with a compression.type of its own overrides it.
  Compression compression;
  // For the serdes of typed records: a schema registry and its settings.
  std::shared_ptr<const SerdeEnvironment> serde_environment = {};
  // partitioner.adaptive.partitioning.enable: on a remote log, records without a key go less often
  // to partitions that are slow to acknowledge.
  bool partitioner_adaptive = true;

  // By Kafka's names. Errors: kInvalidConfig with every mistake.
  static Result<ProducerOptions> parse(const std::map<std::string, std::string>& settings);
};

struct ProducerRecord {
  std::string topic;
  std::optional<PartitionId> partition;  // nullopt: the partitioner chooses
  NullableBytes key;
  NullableBytes value;
  Timestamp timestamp = kNoTimestamp;  // kNoTimestamp: now
  HeadersView headers;
};

// The optional parts of a record that is sent to a Topic<K, V>.
struct SendOptions {
  std::optional<PartitionId> partition = {};  // nullopt: the partitioner chooses
  Timestamp timestamp = kNoTimestamp;         // kNoTimestamp: now
  HeadersView headers = {};
};

// Serializes typed records. A result borrows from the encoder until its next call.
class RecordEncoder {
 public:
  RecordEncoder() = default;
  explicit RecordEncoder(weir::internal::ClientSerdes& serdes) : serdes_(&serdes) {}

  // `key` is null for a record without a key. Errors: kInvalidRecord (the serde rejects a value).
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

// Where a record went.
struct RecordMetadata {
  TopicPartition partition;
  Offset offset;  // kNoOffset with acks=0
  // The record's, or when it was appended (message.timestamp.type=LogAppendTime).
  Timestamp timestamp = kNoTimestamp;
  std::int32_t serialized_key_size = -1;  // bytes; -1 null
  std::int32_t serialized_value_size = -1;

  bool has_offset() const { return offset != kNoOffset; }
};

// Writes records from any thread, batched by partition.
//
// Threading: thread-safe; close() and the destructor are called by one thread. Callbacks run on the
//            producer's own thread, each exactly once for a record that was taken, in the order of
//            a partition. They may send(), which then does not wait for room; what waits
//            (send_sync, flush, close) refuses to be called by them.
// Order:     records of one partition keep the order of the sends.
// Bounds:    buffer.memory; a full buffer blocks send() up to max.block.ms, then kTimedOut.
class Producer {
 public:
  using Callback = std::function<void(const Result<RecordMetadata>&)>;
  using Future = std::future<Result<RecordMetadata>>;

  // `log` outlives the producer. Errors: kReadOnly, kInvalidConfig; with idempotence kIo, kNoSpace,
  // kTimedOut when no producer id could be had.
  static Result<std::unique_ptr<Producer>> open(EmbeddedLog& log, ProducerOptions options = {});
  // The same on any backend.
  static Result<std::unique_ptr<Producer>> open(Backend& backend, ProducerOptions options = {});
  // close() without a deadline.
  ~Producer();

  // Encodes the record; its bytes may be reused on return. `done` runs once the record is
  // acknowledged, or lost with an error: what the append said, kUnknownTopic (deleted meanwhile),
  // kTimedOut (delivery.timeout.ms: the outcome is unknown), kClosed (close() gave up before it was
  // written).
  // Errors, then the record was not taken and `done` does not run: kUnknownTopic (also a partition
  // that does not exist), kInvalidArgument (a partition function's answer; no open transaction of a
  // transactional producer), what made the transaction one that can only be aborted, kHandlerThrew
  // (the partition function), kInvalidTimestamp, kRecordTooLarge (names the setting), kTimedOut (no
  // room), kClosed.
  Status send(const ProducerRecord& record, Callback done = {});
  // The same with a future, which always gets its answer.
  Result<Future> send_future(const ProducerRecord& record);
  // Sends its batch at once, without linger.ms, and waits for the answer.
  Result<RecordMetadata> send_sync(const ProducerRecord& record);

  // The same for a Topic<K, V>, whose serdes encode the key and value. An empty std::optional is
  // sent as null. Errors also: kInvalidRecord (the serde rejects the value).
  template <TypedTopic T>
  Status send(const T& topic, const typename T::Key& key, const typename T::Value& value,
              const SendOptions& options = {}, Callback done = {}) {
    RecordEncoder encoder(serdes_);
    WEIR_TRY_ASSIGN(const ProducerRecord record, encoder.encode(topic, &key, value, options));
    return send(record, std::move(done));
  }
  template <TypedTopic T>
  Result<RecordMetadata> send_sync(const T& topic, const typename T::Key& key,
                                   const typename T::Value& value,
                                   const SendOptions& options = {}) {
    RecordEncoder encoder(serdes_);
    WEIR_TRY_ASSIGN(const ProducerRecord record, encoder.encode(topic, &key, value, options));
    return send_sync(record);
  }
  // Sends a record without a key.
  template <TypedTopic T>
  Status send_value(const T& topic, const typename T::Value& value, const SendOptions& options = {},
                    Callback done = {}) {
    RecordEncoder encoder(serdes_);
    WEIR_TRY_ASSIGN(const ProducerRecord record, encoder.encode(topic, nullptr, value, options));
    return send(record, std::move(done));
  }

  // Waits until everything sent before is answered. Errors: the first of a lost batch since the
  // last flush().
  Status flush();
  // --- Transactions; transactional.id is set
  //
  //   producer->init_transactions();
  //   producer->begin_transaction();
  //   producer->send(...); producer->send_offsets_to_transaction(offsets, group->metadata());
  //   producer->commit_transaction();
  //
  // Everybody who reads with isolation.level=read_committed sees all of a transaction, the offsets
  // with it, or nothing. kFenced from any call is final: a newer producer has the transactional.id,
  // close this one. Errors of all: kInvalidArgument when the call is out of turn.

  // Once, first: fences the producers that had the id before and aborts what they left open. Waits
  // up to max.block.ms for that. Errors also: kInvalidConfig (transaction.timeout.ms), kIo,
  // kNoSpace, kConcurrentTransactions (call it again).
  Status init_transactions();
  Status begin_transaction();
  // The offsets count from the commit on. `group`: the member that read what was processed; kFenced
  // when it is no member any more.
  Status send_offsets_to_transaction(std::span<const PartitionOffset> offsets,
                                     const GroupMetadata& group);
  // Sends what is not sent, and returns when all of it and the commit are on disk; callbacks ran
  // before. Errors: of a record that could not be sent, or kInvalidTxnState (it took longer than
  // transaction.timeout.ms and was aborted): abort_transaction(), then begin anew. kNoSpace: call
  // it again. kTimedOut: whether it is committed is unknown; call it again.
  Status commit_transaction();
  // What was not sent yet is not sent; its callbacks get kInvalidTxnState. Errors: as
  // commit_transaction().
  Status abort_transaction();

  // No send() from now on; aborts an open transaction; waits until everything is answered. At the
  // deadline what was not written fails with kClosed, what was not acknowledged with kTimedOut.
  // Idempotent. Errors: as flush().
  Status close(Duration timeout = Duration::max());

 private:
  friend class Sender;  // writes what belongs together as one batch
  Producer(std::unique_ptr<ProducerCore> impl, std::shared_ptr<const SerdeEnvironment> serdes);
  weir::internal::ClientSerdes serdes_;
  std::unique_ptr<ProducerCore> impl_;
};

}  // namespace weir::log
