#pragma once

#include <weir/operators/internal/aggregate.h>
#include <weir/operators/internal/usage.h>
#include <weir/operators/windowed_stream.h>

#include <concepts>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

/// @file
/// Aggregations of several grouped streams into one table.

namespace weir {

template <class K, class V>
class GroupedStream;

namespace internal {

// A grouped stream and its aggregator.
template <class K, class V, class F>
struct CogroupInput {
  using Key = PlainOf<K>;
  using Value = PlainOf<V>;
  template <class A>
  static constexpr bool kAggregates = Aggregator<F, Key, Value, A>;

  GroupInput input;
  F function;
  std::optional<std::string> late_topic = {};

  template <class A, class Init>
  CogroupPart part(const Init& init) const {
    return {input, make_factory<StoreNodeFactory<AggregateByNode<K, V, A, Init, F>, K, V, Init, F>>(
                       init, function)};
  }
  template <class ResultKey, class A>
  CogroupPart windowed_part(WindowOptions options, std::size_t index,
                            const AggregateFunctions<Key, A>& functions) const {
    options.late_topic = late_topic;
    options.clock_number = options.clock == WindowClock::kPerInput ? index : 0;
    return {input, make_factory<WindowFactory<K, V, A, ResultKey>>(
                       std::move(options), functions, aggregating_adder<Key, V, A>(function))};
  }
  template <class TopicV>
  void offer_late_topic(std::string_view topic) {
    if (std::same_as<PlainOf<TopicV>, Value>) {
      late_topic = std::string(topic);
    }
  }
};

template <class A, class... Inputs>
concept AggregateOfAll = (Inputs::template kAggregates<A> && ...);

}  // namespace internal

/// A CogroupedStream with windows. The result, errors and threading are as for WindowedStream.
template <class Key, class Windows, class... Inputs>
class WindowedCogroupedStream
    : public NamedAggregations<WindowedCogroupedStream<Key, Windows, Inputs...>, Key, void,
                               Windows::template Store> {
  using Named = NamedAggregations<WindowedCogroupedStream, Key, void, Windows::template Store>;
  using ResultKey = typename Windows::template Key<Key>;

 public:
  /// @cond INTERNAL
  WindowedCogroupedStream(std::tuple<Inputs...> inputs, const Windows& windows)
      : inputs_(std::move(inputs)),
        options_{.shape = windows.shape(), .clock = internal::WindowClock::kPerInput} {}
  using Named::aggregate;
  /// @endcond

  /// Closes each window for all inputs at once. By default, as in Kafka Streams, each input has its
  /// own time, and an input that lags by more than the store's retention can restart expired
  /// windows.
  [[nodiscard]] WindowedCogroupedStream with_shared_time() const {
    WindowedCogroupedStream changed = *this;
    changed.options_.clock = internal::WindowClock::kShared;
    return changed;
  }
  /// Sets when results are emitted. `Emit::kOnClose` implies `with_shared_time()`.
  [[nodiscard]] WindowedCogroupedStream emit(Emit when) const {
    WindowedCogroupedStream changed = when == Emit::kOnClose ? with_shared_time() : *this;
    changed.options_.emit = when;
    return changed;
  }
  /// Writes late records to `topic`. It applies to the inputs that have the topic's value type, and
  /// implies `with_shared_time()`.
  template <class K, class V>
    requires std::same_as<internal::PlainOf<K>, Key> &&
             (std::same_as<internal::PlainOf<V>, typename Inputs::Value> || ...)
  [[nodiscard]] WindowedCogroupedStream late_to(Topic<K, V> topic) const {
    WindowedCogroupedStream changed = with_shared_time();
    std::apply([&](Inputs&... inputs) { (inputs.template offer_late_topic<V>(topic.name), ...); },
               changed.inputs_);
    return changed;
  }

  /// Aggregates all inputs per key and time window, starting from `init()`.
  template <internal::AggregateOfAll<Inputs...> A, internal::Initializer<A> Init>
    requires std::same_as<Windows, TimeWindows>
  Table<ResultKey, std::optional<A>> aggregate(WindowStore<Key, A> store, Init init) const {
    return add<A>(store, {.initial = internal::initializer_of<A>(std::move(init))});
  }
  /// Aggregates all inputs per key and session window, starting from `init()`.
  /// `merge([key,] earlier, later)` combines the aggregates of two sessions.
  template <internal::AggregateOfAll<Inputs...> A, internal::Initializer<A> Init,
            internal::SessionMerger<Key, A> Merge>
    requires std::same_as<Windows, SessionWindows>
  Table<ResultKey, std::optional<A>> aggregate(SessionStore<Key, A> store, Init init,
                                               Merge merge) const {
    return add<A>(store, {internal::initializer_of<A>(std::move(init)),
                          internal::merger_of<Key, A>(std::move(merge))});
  }

  /// @cond INTERNAL
  WEIR_USAGE(aggregate,
             "aggregate(WindowStore<K, A>, init) or aggregate(SessionStore<K, A>, init, merge) "
             "with an aggregator in each cogroup(): " WEIR_AGGREGATOR
             "; merge takes ([const K&,] A, A)");
  /// @endcond

 private:
  template <class A, class Store>
  Table<ResultKey, std::optional<A>> add(
      const Store& store, const internal::AggregateFunctions<Key, A>& functions) const {
    std::vector<internal::CogroupPart> parts;
    std::apply(
        [&](const Inputs&... inputs) {
          (parts.push_back(
               inputs.template windowed_part<ResultKey>(options_, parts.size(), functions)),
           ...);
        },
        inputs_);
    return Table<ResultKey, std::optional<A>>(internal::add_cogroup(
        parts, internal::declare_window_store(*parts.front().input.plan, options_, store),
        internal::make_factory<internal::MergeFactory<ResultKey, internal::Change<A>>>()));
  }

  std::tuple<Inputs...> inputs_;
  internal::WindowOptions options_;
};

/// Several grouped streams that update one aggregate per key, each with its own aggregator. The
/// streams must be co-partitioned, like the inputs of a join.
///
/// Create it with `GroupedStream::cogroup()`. Errors and threading are as for Stream.
template <class Key, class... Inputs>
class CogroupedStream
    : public NamedAggregations<CogroupedStream<Key, Inputs...>, Key, void, KvStore> {
  using Named = NamedAggregations<CogroupedStream, Key, void, KvStore>;

 public:
  /// @cond INTERNAL
  explicit CogroupedStream(std::tuple<Inputs...> inputs) : inputs_(std::move(inputs)) {}
  using Named::aggregate;
  /// @endcond

  /// Adds another stream with the same key type. `function` is its aggregator, which takes
  /// `([key,] value, aggregate)` and returns the new aggregate.
  template <class K, class V, class F>
  [[nodiscard]] auto cogroup(const GroupedStream<K, V>& other, F function) const {
    static_assert(std::same_as<internal::PlainOf<K>, Key>,
                  "the streams of a cogroup must have the same key type");
    using Input = internal::CogroupInput<K, V, F>;
    return CogroupedStream<Key, Inputs..., Input>(
        std::tuple_cat(inputs_, std::tuple(Input{other.as_input(), std::move(function)})));
  }

  ///@{
  /// Aggregates per key and window.
  WindowedCogroupedStream<Key, TimeWindows, Inputs...> windowed_by(
      const TimeWindows& windows) const {
    return {inputs_, windows};
  }
  WindowedCogroupedStream<Key, SessionWindows, Inputs...> windowed_by(
      const SessionWindows& windows) const {
    return {inputs_, windows};
  }
  ///@}

  ///@{
  /// Aggregates all inputs into `store`, starting from `init()` for each key.
  template <internal::AggregateOfAll<Inputs...> A, internal::Initializer<A> Init>
  Table<Key, std::optional<A>> aggregate(KvStore<Key, A> store, Init init) const {
    return add<A>(store, internal::initializer_of<A>(std::move(init)));
  }
  template <internal::AggregateOfAll<Inputs...> A, internal::Initializer<A> Init>
  Table<Key, std::optional<A>> aggregate(VersionedStore<Key, A> store, Init init) const {
    return add<A>(store, internal::initializer_of<A>(std::move(init)));
  }
  ///@}

  /// @cond INTERNAL
  WEIR_USAGE(
      aggregate,
      "aggregate(KvStore<K, A>, init) with an aggregator in each cogroup(): " WEIR_AGGREGATOR);
  /// @endcond

 private:
  template <class A>
  Table<Key, std::optional<A>> add(const internal::TableStore<Key, A>& store,
                                   const std::function<A()>& init) const {
    std::vector<internal::CogroupPart> parts;
    std::apply(
        [&](const Inputs&... inputs) { (parts.push_back(inputs.template part<A>(init)), ...); },
        inputs_);
    return Table<Key, std::optional<A>>(internal::add_cogroup(
        parts, store.declaration(),
        internal::make_factory<internal::MergeFactory<Key, internal::Change<A>>>()));
  }

  std::tuple<Inputs...> inputs_;
};

}  // namespace weir
