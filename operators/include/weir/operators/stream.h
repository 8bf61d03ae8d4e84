#pragma once

#include <weir/operators/global_table.h>
#include <weir/operators/grouped_stream.h>
#include <weir/operators/internal/distinct.h>
#include <weir/operators/internal/emit_on_change.h>
#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/partition_claim.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/sink_nodes.h>
#include <weir/operators/internal/table_top.h>
#include <weir/operators/internal/usage.h>
#include <weir/operators/lanes.h>
#include <weir/operators/no_key.h>
#include <weir/operators/processor.h>
#include <weir/operators/table.h>
#include <weir/operators/topic.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

/// @file
/// Streams of records and their operators.

namespace weir {

namespace internal {

// A stream of (K, V) can be written to a topic of the same types. Either side may be optional,
// because a topic accepts null keys and null values.
template <class K, class V, class TopicK, class TopicV>
concept FitsTopic =
    std::same_as<PlainOf<K>, PlainOf<TopicK>> && std::same_as<PlainOf<V>, PlainOf<TopicV>>;

// Returns the name of a function object in describe(): its unqualified type name.
template <class F>
std::string function_name() {
  return unqualified_type_name(typeid(F));
}

}  // namespace internal

/// The options of `Stream::repartition()`.
struct Repartitioned {
  std::string_view name;  ///< Names the topic, which is `<application.id>-<name>-repartition`.
  /// The partition count; 0 uses that of the largest upstream source topic.
  std::int32_t partitions = 0;
};

template <class K, class V>
class BranchedStream;

/// An unbounded sequence of key-value records, like Kafka Streams' KStream.
///
/// A stream is a cheap handle to a node of a StreamBuilder's topology. Each member function adds an
/// operator; using a stream twice attaches two operators to the same node. Unless stated otherwise,
/// a function argument takes `(value)`, `(key, value)` or `(key, value, RecordContext)`, and may
/// return `Result<R>` instead of `R`. A pointer to a member of the value is such a function. Declare `K` or `V` as `std::optional` to receive nulls. See
/// `docs/reference/operators.md`.
///
/// Errors: An invalid topology is reported by `Topology::status()` and `App::start()`. If a
/// function throws or returns an error, `processing.exception.handler` applies.
///
/// Threading: Use a stream only on the thread that builds the topology. Each task has its own copy
/// of a function and calls it on the task's thread.
template <class K, class V>
class Stream {
  template <class F>
  using Result = internal::Owned<internal::ResultOf<F, K, V>>;
  using Kind = internal::JoinKind;
  using Op = internal::Operator;

 public:
  /// @cond INTERNAL
  Stream(internal::Handle handle, bool key_changed)
      : handle_(std::move(handle)), key_changed_(key_changed) {}
  /// @endcond

  /// Keeps the records for which `function` returns true.
  template <class F>
    requires internal::Predicate<F, K, V>
  Stream filter(F function) const {
    return {add<internal::FilterNode<K, V, F, true>>(Op::kFilter, "KSTREAM-FILTER-",
                                                     std::move(function)),
            key_changed_};
  }
  /// Keeps the records for which `function` returns false.
  template <class F>
    requires internal::Predicate<F, K, V>
  Stream filter_not(F function) const {
    return {add<internal::FilterNode<K, V, F, false>>(Op::kFilter, "KSTREAM-FILTER-",
                                                      std::move(function)),
            key_changed_};
  }

  /// Replaces each value with the result of `function`. The key is unchanged.
  template <class F>
    requires internal::ValueFunction<F, K, V>
  Stream<K, Result<F>> map_values(F function) const {
    return {add<internal::MapValuesNode<K, V, F>>(Op::kMapValues, "KSTREAM-MAPVALUES-",
                                                  std::move(function)),
            key_changed_};
  }

  /// Replaces each value with the elements of the range that `function` returns, in order. The
  /// range may be empty. The key is unchanged.
  template <class F>
    requires internal::RangeFunction<F, K, V>
  Stream<K, internal::RangeElement<F, K, V>> flat_map_values(F function) const {
    return {add<internal::FlatMapValuesNode<K, V, F>>(Op::kFlatMapValues, "KSTREAM-FLATMAPVALUES-",
                                                      std::move(function)),
            key_changed_};
  }

  /// Replaces each key and value with the `std::pair` that `function` returns. The stream is
  /// repartitioned before a downstream operator that needs all records of a key in one partition,
  /// except `process()` and `process_values()`.
  template <class F>
    requires internal::PairFunction<F, K, V>
  Stream<internal::MappedKey<F, K, V>, internal::MappedValue<F, K, V>> map(F function) const {
    return {add<internal::MapNode<K, V, F>>(Op::kMap, "KSTREAM-MAP-", std::move(function)), true};
  }

  /// Replaces each record with the elements of the range of `std::pair` that `function` returns.
  /// The range may be empty. Repartitioning is as for `map()`.
  template <class F>
    requires internal::PairRangeFunction<F, K, V>
  Stream<internal::FlatMappedKey<F, K, V>, internal::FlatMappedValue<F, K, V>> flat_map(
      F function) const {
    return {
        add<internal::FlatMapNode<K, V, F>>(Op::kFlatMap, "KSTREAM-FLATMAP-", std::move(function)),
        true};
  }

  /// Replaces each key with the result of `function`. Repartitioning is as for `map()`.
  template <class F>
    requires internal::ValueFunction<F, K, V>
  Stream<Result<F>, V> select_key(F function) const {
    return {add<internal::SelectKeyNode<K, V, F>>(Op::kSelectKey, "KSTREAM-KEY-SELECT-",
                                                  std::move(function)),
            true};
  }

  /// Calls `function` for each record and forwards the record unchanged. After a crash, the
  /// function is called again for the records that are reprocessed.
  template <class F>
    requires internal::RecordFunction<F, K, V>
  Stream peek(F function) const {
    return {add<internal::PeekNode<K, V, F>>(Op::kMapValues, "KSTREAM-PEEK-", std::move(function)),
            key_changed_};
  }
  /// Calls `function` for each record and ends the stream. `name` names the operator.
  template <class F>
    requires internal::RecordFunction<F, K, V>
  void for_each(F function, std::string_view name = {}) const {
    rename(
        add<internal::ForEachNode<K, V, F>>(Op::kForEach, "KSTREAM-FOREACH-", std::move(function)),
        name);
  }

  /// Returns a stream with the records of both streams, which must belong to the same builder. See
  /// `docs/reference/time.md` for their order.
  Stream merge(const Stream& other) const {
    if (handle_.plan != other.handle_.plan) {
      handle_.plan->mistake("merge() of streams of two builders");
      return *this;
    }
    if constexpr (internal::NullableSerdeable<K> && internal::NullableSerdeable<V>) {
      for (const internal::NodeId input : {handle_.node, other.handle_.node}) {
        handle_.plan->offer_crossing(input, internal::repartition_factories<K, V>());
      }
    }
    return {{handle_.plan, handle_.plan->add_processor(
                               Op::kMerge, "KSTREAM-MERGE-", {handle_.node, other.handle_.node},
                               internal::make_factory<internal::MergeFactory<K, V>>())},
            key_changed_ || other.key_changed_};
  }

  /// Splits the stream into branches, each record going to at most one of them. `name` names the
  /// operator and is the prefix of the branch names.
  BranchedStream<K, V> split(std::string_view name = {}) const;

  /// Groups the records by the key that `function` returns. If it returns `std::nullopt`, the
  /// record is dropped.
  template <class F>
    requires internal::ValueFunction<F, K, V>
  GroupedStream<Result<F>, V> group_by(F function) const {
    const internal::Handle node = add<internal::SelectKeyNode<K, V, F>>(
        Op::kSelectKey, "KSTREAM-KEY-SELECT-", std::move(function));
    return {handle_.plan, handle_.plan->add_group(node.node, true, true)};
  }

  /// Groups the records by their current key.
  GroupedStream<K, V> group_by_key() const {
    return {handle_.plan, handle_.plan->add_group(handle_.node, key_changed_, false)};
  }

  /// Aggregates all records of each window into one series, whatever their keys. For a series per
  /// key, call `group_by()` or `group_by_key()` first.
  template <class Windows>
  WindowedStream<NoKey, V, Windows> windowed_by(const Windows& windows) const {
    return group_by([](const V& /*value*/) { return NoKey(); }).windowed_by(windows);
  }

  ///@{
  /// Returns a table with the last value of each key. If `V` is a `std::optional`, a null value
  /// deletes the key. Records with a null key are dropped and counted.
  ///
  /// The table is materialized in `store`, which is a handle or a name. Without a store, it is materialized only if a downstream
  /// operator needs old values.
  template <class StoreK, class StoreV>
    requires std::same_as<StoreK, internal::PlainOf<K>> &&
             std::same_as<StoreV, internal::PlainOf<V>>
  Table<StoreK, V> to_table(KvStore<StoreK, StoreV> store) const {
    return add_to_table(store);
  }
  template <class Store>
    requires internal::PlainName<Store> || internal::VersionedStoreOf<Store, K, V>
  Table<internal::PlainOf<K>, V> to_table(Store store) const {
    return add_to_table(store);
  }
  Table<internal::PlainOf<K>, V> to_table() const { return add_to_table({}); }
  ///@}

  /// Joins the records of two streams that have equal keys and timestamps within `windows`.
  ///
  /// `joiner` takes `([const K&,] const V& left, const V2& right)` and returns the result's value.
  /// A stream whose key was changed is repartitioned first. See `docs/reference/joins.md`.
  template <class K2, class V2, class F>
  auto join(const Stream<K2, V2>& other, const JoinWindows& windows, F joiner,
            const StreamJoined& options = {}) const {
    return join_stream<Kind::kInner>(other, windows, std::move(joiner), options);
  }
  /// Like `join()`, but also emits the records of this stream that have no match. `joiner` takes
  /// the right value as a pointer, which is null for those records.
  template <class K2, class V2, class F>
  auto left_join(const Stream<K2, V2>& other, const JoinWindows& windows, F joiner,
                 const StreamJoined& options = {}) const {
    return join_stream<Kind::kLeft>(other, windows, std::move(joiner), options);
  }
  /// Like `join()`, but also emits the records of either stream that have no match. `joiner` takes
  /// both values as pointers, of which one may be null.
  template <class K2, class V2, class F>
  auto outer_join(const Stream<K2, V2>& other, const JoinWindows& windows, F joiner,
                  const StreamJoined& options = {}) const {
    return join_stream<Kind::kOuter>(other, windows, std::move(joiner), options);
  }

  /// Performs an inner join of two streams whose `bounds` are a JoinUntil or `kJoinForever`.
  template <class K2, class V2, internal::ValidityBounds<K, internal::PlainOf<V>> Bounds, class F>
  auto join(const Stream<K2, V2>& other, const Bounds& bounds, F joiner,
            const ValidityJoined& options = {}) const {
    internal::require_same_join_key<internal::PlainOf<K>, internal::PlainOf<K2>>();
    static_assert(internal::kRequireSerdes<K, V, V2>);
    using J = Joiner<Kind::kInner, V2, F>;
    return Stream<K, typename J::Value>(
        internal::add_validity_join(
            join_input(), other.join_input(), J::to_stream(std::move(joiner)),
            internal::join_validity<K, internal::PlainOf<V>>(bounds), options),
        false);
  }

  /// Joins each record with the table's row for its key. That is the current row or, in a versioned
  /// table, the row as of the record's timestamp. Changes to the table produce no results. `joiner`
  /// takes `([const K&,] const V& left, const V2& right)`.
  template <class K2, class V2, class F>
  auto join(const Table<K2, V2>& table, F joiner, const Joined& options = {}) const {
    return join_table<Kind::kInner>(table, std::move(joiner), options);
  }
  /// Like `join()`, but also emits the records for which the table has no row. `joiner` takes the
  /// table's value as a pointer, which is null for those records.
  template <class K2, class V2, class F>
  auto left_join(const Table<K2, V2>& table, F joiner, const Joined& options = {}) const {
    return join_table<Kind::kLeft>(table, std::move(joiner), options);
  }

  ///@{
  /// The same joins with their name first, in place of options. `grace` is a Grace.
  template <internal::PlainName Name, class K2, class V2, class F, class Bounds = JoinWindows>
  auto join(const Name& name, const Stream<K2, V2>& other, const Bounds& bounds, F joiner) const {
    return join(other, bounds, std::move(joiner), {.name = internal::intern_name(name)});
  }
  template <internal::PlainName Name, class K2, class V2, class F, class Bounds = JoinWindows>
  auto left_join(const Name& name, const Stream<K2, V2>& other, const Bounds& bounds,
                 F joiner) const {
    return left_join(other, bounds, std::move(joiner), {.name = internal::intern_name(name)});
  }
  template <internal::PlainName Name, class K2, class V2, class F, class Bounds = JoinWindows>
  auto outer_join(const Name& name, const Stream<K2, V2>& other, const Bounds& bounds,
                  F joiner) const {
    return outer_join(other, bounds, std::move(joiner), {.name = internal::intern_name(name)});
  }
  template <internal::PlainName Name, class K2, class V2, class F>
  auto join(const Name& name, const Table<K2, V2>& table, F joiner,
            std::optional<std::chrono::milliseconds> grace = {}) const {
    return join(table, std::move(joiner), {.name = internal::intern_name(name), .grace = grace});
  }
  template <internal::PlainName Name, class K2, class V2, class F>
  auto left_join(const Name& name, const Table<K2, V2>& table, F joiner,
                 std::optional<std::chrono::milliseconds> grace = {}) const {
    return left_join(table, std::move(joiner),
                     {.name = internal::intern_name(name), .grace = grace});
  }
  ///@}

  /// Joins each record with the row of a global table whose key `table_key` returns. If it returns
  /// `std::nullopt`, no row matches.
  template <class K2, class V2, internal::ValueFunction<K, internal::PlainOf<V>> G, class F>
  auto join(const GlobalTable<K2, V2>& table, G table_key, F joiner) const {
    return join_global<Kind::kInner>(table, std::move(table_key), std::move(joiner));
  }
  /// Like `join()`, but also emits the records for which the global table has no row. `joiner`
  /// takes the table's value as a pointer, which is null for those records.
  template <class K2, class V2, internal::ValueFunction<K, internal::PlainOf<V>> G, class F>
  auto left_join(const GlobalTable<K2, V2>& table, G table_key, F joiner) const {
    return join_global<Kind::kLeft>(table, std::move(table_key), std::move(joiner));
  }

  /// Makes the last value of each key readable for all keys of the keyed function to which the result
  /// is passed. Changes apply in event-time order, and a null value deletes its key.
  Broadcast<K, V> broadcast(
      BroadcastState<internal::PlainOf<K>, internal::PlainOf<V>> table) const {
    return {handle_, table.name};
  }

  /// Sends the records through an internal topic, so that all records of a key are in one
  /// partition. Records with a null key are dropped and not counted.
  Stream repartition(const Repartitioned& how = {}) const {
    return {{handle_.plan, handle_.plan->add_repartition(how.name, how.partitions, handle_.node,
                                                         internal::repartition_factories<K, V>())},
            false};
  }
  /// Does the same through the topic `<application.id>-<name>-repartition`.
  template <internal::PlainName Name>
  Stream repartition(const Name& name) const {
    return repartition(Repartitioned{.name = name});
  }

  /// Declares that all records with equal keys are in one partition although the key was changed,
  /// so that downstream operators need no repartition. Before a join, that must be the partition
  /// that the default partitioner chooses.
  ///
  /// Errors: A sample of the records is checked. A key that contradicts the declaration stops the
  /// application.
  Stream assume_partitioned() const {
    static_assert(internal::kRequireSerdes<K>);
    return {{handle_.plan,
             handle_.plan->add_partition_claim(
                 handle_.node, internal::make_factory<internal::PartitionClaimFactory<K, V>>())},
            false};
  }

  /// Drops a record if one with the same key was forwarded less than `within` earlier in event
  /// time. With `id_of`, the id that it returns must be equal too. `name` names the store.
  template <class F = internal::DistinctByKey>
    requires std::same_as<F, internal::DistinctByKey> || internal::ValueFunction<F, K, V>
  Stream distinct(std::string_view name, std::chrono::milliseconds within, F id_of = {}) const {
    const Stream keyed = key_changed_ ? repartition({.name = name}) : *this;
    return {internal::add_distinct<K, V>(keyed.handle_, name, within, std::move(id_of)), false};
  }

  /// Adds a custom operator. `supply` returns a `std::unique_ptr` to a new
  /// `Processor<K, V, KOut, VOut>` for each task, and `stores` are the stores that the processor
  /// uses.
  ///
  /// The processor may change the key. Its input is not repartitioned, so each task has its own
  /// state for a key that was changed upstream. The application warns about that unless
  /// `repartition()` or `assume_partitioned()` comes first. For state per key, prefer
  /// `GroupedStream::process()`.
  template <class F, class... Stores>
    requires internal::ProcessorSupplier<F, K, V>
  auto process(F supply, Stores... stores) const {
    using Made = internal::SuppliedProcessor<F>;
    using Base = Processor<K, V, typename Made::KeyOut, typename Made::ValueOut>;
    using Node = internal::ProcessorNode<K, V, typename Made::KeyOut, Base>;
    return Stream<typename Made::KeyOut, typename Made::ValueOut>(
        add_processor<Node>("KSTREAM-PROCESSOR-", std::move(supply), stores...), true);
  }
  /// Like `process()`, but with a `FixedKeyProcessor<K, V, VOut>`, which cannot change the key.
  template <class F, class... Stores>
    requires internal::FixedKeyProcessorSupplier<F, K, V>
  auto process_values(F supply, Stores... stores) const {
    using Made = internal::SuppliedProcessor<F>;
    using Base = FixedKeyProcessor<K, V, typename Made::ValueOut>;
    using Node = internal::ProcessorNode<K, V, K, Base>;
    return Stream<K, typename Made::ValueOut>(
        add_processor<Node>("KSTREAM-PROCESSVALUES-", std::move(supply), stores...), key_changed_);
  }

  ///@{
  /// Processes the records of each key in order, and different keys concurrently (see `lanes.h`).
  ///
  /// `handler` takes `(const Record<K, V>&, LaneContext<KOut, VOut, State>&)` and returns an
  /// Outcome or a SessionTask. The key is the session. Unless `K` is a `std::optional`, records
  /// with a null key are dropped and counted. Downstream operators read the forwarded records from
  /// an internal topic.
  ///
  /// A handler that takes a `std::span<const Record<K, V>>` receives a session's waiting records in
  /// one call.
  ///
  /// `options` configures the session processor, except for the fields that the topology
  /// determines: `group`, `topics`, `outputs`, `extractor` and `has_state`.
  ///
  /// Threading: `handler` is called as const, possibly on several threads at once, but never
  /// concurrently for one key.
  template <class KOut, class VOut, class State, class F>
    requires internal::LaneHandler<F, K, V, KOut, VOut, State>
  Stream<KOut, VOut> in_lanes(Lanes<KOut, VOut, State> lanes, SessionProcessorOptions options,
                              F handler) const {
    return {
        {handle_.plan, handle_.plan->add_lanes(lanes.name, handle_.node, key_changed_,
                                               internal::make_lanes_stage<K, V, KOut, VOut, State>(
                                                   std::move(options), std::move(handler)),
                                               internal::repartition_factories<K, V>(),
                                               internal::repartition_factories<KOut, VOut>())},
        false};
  }
  template <class KOut, class VOut, class State, class F>
    requires internal::LaneHandler<F, K, V, KOut, VOut, State>
  Stream<KOut, VOut> in_lanes(Lanes<KOut, VOut, State> lanes, F handler) const {
    return in_lanes(lanes, SessionProcessorOptions{}, std::move(handler));
  }
  ///@}
  /// Adds lanes whose handler may set timers. `on_timer(key, time, lane)` returns an Outcome and
  /// runs in order with the records of its key.
  template <class KOut, class VOut, class State, class F, std::same_as<K> TimerKey, class G>
    requires internal::LaneHandler<F, K, V, KOut, VOut, State> &&
             internal::LaneTimerFunction<G, K, LaneContext<KOut, VOut, State>>
  Stream<KOut, VOut> in_lanes(Lanes<KOut, VOut, State> lanes, SessionProcessorOptions options,
                              F handler, TimerStore<TimerKey> timers, G on_timer) const {
    const std::string keyed_name = std::string(lanes.name) + "-keyed";
    const Stream keyed = key_changed_ ? repartition({.name = keyed_name}) : *this;
    const internal::TimedLanes timed{
        lanes.name,
        internal::make_timed_lanes_stage<K, V, KOut, VOut, State>(
            std::move(options), std::move(handler), timers.clock, std::move(on_timer)),
        internal::declare_processor_store(timers),
        internal::make_factory<internal::LaneClockFactory<K, V>>(),
        internal::repartition_factories<K, V>(),
        internal::repartition_factories<KOut, VOut>()};
    return {{handle_.plan, internal::add_timed_lanes(*handle_.plan, keyed.handle_.node, timed)},
            false};
  }

  /// Writes the key, value, timestamp and headers of each record to `topic`. `name` names the
  /// operator in `Topology::describe()`.
  template <class TopicK, class TopicV>
    requires internal::FitsTopic<K, V, TopicK, TopicV>
  void to(Topic<TopicK, TopicV> topic, std::string_view name = {}) const {
    const internal::NodeId sink = handle_.plan->add_sink(
        topic.name, handle_.node,
        internal::make_factory<internal::SinkFactory<K, V>>(std::string(topic.name), false),
        internal::topic_types<K, V>());
    rename({handle_.plan, sink}, name);
  }
  /// Writes to the topic of this name, with the types of the stream.
  template <internal::PlainName Name>
  void to(const Name& topic, std::string_view name = {}) const {
    to(Topic<K, V>::named(topic), name);
  }
  /// Writes each record to the topic whose name `choose` returns. The topic must exist, and a task
  /// can write to at most 1,000 topics.
  template <class F>
    requires internal::RecordFunction<F, K, V> &&
             std::convertible_to<internal::ResultOf<F, K, V>, std::string>
  void to(F choose, std::string_view name = {}) const {
    static_assert(internal::kRequireSerdes<K, V>);
    internal::TopicChooser<K, V> chooser = [choose = std::move(choose)](
                                               const K* key, const V& value,
                                               const internal::Flow& flow) mutable -> std::string {
      return internal::call(choose, key, value, flow.record);
    };
    const internal::NodeId sink = handle_.plan->add_dynamic_sink(
        internal::function_name<F>(), handle_.node,
        internal::make_factory<internal::DynamicSinkFactory<K, V>>(std::move(chooser)),
        internal::topic_types<K, V>());
    rename({handle_.plan, sink}, name);
  }

  /// Sets the name that `Topology::describe()` shows for the operator that produced this stream.
  Stream named(std::string_view name) const {
    handle_.plan->rename(handle_.node, name);
    return *this;
  }

  /// @cond INTERNAL
  WEIR_USAGE(filter, "filter(f): f returns bool and takes " WEIR_RECORD_FUNCTION);
  WEIR_USAGE(filter_not, "filter_not(f): f returns bool and takes " WEIR_RECORD_FUNCTION);
  WEIR_USAGE(map_values, "map_values(f): f returns the new value and takes " WEIR_RECORD_FUNCTION);
  WEIR_USAGE(flat_map_values,
             "flat_map_values(f): f returns a range of values and takes " WEIR_RECORD_FUNCTION);
  WEIR_USAGE(map, "map(f): f returns a std::pair of key and value and takes " WEIR_RECORD_FUNCTION);
  WEIR_USAGE(flat_map,
             "flat_map(f): f returns a range of std::pair and takes " WEIR_RECORD_FUNCTION);
  WEIR_USAGE(select_key, "select_key(f): f returns the new key and takes " WEIR_RECORD_FUNCTION);
  WEIR_USAGE(group_by, "group_by(f): f returns the new key and takes " WEIR_RECORD_FUNCTION);
  WEIR_USAGE(peek, "peek(f): f takes " WEIR_RECORD_FUNCTION);
  WEIR_USAGE(for_each, "for_each(f[, name]): f takes " WEIR_RECORD_FUNCTION);
  WEIR_USAGE(distinct,
             "distinct(name, within[, f]): f returns an id and takes " WEIR_RECORD_FUNCTION);
  WEIR_USAGE(join,
             "join(stream, windows, joiner), join(table, joiner) or join(global_table, f, joiner): "
             "f returns the key of the table and takes " WEIR_ROW_FUNCTION);
  WEIR_USAGE(
      left_join,
      "left_join(stream, windows, joiner), left_join(table, joiner) or left_join(global_table, f, "
      "joiner): f returns the key of the table and takes " WEIR_ROW_FUNCTION);
  WEIR_USAGE(count, "count() needs a grouped stream: call group_by(f) or group_by_key() first");
  WEIR_USAGE(count_distinct,
             "count_distinct() needs a grouped stream: call group_by(f) or group_by_key() first");
  WEIR_USAGE(reduce, "reduce() needs a grouped stream: call group_by(f) or group_by_key() first");
  WEIR_USAGE(aggregate,
             "aggregate() needs a grouped stream: call group_by(f) or group_by_key() first");
  WEIR_USAGE(top, "top() needs a grouped stream: call group_by(f) or group_by_key() first");
  WEIR_USAGE(in_time_order,
             "in_time_order() needs a grouped stream: call group_by(f) or group_by_key() first");
  WEIR_USAGE(join_asof,
             "join_asof() needs a grouped stream: call group_by(f) or group_by_key() first");
  WEIR_USAGE(left_join_asof,
             "left_join_asof() needs a grouped stream: call group_by(f) or group_by_key() first");
  WEIR_USAGE(to_table,
             "to_table([store]): the store is a KvStore<K, V> or a VersionedStore<K, V> with the "
             "types of the stream");
  WEIR_USAGE(process,
             "process(supply, stores...): supply() returns a std::unique_ptr to a Processor<K, V, "
             "KOut, VOut>");
  WEIR_USAGE(process_values,
             "process_values(supply, stores...): supply() returns a std::unique_ptr to a "
             "FixedKeyProcessor<K, V, VOut>");
  WEIR_USAGE(in_lanes,
             "in_lanes(lanes[, options], handler) or in_lanes(lanes, options, handler, timers, "
             "on_timer): the handler is not mutable, takes (const Record<K, V>&, LaneContext<KOut, "
             "VOut, State>&) and returns Outcome or SessionTask; on_timer takes (const K&, "
             "Timestamp, LaneContext<KOut, VOut, State>&) and returns Outcome");
  WEIR_USAGE(to,
             "to(topic_name), to(Topic<K, V>[, name]) with the types of the stream, or to(f[, "
             "name]): f returns a "
             "topic name and takes " WEIR_RECORD_FUNCTION);
  /// @endcond

 private:
  friend class BranchedStream<K, V>;
  friend struct internal::Access;
  template <class, class>
  friend class Stream;

  template <Kind How, class V2, class F>
  using Joiner = internal::Joiner<How, K, internal::PlainOf<V>, internal::PlainOf<V2>, F>;

  internal::JoinInput join_input() const {
    internal::JoinInput input{
        handle_,
        {internal::serde_factory<internal::PlainOf<K>>(),
         internal::serde_factory<internal::PlainOf<V>>(), internal::JoinInlet<K, V>::connect},
        internal::declare_store<K, V>({}),
        key_changed_};
    if constexpr (internal::NullableSerdeable<K> && internal::NullableSerdeable<V>) {
      input.repartition = internal::repartition_factories<K, V>();
    }
    return input;
  }
  template <Kind How, class K2, class V2, class F>
  auto join_stream(const Stream<K2, V2>& other, const JoinWindows& windows, F joiner,
                   const StreamJoined& options) const {
    internal::require_same_join_key<internal::PlainOf<K>, internal::PlainOf<K2>>();
    static_assert(internal::kRequireSerdes<K, V, V2>);
    using J = Joiner<How, V2, F>;
    return Stream<K, typename J::Value>(
        internal::add_stream_join(join_input(), other.join_input(), J::to_stream(std::move(joiner)),
                                  windows, options),
        false);
  }
  template <Kind How, class K2, class V2, class F>
  auto join_table(const Table<K2, V2>& table, F joiner, const Joined& options) const {
    internal::require_same_join_key<internal::PlainOf<K>, K2>();
    using J = Joiner<How, V2, F>;
    return Stream<K, typename J::Value>(
        internal::add_stream_table_join(join_input(), table.join_input(),
                                        J::to_stream(std::move(joiner)), options),
        false);
  }
  template <Kind How, class K2, class V2, class G, class F>
  auto join_global(const GlobalTable<K2, V2>& table, G table_key, F joiner) const {
    using J = Joiner<How, V2, F>;
    using TableKey = internal::KeyFunction<K2, K, internal::PlainOf<V>, G>;
    return Stream<K, typename J::Value>(
        internal::add_global_join(join_input(), table.handle_, J::to_stream(std::move(joiner)),
                                  TableKey::of(std::move(table_key))),
        key_changed_);
  }

  template <class Node, class F>
  internal::Handle add(Op op, std::string_view prefix, F function) const {
    using Factory = internal::FunctionFactory<Node, K, V, F>;
    return {handle_.plan,
            handle_.plan->add_processor(op, prefix, {handle_.node},
                                        internal::make_factory<Factory>(std::move(function)))};
  }
  template <class Node, class F, class... Stores>
  internal::Handle add_processor(std::string_view prefix, F supply, Stores... stores) const {
    using Factory = internal::ProcessorFactory<Node, K, V, F>;
    const internal::NodeId input = input_of_stores(stores...);
    const internal::NodeId node = handle_.plan->add_processor(
        Op::kProcessor, prefix, {input},
        internal::make_factory<Factory>(std::move(supply),
                                        (internal::holds_event_timers(stores) || ...)));
    (internal::connect_processor_store(*handle_.plan, node, stores), ...);
    if (key_changed_ && sizeof...(Stores) > 0 && input == handle_.node) {
      handle_.plan->mark_key_change(node);
    }
    return {handle_.plan, node};
  }
  // The records of a source with context keys are repartitioned before a processor with stores.
  internal::NodeId input_of_stores() const { return handle_.node; }
  template <class Store, class... Others>
  internal::NodeId input_of_stores([[maybe_unused]] const Store& store,
                                   const Others&... /*others*/) const {
    if constexpr (internal::kHasContextSerde<K>) {
      if (handle_.plan->has_context_keys(handle_.node)) {
        if constexpr (internal::NullableSerdeable<V>) {
          return handle_.plan->add_key_repartition(std::string(store.name), handle_.node,
                                                   internal::repartition_factories<K, V>());
        } else {
          handle_.plan->mistake("the input of store '" + std::string(store.name) +
                                "' has keys with schema ids: call repartition() on its source");
        }
      }
    }
    return handle_.node;
  }
  Table<internal::PlainOf<K>, V> add_to_table(
      const internal::TableStore<internal::PlainOf<K>, internal::PlainOf<V>>& store) const {
    return Table<internal::PlainOf<K>, V>(
        {handle_.plan,
         handle_.plan->add_to_table(handle_.node, key_changed_, store.declaration(),
                                    internal::repartition_factories<K, V>(),
                                    internal::make_factory<internal::TableInputFactory<K, V>>())});
  }
  static void rename(const internal::Handle& node, std::string_view name) {
    if (!name.empty()) {
      node.plan->rename(node.node, name);
    }
  }

  internal::Handle handle_;
  bool key_changed_;
};

/// The branches of `Stream::split()`. Each record goes to the first branch whose predicate is true,
/// or else to the default branch. Without a default branch, it is dropped.
///
/// @code
/// auto orders = stream.split("orders-");
/// auto large = orders.branch([](const Order& order) { return order.sum > 1000; }, "large");
/// auto others = orders.default_branch("others");
/// @endcode
///
/// Errors and threading are as for Stream.
template <class K, class V>
class BranchedStream {
 public:
  /// @cond INTERNAL
  BranchedStream(internal::Handle handle, bool key_changed,
                 std::shared_ptr<internal::Branches<K, V>> branches)
      : handle_(std::move(handle)), key_changed_(key_changed), branches_(std::move(branches)) {}
  /// @endcond

  /// Adds a branch for the records that match `predicate` and no earlier branch. If `name` is
  /// empty, the branch is named by its number, starting at 1.
  template <class F>
    requires internal::Predicate<F, K, V>
  Stream<K, V> branch(F predicate, std::string_view name = {}) {
    if (branches_->has_default) {
      handle_.plan->mistake("branch() after default_branch()");
    }
    branches_->predicates.push_back(
        [predicate = std::move(predicate)](const K* key, const V& value,
                                           const internal::Flow& flow) mutable {
          return static_cast<bool>(internal::call(predicate, key, value, flow.record));
        });
    return add(name, branches_->predicates.size());
  }
  /// Adds the branch for the records that match no predicate. If `name` is empty, it is named "0".
  /// Call it at most once, after all other branches.
  Stream<K, V> default_branch(std::string_view name = {}) {
    if (branches_->has_default) {
      handle_.plan->mistake("two default_branch() of one split()");
    }
    branches_->has_default = true;
    return add(name, 0);
  }

  /// @cond INTERNAL
  WEIR_USAGE(branch, "branch(f[, name]): f returns bool and takes " WEIR_RECORD_FUNCTION);
  /// @endcond

 private:
  Stream<K, V> add(std::string_view name, std::size_t number) {
    return {{handle_.plan,
             handle_.plan->add_branch(handle_.node, name, number,
                                      internal::make_factory<internal::MergeFactory<K, V>>())},
            key_changed_};
  }

  internal::Handle handle_;
  bool key_changed_;
  std::shared_ptr<internal::Branches<K, V>> branches_;  // shared by copies
};

template <class K, class V>
BranchedStream<K, V> Stream<K, V>::split(std::string_view name) const {
  auto branches = std::make_shared<internal::Branches<K, V>>();
  const internal::NodeId node = handle_.plan->add_split(
      name, handle_.node, internal::make_factory<internal::BranchFactory<K, V>>(branches));
  return {{handle_.plan, node}, key_changed_, std::move(branches)};
}

template <class K, class V>
Stream<K, V> Table<K, V>::to_stream() const {
  using Node = internal::ToStreamNode<K, Value, V>;
  using Factory = internal::FunctionFactory<Node, K, internal::Change<Value>>;
  return {{handle_.plan, handle_.plan->add_change_stream("KTABLE-TOSTREAM-", handle_.node,
                                                         internal::make_factory<Factory>())},
          false};
}

template <class K, class V>
template <class F>
auto Table<K, V>::top(std::string_view name, const Top& ranks, F score) const {
  static_assert(internal::Projection<F, Value>);
  using Row = std::pair<K, Value>;
  // The key follows the score. It is inverted twice if the highest scores come first.
  const auto append_order = [ranks, score = std::move(score), key = std::string(),
                             tie = std::string()](const Row& row, std::string& out) mutable {
    internal::append_score(internal::project(score, row.second), out);
    key.clear();
    tie.clear();
    internal::append_bytes(row.first, key);
    internal::append_text_score(key, tie);
    if (ranks.prefers_highest()) {
      internal::invert_score(tie);
    }
    out.append(tie);
  };
  return group_by([](const K& key, const Value& value) { return std::pair(0, Row(key, value)); })
      .template add_top<std::int64_t>(name, internal::Ranking<Row>{ranks, append_order});
}

template <class K, class V>
template <class F>
auto GroupedTable<K, V>::top(std::string_view name, const Top& ranks, F score) const {
  static_assert(internal::Projection<F, V>);
  return add_top<std::pair<K, std::int64_t>>(name,
                                             internal::ranking_of<V>(ranks, std::move(score)));
}

// The ranks are repartitioned by their own key, so that joins and queries find them.
template <class K, class V>
template <class RankKey, class Ranking>
Table<RankKey, std::optional<V>> GroupedTable<K, V>::add_top(std::string_view name,
                                                             const Ranking& ranking) const {
  const internal::NodeId node = internal::plan_table_top(
      *plan_, group_, internal::declare_store<K, V>(name), repartition(), ranking.top,
      internal::make_factory<internal::TableTopFactory<K, V, RankKey>>(ranking));
  return Stream<RankKey, std::optional<V>>({plan_, node}, true)
      .repartition({.name = name})
      .to_table(KvStore<RankKey, V>{name});
}

template <class K, class V>
Stream<K, V> Table<K, V>::emit_on_change() const {
  return {internal::add_emit_on_change<K, V>(handle_), false};
}

}  // namespace weir
