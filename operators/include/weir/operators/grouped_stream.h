#pragma once

#include <weir/operators/cogrouped_stream.h>
#include <weir/operators/connected_streams.h>
#include <weir/operators/internal/aggregate.h>
#include <weir/operators/internal/asof_join.h>
#include <weir/operators/internal/handover_node.h>
#include <weir/operators/internal/key_limit.h>
#include <weir/operators/internal/lossless_serde.h>
#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/rolling.h>
#include <weir/operators/internal/sink_nodes.h>
#include <weir/operators/internal/time_order.h>
#include <weir/operators/internal/usage.h>
#include <weir/operators/keyed.h>
#include <weir/operators/suppressed.h>
#include <weir/operators/table.h>
#include <weir/operators/topic.h>
#include <weir/operators/windowed_stream.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

/// @file
/// Aggregations of a stream by key.

namespace weir {
namespace internal {

template <class K, class V>
RepartitionFactories repartition_factories() {
  static_assert(kRequireSerdes<K, V>);
  return {.make_sink = [](std::string topic) -> std::shared_ptr<const NodeFactory> {
            return make_factory<SinkFactory<K, V>>(std::move(topic), true);
          },
          .source = make_factory<SourceFactory<K, V>>(),
          .layout = {layout_of<K>(), layout_of<V>()},
          .handover = handover_factory<K, V>(),
          .has_optional_field = kIsOptional<K> || kIsOptional<V>,
          .may_omit_members = may_omit_members<PlainOf<V>>()};
}

}  // namespace internal

template <class K, class V>
class PreAggregatedStream;

/// A stream that is grouped by key and ready to be aggregated, like Kafka Streams' KGroupedStream.
///
/// An aggregation drops and counts records with a null key or a null value. If a repartition
/// precedes it, null keys are dropped there and not counted. Errors and threading are as for
/// Stream.
template <class K, class V>
class GroupedStream : public NamedAggregations<GroupedStream<K, V>, internal::PlainOf<K>,
                                               internal::PlainOf<V>, KvStore> {
  using Named =
      NamedAggregations<GroupedStream, internal::PlainOf<K>, internal::PlainOf<V>, KvStore>;
  static_assert(internal::kRequireSerdes<K, V>);

  using Key = internal::PlainOf<K>;
  using Value = internal::PlainOf<V>;

 public:
  /// @cond INTERNAL
  GroupedStream(std::shared_ptr<internal::PlanBuilder> plan, internal::GroupId group)
      : plan_(std::move(plan)), group_(group) {}
  using Named::aggregate;
  using Named::count;
  using Named::count_distinct;
  using Named::reduce;
  /// @endcond

  /// Names the repartition topic, if one is needed. By default, it is named after the store.
  GroupedStream named(std::string_view name) const {
    plan_->name_group(group_, name);
    return *this;
  }

  /// Combines the records of each key before the repartition; see PreAggregatedStream.
  PreAggregatedStream<K, V> pre_aggregate() const {
    refuse_key_limit();
    return {plan_, group_};
  }

  ///@{
  /// Aggregates per key and window (`docs/reference/windows.md`).
  WindowedStream<K, V, TimeWindows> windowed_by(const TimeWindows& windows) const {
    return {as_input(), windows};
  }
  WindowedStream<K, V, SessionWindows> windowed_by(const SessionWindows& windows) const {
    return {as_input(), windows};
  }
  ///@}

  /// Holds each record until event time has passed its timestamp by the grace period, and releases
  /// the records by their exact times; a key's records with equal times keep their order
  /// (`docs/reference/keyed.md`). A record that is further behind is dropped and counted as late.
  /// `name` names the store and the repartition topic.
  [[nodiscard]] GroupedStream in_time_order(std::string_view name, Grace grace) const {
    return add_time_order(name, grace, std::nullopt);
  }
  /// Does the same, and writes the late records to `late_topic`.
  template <class TopicK, class TopicV>
    requires std::same_as<internal::PlainOf<TopicK>, Key> &&
             std::same_as<internal::PlainOf<TopicV>, Value>
  [[nodiscard]] GroupedStream in_time_order(std::string_view name, Grace grace,
                                            Topic<TopicK, TopicV> late_topic) const {
    return add_time_order(name, grace, std::string(late_topic.name));
  }

  /// Joins each record with the last record of `other` that has the same key and is not later, at
  /// the full precision of their times (`docs/reference/joins.md`). That record can be of any age.
  ///
  /// `joiner` takes `([const K&,] const V& left, const V2& right)`. A record waits until event time
  /// has passed its millisecond by `grace`. One that arrives after that is joined at once, unless it
  /// is later by more than `history`; then it is dropped and counted. `name` is the prefix of the
  /// stores and the repartition topics.
  template <class K2, class V2, class F>
  auto join_asof(std::string_view name, const GroupedStream<K2, V2>& other,
                 std::chrono::milliseconds history, F joiner, Grace grace = kNoGrace) const {
    return add_asof<internal::JoinKind::kInner>(name, other, std::move(joiner),
                                                {history.count(), grace.period.count()});
  }
  /// Like `join_asof()`, but also emits the records that have no match. `joiner` takes the right
  /// value as a pointer, which is null for those records.
  template <class K2, class V2, class F>
  auto left_join_asof(std::string_view name, const GroupedStream<K2, V2>& other,
                      std::chrono::milliseconds history, F joiner, Grace grace = kNoGrace) const {
    return add_asof<internal::JoinKind::kLeft>(name, other, std::move(joiner),
                                               {history.count(), grace.period.count()});
  }

  /// Adds a function with state and timers for each key (`docs/reference/keyed.md`). All records of
  /// a key reach the same state. Records with a null key are dropped.
  ///
  /// The first argument after `keyed` is a function that takes
  /// `(const Record<K, V>&, KeyedContext<KOut, VOut, State>&)`. It may be followed by a timer function
  /// that takes `(const K&, Timestamp, KeyedContext<KOut, VOut, State>&)`, and by each ListState,
  /// MapState, Broadcast and SideOutput that they use. Either function may return a Status, and the
  /// second may take a `std::chrono::sys_time`.
  ///
  /// It returns a `Stream<KOut, VOut>`, or a `std::tuple` of that and the side outputs.
  template <class KOut, class VOut, class State, class... Arguments>
    requires internal::kAreKeyedArguments<Key, KeyedContext<KOut, VOut, State>,
                                          internal::InputList<K, V>, Arguments...>
  auto process(Keyed<KOut, VOut, State> keyed, Arguments... arguments) const {
    return connect().process(keyed, std::move(arguments)...);
  }
  /// Does the same with `Keyed<K, VOut, State>{name}`, as in `process<Totals, Alert>("alerts", f)`.
  template <class State, class VOut, internal::PlainName Name, class... Arguments>
    requires internal::kAreKeyedArguments<Key, KeyedContext<Key, VOut, State>,
                                          internal::InputList<K, V>, Arguments...>
  auto process(const Name& name, Arguments... arguments) const {
    return process(Keyed<Key, VOut, State>::named(name), std::move(arguments)...);
  }
  /// Groups this stream with others that have the same type of key, for a keyed function with
  /// several inputs. It returns ConnectedStreams.
  template <class... Keys, class... Values>
  auto connect(const GroupedStream<Keys, Values>&... others) const {
    return connect_all(ConnectedStreams<K, V>({as_input()}), others...);
  }

  /// Computes `columns` for each record, over the `frame` of its key's records that ends with it
  /// (`docs/reference/rolling.md`). Each result has the key, time and headers of its record. A record
  /// that is older than the latest of its key is dropped and counted as late. `name` is the prefix of
  /// the stores and the repartition topic.
  template <class Row>
  Stream<Key, Row> rolling(std::string_view name, const Last& frame,
                           const Columns<Value, Row>& columns) const {
    return {internal::add_rolling<K, V>(as_input(), name, frame, columns), false};
  }

  /// Starts an aggregation of several streams. `function` is this stream's aggregator; see
  /// `aggregate()`.
  template <class F>
  auto cogroup(F function) const {
    using Input = internal::CogroupInput<K, V, F>;
    return CogroupedStream<Key, Input>(std::tuple(Input{as_input(), std::move(function)}));
  }

  /// Keeps only the `keys` most recently updated keys, like Kafka's `Stores.lruMap`. A new
  /// repartition topic before it gets one partition; with several, the limit applies to each.
  /// An evicted key starts again without a value, and no deletion is forwarded.
  /// The record cache is bypassed. It must be followed directly by `count()`, `reduce()` or
  /// `aggregate()`.
  [[nodiscard]] GroupedStream max_keys(std::size_t keys) const {
    GroupedStream limited = *this;
    limited.keys_max_ = keys;
    return limited;
  }

  /// Counts the records of each key.
  Table<Key, std::int64_t> count(KvStore<Key, std::int64_t> store) const {
    return add<internal::CountNode<K, V>, std::int64_t>(false, store);
  }
  /// Counts into a store with a generated name. `StreamBuilder::Options::require_names` must be
  /// off.
  Table<Key, std::int64_t> count() const { return count(KvStore<Key, std::int64_t>{}); }

  ///@{
  /// Combines the values of each key with `function(stored, value)`, which returns the new value.
  /// The first value of a key is stored unchanged. If the function returns `std::nullopt`, the key
  /// is deleted. Without a store, the store's name is generated.
  template <internal::Reducer<Value> F>
  Table<Key, internal::ReducedTo<F, Value>> reduce(KvStore<Key, Value> store, F function) const {
    return add<internal::ReduceNode<K, V, F>, internal::ReducedTo<F, Value>>(true, store,
                                                                             std::move(function));
  }
  template <internal::Reducer<Value> F>
  Table<Key, internal::ReducedTo<F, Value>> reduce(F function) const {
    return reduce(KvStore<Key, Value>{}, std::move(function));
  }
  ///@}

  /// Aggregates the values of each key, starting from `init()`.
  ///
  /// `function` takes `([key,] value, aggregate)` and returns the new aggregate, or `std::nullopt`
  /// to delete the key. The aggregate is passed as an rvalue, so a function that takes it by value
  /// and returns it reuses its memory.
  template <class A, internal::Initializer<A> Init, internal::Aggregator<Key, Value, A> F>
  Table<Key, internal::AggregatedTo<F, Key, Value, A>> aggregate(KvStore<Key, A> store, Init init,
                                                                 F function) const {
    return add<internal::AggregateByNode<K, V, A, Init, F>,
               internal::AggregatedTo<F, Key, Value, A>>(false, store, std::move(init),
                                                         std::move(function));
  }

  /// Computes several aggregates in one row; see Columns.
  template <class Row>
  Table<Key, Row> aggregate(KvStore<Key, Row> store, const Columns<Value, Row>& columns) const {
    return Table<Key, Row>(internal::add_columns<K, V>(as_input(), store, columns));
  }
  /// Counts the distinct results of `value_of` for each key exactly. `std::nullopt` is not counted.
  template <internal::Projection<Value> F>
  Table<Key, std::int64_t> count_distinct(KvStore<Key, std::int64_t> store, F value_of) const {
    return aggregate(store, internal::one_distinct_count<Value>(std::move(value_of)));
  }
  /// Keeps the best records of each key by `score`; see Top. A result replaces the previous one
  /// with the same key and rank, and has the timestamp of its record. `name` names the store. To
  /// rank totals or other rows that change, use `Table::top()`.
  template <internal::Projection<Value> F>
  Stream<Key, Ranked<Value>> top(std::string_view name, const Top& ranks, F score) const {
    return {internal::add_top<K, V>(as_input(), name,
                                    internal::ranking_of<Value>(ranks, std::move(score))),
            false};
  }

  ///@{
  /// Performs the same aggregation into a VersionedStore.
  template <std::same_as<std::int64_t> Count>
  Table<Key, Count> count(VersionedStore<Key, Count> store) const {
    return add<internal::CountNode<K, V>, Count>(false, store);
  }
  template <std::same_as<Value> Stored, internal::Reducer<Value> F>
  Table<Key, internal::ReducedTo<F, Value>> reduce(VersionedStore<Key, Stored> store,
                                                   F function) const {
    return add<internal::ReduceNode<K, V, F>, internal::ReducedTo<F, Value>>(true, store,
                                                                             std::move(function));
  }
  template <class Store, class A = typename Store::Value, internal::Initializer<A> Init,
            internal::Aggregator<Key, Value, A> F>
    requires std::same_as<Store, VersionedStore<Key, A>>
  Table<Key, internal::AggregatedTo<F, Key, Value, A>> aggregate(Store store, Init init,
                                                                 F function) const {
    return add<internal::AggregateByNode<K, V, A, Init, F>,
               internal::AggregatedTo<F, Key, Value, A>>(false, store, std::move(init),
                                                         std::move(function));
  }
  ///@}

  /// @cond INTERNAL
  internal::GroupInput as_input() const {
    refuse_key_limit();
    return {plan_, group_, internal::repartition_factories<K, V>()};
  }
  internal::AsofInput as_join_input() const {
    return {as_input(), erased_types(), internal::declare_store<K, V>({})};
  }

  WEIR_USAGE(join_asof, "join_asof(name, other.group_by(f), history, joiner[, Grace{period}])");
  WEIR_USAGE(left_join_asof,
             "left_join_asof(name, other.group_by(f), history, joiner[, Grace{period}])");
  WEIR_USAGE(process, "process(keyed, function[, on_timer]): " WEIR_KEYED_FUNCTIONS);
  WEIR_USAGE(rolling, "rolling(name, Last{period} or Last::records(n), Columns<V, Row>()...)");
  WEIR_USAGE(reduce, "reduce([KvStore<K, V>,] reducer): " WEIR_REDUCER);
  WEIR_USAGE(aggregate,
             "aggregate(KvStore<K, A>, columns) or aggregate(KvStore<K, A>, init, "
             "aggregator): " WEIR_AGGREGATOR);
  WEIR_USAGE(count_distinct, "count_distinct(KvStore<K, std::int64_t>, f): " WEIR_PROJECTION);
  WEIR_USAGE(top, "top(name, ranks, f): " WEIR_PROJECTION);
  /// @endcond

 private:
  template <class Connected>
  static Connected connect_all(Connected connected) {
    return connected;
  }
  template <class Connected, class K2, class V2, class... Others>
  static auto connect_all(const Connected& connected, const GroupedStream<K2, V2>& next,
                          const Others&... others) {
    return connect_all(connected.template with<K2, V2>(next.as_input()), others...);
  }

  void refuse_key_limit() const {
    if (keys_max_.has_value()) {
      plan_->mistake("max_keys() must be followed directly by count(), reduce() or aggregate()");
    }
  }

  static internal::InputTypes erased_types() {
    return {internal::serde_factory<Key>(), internal::serde_factory<Value>(),
            internal::JoinInlet<K, V>::connect};
  }

  template <internal::JoinKind How, class K2, class V2, class F>
  auto add_asof(std::string_view name, const GroupedStream<K2, V2>& other, F joiner,
                internal::AsofPeriods periods) const {
    internal::require_same_join_key<Key, internal::PlainOf<K2>>();
    using J = internal::Joiner<How, K, Value, internal::PlainOf<V2>, F>;
    return Stream<K, typename J::Value>(
        internal::add_asof_join(name, as_join_input(), other.as_join_input(),
                                J::to_stream(std::move(joiner)), periods),
        false);
  }

  GroupedStream add_time_order(std::string_view name, Grace grace,
                               std::optional<std::string> late_topic) const {
    const internal::TimeOrderSpec spec{grace.period.count(), std::move(late_topic), erased_types(),
                                       internal::TimeOrderOutletOf<K, V>::create};
    return {plan_, internal::add_time_order(as_input(), internal::declare_store<K, V>(name), spec)};
  }

  template <class Node, class R, class... Functions>
  Table<Key, R> add(bool is_reduce, const internal::TableStore<Key, internal::PlainOf<R>>& store,
                    Functions... functions) const {
    using Factory = internal::StoreNodeFactory<Node, K, V, Functions...>;
    const internal::NodeId node = plan_->add_aggregation(
        group_, is_reduce, store.declaration(), internal::repartition_factories<K, V>(),
        internal::make_factory<Factory>(std::move(functions)...));
    if (keys_max_.has_value()) {
      internal::limit_keys(*plan_, node, *keys_max_);
    } else if (sizeof...(Functions) == 0) {  // a count
      plan_->ignore_order(node);
    }
    return Table<Key, R>({plan_, node});
  }

  std::shared_ptr<internal::PlanBuilder> plan_;
  internal::GroupId group_;
  std::optional<std::size_t> keys_max_;
};

}  // namespace weir
