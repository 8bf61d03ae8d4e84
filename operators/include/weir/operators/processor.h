#pragma once

#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/processor_host.h>
#include <weir/operators/internal/processor_stores.h>
#include <weir/operators/store_view.h>
#include <weir/operators/timers.h>
#include <weir/operators/topic.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/record.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

/// @file
/// Custom operators with state and timers, like Kafka Streams' Processor API.
///
/// @code
/// class Dedup : public weir::Processor<std::string, Order> {
///  public:
///   void init(Context& context) override {
///     context_ = &context;
///     seen_ = context.store(kSeen);
///   }
///   void process(const weir::Record<std::string, Order>& record) override {
///     if (!seen_.put_if_absent(record.key, record.timestamp).has_value()) {
///       context_->forward(record);
///     }
///   }
///  private:
///   Context* context_ = nullptr;
///   weir::KeyValueStoreView<std::string, std::int64_t> seen_;
/// };
///
/// stream.process([] { return std::make_unique<Dedup>(); }, kSeen).to(kOrders);
/// @endcode

namespace weir {

template <class K, class V>
class GlobalStoreView;
template <class K, class V>
class FixedKeyProcessorContext;

namespace internal {
template <class, class, class, class>
class ProcessorNode;
}

/// A record that owns its data, so that changing it affects no other operator.
///
/// Unless `K` is a `std::optional`, a processor never receives a null key, and likewise for `V` and
/// null values. Such records are dropped and counted.
template <class K, class V>
struct Record {
  K key{};                             ///< The key.
  V value{};                           ///< The value.
  Timestamp timestamp = kNoTimestamp;  ///< The event time, in milliseconds since 1970.
  Headers headers = {};                ///< The headers.
  /// @cond INTERNAL
  // Structured bindings see only the members above.
  template <std::size_t I>
  auto& get() {
    return std::get<I>(std::tie(key, value, timestamp, headers));
  }
  template <std::size_t I>
  const auto& get() const {
    return std::get<I>(std::tie(key, value, timestamp, headers));
  }
  internal::ExactTime exact = {};
  /// @endcond

  /// Returns the event time with the precision that its source declared (`docs/reference/time.md`).
  ///
  /// Errors: It throws after the year 2261.
  std::chrono::sys_time<std::chrono::nanoseconds> time() const {
    return exact.at(timestamp).time_point();
  }
  /// Returns a copy with a different event time.
  template <class Unit>
  [[nodiscard]] Record with_time(std::chrono::sys_time<Unit> new_time) const {
    const internal::ExactTime parts = internal::to_exact_time(new_time);
    return {key, value, parts.timestamp, headers, parts};
  }
};

/// A record whose key cannot be changed. It is created by the library or by `with_value()`.
template <class K, class V>
class FixedKeyRecord {
 public:
  /// Returns the key.
  const K& key() const { return key_; }
  /// Returns a copy with a different value.
  template <class V2>
  FixedKeyRecord<K, V2> with_value(V2 new_value) const {
    return FixedKeyRecord<K, V2>(key_, std::move(new_value), timestamp, headers, exact_);
  }
  /// Returns the event time; see `Record::time()`.
  std::chrono::sys_time<std::chrono::nanoseconds> time() const {
    return exact_.at(timestamp).time_point();
  }

  V value;              ///< The value.
  Timestamp timestamp;  ///< The event time, in milliseconds since 1970.
  Headers headers;      ///< The headers.

 private:
  template <class, class>
  friend class FixedKeyRecord;
  template <class, class, class, class>
  friend class internal::ProcessorNode;
  template <class, class>
  friend class FixedKeyProcessorContext;
  FixedKeyRecord(const K& its_key, V its_value, Timestamp its_timestamp, Headers its_headers,
                 internal::ExactTime exact)
      : value(std::move(its_value)),
        timestamp(its_timestamp),
        headers(std::move(its_headers)),
        key_(its_key),
        exact_(exact) {}
  K key_;
  internal::ExactTime exact_;
};

/// The Timers of a FixedKeyProcessor, which can be set only for the key of a record. Errors,
/// ownership and threading are as for Timers.
template <class K>
class FixedKeyTimers {
 public:
  /// Creates an unbound view, which may only be assigned to.
  FixedKeyTimers() = default;
  /// @cond INTERNAL
  explicit FixedKeyTimers(Timers<K> timers) : timers_(std::move(timers)) {}
  /// @endcond

  /// Returns false if the store was not passed to `process()`.
  explicit operator bool() const { return static_cast<bool>(timers_); }
  /// Sets a timer for the record's key; see `Timers::set()`.
  template <class V, class Time = Timestamp>
  void set(const FixedKeyRecord<K, V>& record, Time time) {
    timers_.set(record.key(), time);
  }
  /// Cancels a timer of the record's key and returns whether it was set.
  template <class V, class Time = Timestamp>
  bool cancel(const FixedKeyRecord<K, V>& record, Time time) {
    return timers_.cancel(record.key(), time);
  }

 private:
  Timers<K> timers_;
};

/// The handle of a function that `ProcessorContextBase::schedule()` runs periodically. It is valid
/// as long as its processor.
///
/// Threading: Use it only on the task's thread.
class Punctuation {
 public:
  /// Creates a handle for which `cancel()` does nothing.
  Punctuation() = default;
  /// @cond INTERNAL
  Punctuation(internal::ProcessorHost& host, std::uint64_t id) : host_(&host), id_(id) {}
  /// @endcond
  /// Stops the schedule. The scheduled function itself may call it.
  void cancel() {
    if (host_ != nullptr) {
      host_->cancel(id_);
    }
  }

 private:
  internal::ProcessorHost* host_ = nullptr;
  std::uint64_t id_ = 0;
};

/// The functions that ProcessorContext and FixedKeyProcessorContext share.
///
/// Threading: Use it only on the task's thread.
class ProcessorContextBase {
 public:
  /// @cond INTERNAL
  explicit ProcessorContextBase(internal::ProcessorCore& core) : core_(core) {}
  /// @endcond

  /// Calls `function(time)` periodically, in stream time or wall-clock time.
  ///
  /// When it is due, the function runs once, however many intervals have passed. It is next due at
  /// the following multiple of `interval` after its first time, which `start` can set. `interval`
  /// must be at least 1 ms.
  template <class F>
    requires std::copy_constructible<F> && std::invocable<F&, Timestamp>
  Punctuation schedule(Duration interval, PunctuationType type, F function,
                       std::optional<Timestamp> start = std::nullopt) {
    return {core_.host(), core_.schedule(type, interval, start,
                                         [function = std::move(function)](Timestamp time) mutable {
                                           internal::invoke_users(function, time);
                                         })};
  }
  /// Requests a commit as soon as possible, instead of at the end of the commit interval.
  void request_commit() { core_.host().request_commit(); }
  /// Returns the origin of the input record. In a punctuator, the topic is empty and the partition
  /// and offset are -1.
  RecordContext record_context() {
    return core_.flow() == nullptr ? RecordContext() : core_.flow()->record;
  }
  /// Returns the highest timestamp that the task has taken for processing, or -1 before its first
  /// record.
  Timestamp stream_time() const { return core_.stream_time(); }
  /// Returns the wall-clock time, in milliseconds since 1970.
  Timestamp wall_clock_time() const { return core_.host().wall_clock_time(); }
  /// Returns the id of the task.
  const std::string& task_id() const { return core_.host().task_id(); }
  /// Returns the `application.id`.
  const std::string& application_id() const { return core_.host().application_id(); }

  ///@{
  /// Returns the view of a store that was passed to `process()`.
  ///
  /// Errors: Any other store stops the application, and its view converts to false.
  template <class K, class V>
  KeyValueStoreView<K, V> store(KvStore<K, V> handle) {
    return KeyValueStoreView<K, V>(core_, handle.name);
  }
  template <class Handle>
  typename Handle::View store(Handle handle) {
    return typename Handle::View(core_, handle.name);
  }
  ///@}
  /// Returns a read-only view of the store of a global table.
  template <class K, class V>
  GlobalStoreView<K, V> global_store(KvStore<K, V> handle) {
    return {core_, handle.name};
  }

 protected:
  /// @cond INTERNAL
  internal::ProcessorCore& core_;
  /// @endcond
};

/// The context of a Processor, which forwards records with keys `K` and values `V`.
///
/// Threading: Use it only on the task's thread.
template <class K, class V>
class ProcessorContext final : public ProcessorContextBase {
 public:
  /// @cond INTERNAL
  ProcessorContext(internal::ProcessorCore& core, const internal::Emitter<K, V>& emitter)
      : ProcessorContextBase(core), emitter_(emitter) {}
  /// @endcond

  /// Sends a record to all downstream operators, which process it completely before the call
  /// returns. Without a timestamp, it gets that of the current record or punctuation.
  void forward(const Record<K, V>& record) {
    send(record, [&](internal::Flow& flow) { emitter_.forward(&record.key, record.value, flow); });
  }
  /// Sends a record only to the downstream operator named `child`.
  ///
  /// Errors: An unknown name stops the application.
  void forward(const Record<K, V>& record, std::string_view child) {
    if (const std::optional<std::size_t> index = core_.find_child(child); index.has_value()) {
      send(record, [&](internal::Flow& flow) {
        emitter_.forward_to(*index, &record.key, record.value, flow);
      });
    }
  }

  /// Opens a TimerStore that was passed to `process()`. Call it in `Processor::init()`.
  /// `function(key, time)` runs for each timer that is due, with that time as the default
  /// timestamp. It takes the time as a Timestamp or as a `std::chrono::sys_time`.
  template <class TimerKey, internal::TakesTimer<TimerKey> F>
  Timers<TimerKey> timers(TimerStore<TimerKey> handle, F function) {
    return {core_, handle,
            [function = std::move(function)](const TimerKey& key, Timestamp time) mutable {
              internal::invoke_users(function, key, internal::timer_argument<F, TimerKey>(time));
            }};
  }

 private:
  template <class Send>
  void send(const Record<K, V>& record, Send&& send) {
    internal::Flow flow = core_.flow_for(record.timestamp, record.exact, record.headers.view());
    send(flow);
  }

  const internal::Emitter<K, V>& emitter_;
};

/// The context of a FixedKeyProcessor.
///
/// Threading: Use it only on the task's thread.
template <class K, class V>
class FixedKeyProcessorContext final : public ProcessorContextBase {
 public:
  /// @cond INTERNAL
  FixedKeyProcessorContext(internal::ProcessorCore& core, const internal::Emitter<K, V>& emitter)
      : ProcessorContextBase(core), emitter_(emitter) {}
  /// @endcond

  /// Sends a record to all downstream operators; see `ProcessorContext::forward()`.
  void forward(const FixedKeyRecord<K, V>& record) {
    internal::Flow flow = core_.flow_for(record.timestamp, record.exact_, record.headers.view());
    emitter_.forward(&record.key(), record.value, flow);
  }

  /// Like `ProcessorContext::timers()`. `function` receives a record with the timer's key, whose
  /// value and timestamp are the timer's time.
  ///
  /// `Key` is always `K`. It is a template parameter because `TimerStore<K>` does not exist for an
  /// optional `K`.
  template <std::same_as<K> Key, std::invocable<const FixedKeyRecord<K, Timestamp>&> F>
  FixedKeyTimers<K> timers(TimerStore<Key> handle, F function) {
    return FixedKeyTimers<K>(Timers<K>(
        core_, handle, [function = std::move(function)](const K& key, Timestamp time) mutable {
          const FixedKeyRecord<K, Timestamp> timer = timer_record(key, time);
          internal::invoke_users(function, timer);
        }));
  }

 private:
  static FixedKeyRecord<K, Timestamp> timer_record(const K& key, Timestamp time) {
    return {key, time, time, {}, {}};
  }

  const internal::Emitter<K, V>& emitter_;
};

/// The base class of a custom operator for `Stream::process()`. It receives records of `K` and `V`,
/// and forwards records of `KOut` and `VOut`.
///
/// Errors: If `process()` throws, `processing.exception.handler` applies.
///
/// Threading: Each task has its own processor and calls it only on the task's thread.
template <class K, class V, class KOut = K, class VOut = V>
class Processor {
 public:
  using Input = Record<K, V>;                    ///< The type of the input records.
  using KeyOut = KOut;                           ///< The key type of the output records.
  using ValueOut = VOut;                         ///< The value type of the output records.
  using Context = ProcessorContext<KOut, VOut>;  ///< The type of the context.

  virtual ~Processor() = default;
  /// Called once, after the stores are restored and before the first record. What it writes and
  /// forwards is committed like the effects of a punctuator. `context` is valid as long as the
  /// processor.
  ///
  /// Errors: An exception stops the application.
  virtual void init(Context& /*context*/) {}
  /// Called for each input record.
  virtual void process(const Record<K, V>& record) = 0;
  /// Called once after the last record if `init()` returned, upstream processors first. On a clean
  /// stop, what it writes and forwards is part of the last commit; after an error it is discarded.
  virtual void close() {}
};

/// The base class of a custom operator for `Stream::process_values()`. It cannot change the key, so
/// it causes no repartition downstream. Errors and threading are as for Processor.
template <class K, class V, class VOut = V>
class FixedKeyProcessor {
 public:
  using Input = FixedKeyRecord<K, V>;                 ///< The type of the input records.
  using ValueOut = VOut;                              ///< The value type of the output records.
  using Context = FixedKeyProcessorContext<K, VOut>;  ///< The type of the context.

  virtual ~FixedKeyProcessor() = default;
  /// Called once before the first record; see `Processor::init()`.
  virtual void init(Context& /*context*/) {}
  /// Called for each input record.
  virtual void process(const FixedKeyRecord<K, V>& record) = 0;
  /// Called once after the last record; see `Processor::close()`.
  virtual void close() {}
};

namespace internal {

// The type of the processors that a supplier creates.
template <class F>
using SuppliedProcessor = typename std::invoke_result_t<const F&>::element_type;
template <class F, class K, class V>
concept ProcessorSupplier = requires(const F& supply) {
  typename SuppliedProcessor<F>::KeyOut;
  requires std::derived_from<SuppliedProcessor<F>,
                             Processor<K, V, typename SuppliedProcessor<F>::KeyOut,
                                       typename SuppliedProcessor<F>::ValueOut>>;
};
template <class F, class K, class V>
concept FixedKeyProcessorSupplier = requires(const F& supply) {
  typename SuppliedProcessor<F>::ValueOut;
  requires std::derived_from<SuppliedProcessor<F>,
                             FixedKeyProcessor<K, V, typename SuppliedProcessor<F>::ValueOut>>;
};

// Calls through the base class, because a subclass may hide close() or make it private.
template <class... Types>
void close_processor(Processor<Types...>& processor) {
  processor.close();
}
template <class... Types>
void close_processor(FixedKeyProcessor<Types...>& processor) {
  processor.close();
}

// `Made` is a Processor or a FixedKeyProcessor.
template <class K, class V, class KOut, class Made>
class ProcessorNode : public EmittingNode<KOut, typename Made::ValueOut>, public Receiver<K, V> {
 public:
  ProcessorNode(const NodeSlot& slot, Wiring& wiring, std::unique_ptr<Made> processor)
      : core_(slot, wiring), context_(core_, this->emitter_), processor_(std::move(processor)) {}

  bool init() override {
    core_.run_init([&] { processor_->init(context_); });
    core_.check_timers();
    is_open_ = true;
    return true;
  }
  bool is_open() const override { return is_open_; }
  void close() override {
    is_open_ = false;
    core_.run_init([&] { close_processor(*processor_); });
  }

  void advance_time(Timestamp time, Flow& flow) override { core_.advance_time(time, flow); }
  Timestamp closing_time() override { return core_.closing_time(); }
  Timestamp next_release_time() override { return core_.next_release_time(); }

  void receive(const K* key, const V& value, Flow& flow) override {
    if (key == nullptr) {
      core_.site().drop(DropReason::kNullKey, flow);
      return;
    }
    const Timestamp time =
        core_.has_timers() ? core_.admit(core_.site().task.time_of(flow)) : kNoTimestamp;
    if (core_.has_timers() && !core_.advance_before_record(time, flow)) {
      return;
    }
    core_.run(flow, [&] {
      processor_->process(typename Made::Input{*key, value, flow.record.timestamp,
                                               Headers(flow.record.headers), flow.record.exact});
    });
    if (core_.has_timers()) {
      core_.advance_time(time, flow);  // for timers that were set in the past
    }
  }

 private:
  ProcessorCore core_;
  typename Made::Context context_;
  std::unique_ptr<Made> processor_;
  bool is_open_ = false;
};

template <class NodeType, class K, class V, class F>
class ProcessorFactory final : public NodeFactory {
 public:
  explicit ProcessorFactory(F supply, bool has_event_timers = false)
      : supply_(std::move(supply)), has_event_timers_(has_event_timers) {}
  // Timers withhold results, but no longer than until their own time.
  std::int64_t result_delay_ms() const override { return has_event_timers_ ? 1 : 0; }
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    auto node = make_node<NodeType>(slot, wiring, supply_());
    return wire<K, V>(slot, wiring, std::move(node));
  }

 private:
  F supply_;
  bool has_event_timers_;
};

}  // namespace internal
}  // namespace weir

/// @cond INTERNAL
template <class K, class V>  // NOLINTNEXTLINE(bugprone-std-namespace-*): allowed
struct std::tuple_size<weir::Record<K, V>> : std::integral_constant<std::size_t, 4> {};
template <std::size_t I, class K, class V>  // NOLINTNEXTLINE(bugprone-std-namespace-*): allowed
struct std::tuple_element<I, weir::Record<K, V>>
    : std::tuple_element<I, std::tuple<K, V, weir::Timestamp, weir::Headers>> {};
/// @endcond
