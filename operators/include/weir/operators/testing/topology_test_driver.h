#pragma once

#include <weir/operators/error_policies.h>
#include <weir/operators/read_only_store.h>
#include <weir/operators/read_only_timed_store.h>
#include <weir/operators/topic.h>
#include <weir/operators/topology.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/record.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace weir::testing {

// A record that came out; null key and null value are std::nullopt.
template <class K, class V>
struct TestRecord {
  std::optional<K> key;
  std::optional<V> value;
  Timestamp timestamp = kNoTimestamp;
  std::vector<std::pair<std::string, std::optional<std::string>>> headers;
  friend bool operator==(const TestRecord&, const TestRecord&) = default;
};

// A record as bytes, with the topic it went to.
struct RawTestRecord {
  std::string topic;
  std::optional<std::string> key;
  std::optional<std::string> value;
  Timestamp timestamp = kNoTimestamp;
  std::vector<std::pair<std::string, std::optional<std::string>>> headers;
};

// Runs a topology in memory, record by record, with real tasks and stores and no log: every topic
// has one partition, and after each record the caches are flushed and everything is committed, so
// that caching merges nothing. What goes to a topic that the topology reads
// is fed back before pipe() returns. Internal topics are named "<application_id>-...". Lanes run on
// a real session processor without threads; a record that is tried again moves the wall clock on to
// its next attempt. As in Kafka's driver, a global table skips records that it cannot deserialize.
//
// Mistakes of the test (a topic that the topology does not read, a topology with a bad status())
// end the process. Threading: confined to its owner.
class TopologyTestDriver {
 public:
  struct Options {
    std::string application_id = "app";
    std::size_t cache_bytes_max = 0;  // statestore.cache.max.bytes
    Timestamp now = 0;                // the wall clock at the start
    ErrorPolicies errors;
    // As in AppOptions.
    std::int64_t idle_advance_ms = 0;
    std::int64_t timestamp_after_max_ms = -1;
    std::shared_ptr<SchemaRegistry> schema_registry = {};
    std::map<std::string, std::string> serde_settings = {};
  };

  explicit TopologyTestDriver(Topology topology) : TopologyTestDriver(std::move(topology), {}) {}
  TopologyTestDriver(Topology topology, Options options);
  ~TopologyTestDriver();

  // Errors: kHandlerThrew, kCorrupt, kInvalidTimestamp: what stopped the task. The driver is not
  // used further then. After a serde outage in a task, the record waits, and the next pipe() or
  // advance_wall_clock() tries it again.
  template <class K, class V>
  Status pipe(Topic<K, V> topic,
              const std::type_identity_t<std::optional<internal::PlainOf<K>>>& key,
              const std::type_identity_t<std::optional<internal::PlainOf<V>>>& value,
              Timestamp timestamp, HeadersView headers = {}) {
    std::string key_bytes;
    std::string value_bytes;
    internal::OutputHeaders written;
    const auto encode = [&]<class T>(const T& field, Side side, std::string& bytes) {
      return internal::write_nullable_field(
          field, bytes,
          internal::with_headers(context_of<T>(topic.name, side), headers, &written.added()));
    };
    RecordRef record{.key = {}, .value = {}, .timestamp = timestamp, .headers = {}};
    WEIR_TRY_ASSIGN(record.key, encode(key, Side::kKey, key_bytes));
    WEIR_TRY_ASSIGN(record.value, encode(value, Side::kValue, value_bytes));
    record.headers = written.of_new_record(headers, {record.key, internal::kHasContextSerde<K>},
                                           {record.value, internal::kHasContextSerde<V>});
    return pipe_bytes(topic.name, record);
  }
  Status pipe_bytes(std::string_view topic, const RecordRef& record);

  // The oldest record that was not read yet; nullopt when there is none.
  template <class K, class V>
  std::optional<TestRecord<internal::PlainOf<K>, internal::PlainOf<V>>> read(Topic<K, V> topic) {
    std::optional<RawTestRecord> raw = read_bytes(topic.name);
    if (!raw.has_value()) {
      return std::nullopt;
    }
    const Headers headers = headers_of(*raw);
    const auto context = [&](SerdeContext* of_field) {
      return internal::with_headers(of_field, headers.view());
    };
    return TestRecord<internal::PlainOf<K>, internal::PlainOf<V>>{
        value_of<internal::PlainOf<K>>(raw->key, context(context_of<K>(topic.name, Side::kKey))),
        value_of<internal::PlainOf<V>>(raw->value,
                                       context(context_of<V>(topic.name, Side::kValue))),
        raw->timestamp, std::move(raw->headers)};
  }
  template <class K, class V>
  std::vector<TestRecord<internal::PlainOf<K>, internal::PlainOf<V>>> read_all(Topic<K, V> topic) {
    std::vector<TestRecord<internal::PlainOf<K>, internal::PlainOf<V>>> all;
    while (auto record = read(topic)) {
      all.push_back(std::move(*record));
    }
    return all;
  }
  std::optional<RawTestRecord> read_bytes(std::string_view topic);
  // Everything that was written since the last call, internal topics too, in order of writing.
  // Does not take anything away from read().
  std::vector<RawTestRecord> take_written();

  // The store's value; nullopt when absent.
  template <class K, class V>
  std::optional<V> get(KvStore<K, V> store, const std::type_identity_t<K>& key) {
    std::string key_bytes;
    append(key, key_bytes);
    std::optional<std::pair<std::string, Timestamp>> found = get_bytes(store.name, key_bytes);
    return found.has_value() ? value_of<V>(found->first) : std::nullopt;
  }
  struct StoreRow {
    std::string key;
    std::string value;
    Timestamp timestamp = kNoTimestamp;
  };
  // All entries in byte order of the key.
  std::vector<StoreRow> rows(std::string_view store);
  // As App::store() and App::store_bytes().
  template <class Handle>
  typename Handle::ReadOnly store(Handle handle) {
    return typename Handle::ReadOnly(store_bytes(handle.name));
  }
  ReadOnlyByteStore store_bytes(std::string_view name);

  // Records that operators dropped: null keys and values, and what the error policies skipped.
  std::uint64_t dropped() const;
  Timestamp now() const;
  // Moves the wall clock, runs the punctuators that are due and commits.
  Status advance_wall_clock(Duration by);
  // Closes open windows and joins, as at the end of a bounded replay.
  Status finish_input();

 private:
  using Side = internal::RecordSide;
  struct State;
  static Headers headers_of(const RawTestRecord& record);
  // Null for an internal topic.
  SerdeContext* serde_context(std::string_view topic, Side side, const void* type);
  std::optional<std::pair<std::string, Timestamp>> get_bytes(std::string_view store, ByteView key);

  template <class T>
  static void append(const T& value, std::string& out) {
    internal::append_bytes(value, out);
  }
  template <class T>
  SerdeContext* context_of(std::string_view topic, Side side) {
    return internal::kHasContextSerde<T> ? serde_context(topic, side, &internal::kTypeTag<T>)
                                         : nullptr;
  }
  template <class T>
  static std::optional<T> value_of(const std::optional<std::string>& bytes,
                                   SerdeContext* context = nullptr) {
    if (!bytes.has_value()) {
      return std::nullopt;
    }
    return internal::read_field<T>(*bytes, context).value();
  }

  std::unique_ptr<State> state_;
};

}  // namespace weir::testing
