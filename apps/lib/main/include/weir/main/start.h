#pragma once

#include <weir/operators/internal/session_call.h>
#include <weir/weir.h>

#include <chrono>
#include <concepts>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

/// @file
/// Runs a topology inside a larger program (`docs/reference/embedding.md`). Link `weir::main`.
///
/// @code
/// WEIR_TRY_ASSIGN(auto app, weir::start(std::move(builder), {.application_id = "book", .data = "dir"}));
/// WEIR_TRY(app.receive(kQuotes, [](const auto& quote) { show(quote.key, quote.value); }));
/// WEIR_TRY(app.send(kFeed, "AAPL", message));
/// @endcode

namespace weir {

/// Where and how `start()` runs an application.
///
/// Without `data` and `bootstrap_servers`, it runs in memory, and nothing outlasts it. A record is
/// then freed once the application and the topic's callback have read it. Unread records, dead
/// letters and the inputs of global tables take at most 32 MiB of memory, and beyond that a temporary
/// file. Stores stay within the memory budget, and also continue under `TMPDIR`.
struct StartOptions {
  std::string application_id;  ///< `application.id`. It replaces the one in `settings`.
  /// A data directory, which is created if necessary. Other processes can use it at the same time.
  std::string data = {};
  /// The `HOST:PORT` list of a Weir or Kafka cluster. The default of `state.dir` is then in
  /// `./weir-state`.
  std::string bootstrap_servers = {};
  /// Settings for the clients of a cluster, such as its credentials; see `log::KafkaOptions`.
  std::map<std::string, std::string> client_properties = {};
  std::int32_t partitions = 1;  ///< The partition count of the topics that `start()` creates.
  AppOptions settings = {};  ///< The application's other settings. It always has its own threads.
};

/// A running application together with its log, a producer and the consumers of its callbacks.
///
/// Errors: if the application or a callback fails, or a record of `send()` cannot be written,
/// `error()` keeps the first cause. `send()`, `call()`, `drain()` and `close()` then return it. Close
/// the object and start another to continue.
///
/// Threading: thread-safe. Do not destroy it from a callback or a function of the topology.
class EmbeddedApp {
 public:
  /// Takes over the application. `other` can only be destroyed afterwards.
  EmbeddedApp(EmbeddedApp&& other) noexcept;
  EmbeddedApp& operator=(EmbeddedApp&&) = delete;
  /// Calls `close()` unless that was done, and logs its error.
  ~EmbeddedApp();

  /// Queues a record. It is stored moments later, and certainly when `drain()` or `close()` has
  /// succeeded. Records reach the application in the order of `send()` and `call()`. If it merges the
  /// record's topic or partition with that of the last one, this waits until that one is stored.
  /// After a record that cannot be written, no later one is stored.
  ///
  /// Bounds: those of `log::Producer`, which blocks while 32 MiB are not yet stored.
  ///
  /// Errors: that of `error()`, and those of `log::Producer::send()`. The record is then not sent.
  template <class K, class V>
  Status send(Topic<K, V> topic, const std::type_identity_t<K>& key,
              const std::type_identity_t<V>& value, const log::SendOptions& options = {}) {
    log::RecordEncoder encoder(serdes());
    WEIR_TRY_ASSIGN(const log::ProducerRecord record, encoder.encode(topic, &key, value, options));
    return send_record(record);
  }

  /// Passes each committed record of a topic to `callback`, in the order of its partition. Callbacks
  /// run on background threads, but only one at a time. They may use `send()`, `call()` and
  /// `store()`. A slow one delays the other callbacks and `drain()`, but not the application.
  /// What the callback refers to must live until `close()`, so declare it before this object.
  ///
  /// The consumer group `<application.id>-receive-<topic>` keeps the position, and divides the
  /// partitions among the instances. It starts at the beginning of the topic, and continues where
  /// `close()` left it. After a crash, the records of about the last `commit.interval.ms` are passed
  /// again, with the same offsets. Stdout is flushed before that position is stored; the callback
  /// must flush any other buffer itself.
  ///
  /// If the callback throws or a record cannot be decoded, the topic's delivery ends before that
  /// record, and `error()` names it. For a topic with tombstones, make `V` a `std::optional`.
  ///
  /// Errors: `kUnknownTopic`; `kClosed`; `kInvalidArgument` if the topic has a callback, or if the
  /// application runs in memory and a record was sent already.
  template <class K, class V, std::invocable<const log::TypedRecord<K, V>&> F>
  Status receive(Topic<K, V> topic, F callback) {
    static_assert(std::is_void_v<std::invoke_result_t<F&, const log::TypedRecord<K, V>&>>,
                  "the callback returns nothing; to end the delivery, it throws");
    return receive_records(
        std::string(topic.name),
        [topic, callback = std::move(callback), serdes = &serdes()](
            const TopicPartition& partition, const RecordView& record) mutable -> Status {
          WEIR_TRY_ASSIGN(const auto typed, log::decode(topic, partition, record, serdes));
          callback(typed);
          return {};
        });
  }

  /// Sends a record to lanes, waits until the handler's success is committed, and returns what that
  /// attempt forwarded, which may be nothing. `replies` gets those records too, and queries then
  /// show that state or a later one. Retries are waited for. The calls of a batch share its outputs.
  ///
  /// The record has the header `__session.call`. Finding the owner of a key and queuing the record
  /// can outlast `timeout` while the log does not respond.
  ///
  /// Bounds: 4,096 calls can wait for one `in_lanes()` operator.
  ///
  /// Errors: `kInvalidRecord` with the cause, if the record became a dead letter. `kTimedOut` with
  /// its partition and offset, if it may still be handled after the timeout, a rebalance or a stop.
  /// `kCorrupt` if a reply cannot be decoded. Nothing was written after `kFenced` (another instance
  /// owns the key), `kUnavailable` (the partition has no owner yet, or too many calls wait),
  /// `kInvalidArgument` (no lanes directly read `requests` and write `replies`, the key is null, or
  /// a function of the topology calls), and the errors of `send()`.
  template <class K, class V, class KOut, class VOut>
  Result<std::vector<Record<KOut, VOut>>> call(Topic<K, V> requests,
                                               const std::type_identity_t<K>& key,
                                               const std::type_identity_t<V>& value,
                                               Topic<KOut, VOut> replies, Duration timeout) {
    log::RecordEncoder encoder(serdes());
    WEIR_TRY_ASSIGN(log::ProducerRecord request, encoder.encode(requests, &key, value, {}));
    WEIR_TRY_ASSIGN(const std::vector<internal::CallReply> outputs,
                    call_record(std::move(request), replies.name, timeout));
    std::vector<Record<KOut, VOut>> records;
    for (const internal::CallReply& output : outputs) {
      WEIR_TRY_ASSIGN(KOut reply_key, decode<KOut>(output.key, output, replies.name, Side::kKey));
      WEIR_TRY_ASSIGN(VOut reply, decode<VOut>(output.value, output, replies.name, Side::kValue));
      records.push_back({std::move(reply_key), std::move(reply), output.timestamp, output.headers});
    }
    return records;
  }

  /// Waits until the records that were sent before are processed and committed, and the callbacks
  /// have returned for their results. Open windows stay open; see `App::finish_input()`.
  /// While the log does not respond, storing those records can outlast `timeout` by two minutes.
  ///
  /// Errors: that of `error()`; `kTimedOut`; `kClosed`; `kInvalidArgument` in a callback.
  Status drain(Duration timeout = std::chrono::minutes(1));

  /// Returns a handle for queries; see `App::store()`.
  template <class Handle>
  auto store(Handle handle, Duration timeout = std::chrono::seconds(30)) const {
    return app().store(handle, timeout);
  }

  /// Returns the application, for its state, metrics and status pages.
  App& app() const;
  /// Returns the log, for other topics and clients. In memory, it cannot delete or search anything.
  Backend& backend() const;
  /// Returns the first failure of the application, a callback or a write, or success.
  Status error() const;

  /// Drains for up to `drain_timeout`, ends the callbacks, stops the application and closes the log.
  /// The next start continues with what is left. In memory, it also drains what is sent meanwhile;
  /// after the first drain, only callbacks can still send. Later calls return the same result.
  ///
  /// Errors: that of `error()`; those of `App::stop()` and of closing the log; `kTimedOut` if
  /// records in memory were left; `kInvalidArgument` in a callback.
  Status close(Duration drain_timeout = std::chrono::seconds(10));

 private:
  class Impl;
  enum class Side { kKey, kValue };
  using Delivery = std::function<Status(const TopicPartition&, const RecordView&)>;

  friend Result<EmbeddedApp> start(const Topology& topology, StartOptions options);
  explicit EmbeddedApp(std::unique_ptr<Impl> impl);

  internal::ClientSerdes& serdes() const;
  Status send_record(const log::ProducerRecord& record);
  Status receive_records(const std::string& topic, Delivery deliver);
  Result<std::vector<internal::CallReply>> call_record(log::ProducerRecord request,
                                                       std::string_view reply_topic,
                                                       Duration timeout);

  template <class T>
  Result<T> decode(const std::optional<std::string>& bytes, const internal::CallReply& reply,
                   std::string_view topic, Side side) const {
    Result<T> decoded = internal::FieldCodec<T>::decode(
        bytes.has_value() ? NullableBytes(*bytes) : NullableBytes(),
        {&serdes(), topic, side == Side::kKey}, reply.headers.view());
    if (decoded.ok()) {
      return decoded;
    }
    return Error(Errc::kCorrupt,
                 "the call was handled, but its reply cannot be decoded; read it "
                 "from topic " +
                     std::string(topic) + ": " + decoded.error().message());
  }

  std::unique_ptr<Impl> impl_;
};

/// Opens the log, creates the topology's missing topics, which keep their records without a limit,
/// and starts the application. It does not wait for the stores to be restored.
///
/// Errors: `kInvalidConfig`; those of the topology, of opening the log and of `App::start()`.
Result<EmbeddedApp> start(const Topology& topology, StartOptions options);

/// Builds the topology and starts it.
inline Result<EmbeddedApp> start(StreamBuilder&& builder, StartOptions options) {
  return start(std::move(builder).build(), std::move(options));
}

}  // namespace weir
