#pragma once

#include <weir/operators/internal/aggregate.h>
#include <weir/operators/internal/join_adapters.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/table_nodes.h>
#include <weir/operators/internal/table_ttl.h>
#include <weir/operators/internal/usage.h>
#include <weir/operators/named_aggregations.h>
#include <weir/operators/topic.h>

#include <concepts>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>

/// @file
/// Tables, which hold the current value of each key, and their operators.

namespace weir {

template <class K, class V>
class Stream;
template <class K, class V>
class GroupedTable;
class Top;

/// The type of kUpdatesAsEvents.
struct UpdatesAsEvents {};
/// Tells `Table::to_stream()` that downstream operators are meant to take each update as an event.
inline constexpr UpdatesAsEvents kUpdatesAsEvents;

/// The current value of each key of a topic, an aggregation or another table, like Kafka Streams'
/// KTable.
///
/// If `V` is a `std::optional`, the table's stream of changes contains tombstones. Functions
/// receive plain values and are not called for deletions. Values need a Serde only if they are kept
/// in a store.
///
/// Function signatures, errors and threading are as for Stream.
template <class K, class V>
class Table {
  using Value = internal::PlainOf<V>;
  template <class F>
  using MappedPlain = internal::PlainOf<internal::Owned<internal::ResultOf<F, K, Value>>>;
  // Optional if the parent table or the function can delete a key.
  template <class F>
  using Mapped = std::conditional_t<internal::kIsOptional<V>, std::optional<MappedPlain<F>>,
                                    internal::Owned<internal::ResultOf<F, K, Value>>>;
  using Kind = internal::JoinKind;
  template <Kind How, class V2, class F>
  using Joiner = internal::Joiner<How, K, Value, internal::PlainOf<V2>, F>;
  template <Kind How, class V2, class F>
  using JoinStore = internal::TableStore<K, typename Joiner<How, V2, F>::Plain>;

 public:
  /// @cond INTERNAL
  explicit Table(internal::Handle handle) : handle_(std::move(handle)) {}
  /// @endcond

  /// Returns a stream with one record for each change: the new value, or a tombstone.
  ///
  /// An aggregation or join of this stream would take each update as a new event and keep the
  /// outdated values, so the application refuses to start. To aggregate the current rows, use `group_by()` or
  /// `top()` on the table.
  Stream<K, V> to_stream() const;
  /// Like `to_stream()`, but an aggregation or join may follow, and gets every update.
  Stream<K, V> to_stream(UpdatesAsEvents /*tag*/) const { return as_events(to_stream()); }
  /// Like `to_stream()`, but omits updates that leave the value unchanged.
  Stream<K, V> emit_on_change() const;
  /// Like `emit_on_change()`, but an aggregation or join may follow.
  Stream<K, V> emit_on_change(UpdatesAsEvents /*tag*/) const { return as_events(emit_on_change()); }
  /// Writes each change to a topic, which is given by its name or its handle. It is short for
  /// `to_stream().to(topic)`.
  template <class Destination>
  void to(const Destination& topic) const {
    to_stream().to(topic);
  }

  /// Makes this table, and those that it is derived from, forward every update. Otherwise the
  /// record cache forwards only the last update of a key before each commit, unless a filter or a
  /// function with state follows `to_stream()`. It also turns `pre_aggregate()` off.
  Table every_update() const {
    handle_.plan->forward_every_update(handle_.node);
    return *this;
  }

  /// Deletes a row from this table's store when the input's time is `ttl` past the row's timestamp.
  Table<K, std::optional<Value>> expire_after(std::chrono::milliseconds ttl) const {
    internal::add_table_ttl(handle_, ttl);
    return Table<K, std::optional<Value>>(handle_);
  }

  ///@{
  /// Keeps the rows for which `function` returns true. The other keys are deleted from the result.
  /// `store` materializes the result.
  template <class F>
    requires internal::Predicate<F, K, Value>
  Table<K, std::optional<Value>> filter(F function) const {
    return add_filter<true>(std::move(function), {});
  }
  template <class F, class Store>
    requires internal::Predicate<F, K, Value> &&
             std::convertible_to<Store, internal::TableStore<K, Value>>
  Table<K, std::optional<Value>> filter(F function, Store store) const {
    return add_filter<true>(std::move(function), store);
  }
  ///@}
  ///@{
  /// Like `filter()`, but keeps the rows for which `function` returns false.
  template <class F>
    requires internal::Predicate<F, K, Value>
  Table<K, std::optional<Value>> filter_not(F function) const {
    return add_filter<false>(std::move(function), {});
  }
  template <class F, class Store>
    requires internal::Predicate<F, K, Value> &&
             std::convertible_to<Store, internal::TableStore<K, Value>>
  Table<K, std::optional<Value>> filter_not(F function, Store store) const {
    return add_filter<false>(std::move(function), store);
  }
  ///@}

  ///@{
  /// Replaces each value with the result of `function`. If it returns `std::nullopt`, the key is
  /// deleted from the result. `store` materializes the result.
  template <class F>
    requires internal::ValueFunction<F, K, Value>
  Table<K, Mapped<F>> map_values(F function) const {
    return add_map_values(std::move(function), {});
  }
  template <class F>
    requires internal::ValueFunction<F, K, Value>
  Table<K, Mapped<F>> map_values(F function, KvStore<K, MappedPlain<F>> store) const {
    return add_map_values(std::move(function), store);
  }
  template <class F, class Store>
    requires internal::PlainName<Store> || internal::VersionedStoreOf<Store, K, MappedPlain<F>>
  Table<K, Mapped<F>> map_values(F function, Store store) const {
    return add_map_values(std::move(function), store);
  }
  ///@}

  /// Joins the rows that have equal keys whenever either one changes. `joiner` takes
  /// `([const K&,] const V& left, const V2& right)`, and `store` materializes the result. See
  /// `docs/reference/joins.md`.
  template <class K2, class V2, class F>
  auto join(const Table<K2, V2>& other, F joiner,
            const JoinStore<Kind::kInner, V2, F>& store = {}) const {
    return add_join<Kind::kInner>(other, std::move(joiner), store);
  }
  /// Like `join()`, but keeps the rows of this table that have no match. `joiner` takes the right
  /// value as a pointer, which is null for those rows.
  template <class K2, class V2, class F>
  auto left_join(const Table<K2, V2>& other, F joiner,
                 const JoinStore<Kind::kLeft, V2, F>& store = {}) const {
    return add_join<Kind::kLeft>(other, std::move(joiner), store);
  }
  /// Like `join()`, but keeps the rows of either table that have no match. `joiner` takes both
  /// values as pointers, of which one may be null.
  template <class K2, class V2, class F>
  auto outer_join(const Table<K2, V2>& other, F joiner,
                  const JoinStore<Kind::kOuter, V2, F>& store = {}) const {
    return add_join<Kind::kOuter>(other, std::move(joiner), store);
  }

  /// Joins each row with the row of `other` whose key `foreign_key` returns. If it returns
  /// `std::nullopt`, no row matches. The result has this table's key. `name` names the internal
  /// topics and the subscription store.
  template <class K2, class V2, internal::ValueFunction<K, Value> G, class F>
  auto join_on(const Table<K2, V2>& other, G foreign_key, F joiner, std::string_view name,
               const JoinStore<Kind::kInner, V2, F>& store = {}) const {
    return add_join_on<Kind::kInner>(other, std::move(foreign_key), std::move(joiner), name, store);
  }
  /// Like `join_on()`, but keeps the rows that have no match. `joiner` takes the right value as a
  /// pointer, which is null for those rows.
  template <class K2, class V2, internal::ValueFunction<K, Value> G, class F>
  auto left_join_on(const Table<K2, V2>& other, G foreign_key, F joiner, std::string_view name,
                    const JoinStore<Kind::kLeft, V2, F>& store = {}) const {
    return add_join_on<Kind::kLeft>(other, std::move(foreign_key), std::move(joiner), name, store);
  }

  /// Groups the rows by a new key, always through a repartition topic.
  ///
  /// `function` returns a `std::pair` of the new key and value. To omit the row, it returns
  /// `std::nullopt` for the pair or for either member. It is called for both the old and the new
  /// value of a change, so its result must depend only on its arguments.
  template <class F>
    requires internal::Regrouper<F, K, Value>
  GroupedTable<internal::RegroupedKey<F, K, Value>, internal::RegroupedValue<F, K, Value>> group_by(
      F function) const {
    using Node = internal::RegroupNode<K, Value, F>;
    using Factory = internal::FunctionFactory<Node, K, internal::Change<Value>, F, bool>;
    return GroupedTable<internal::RegroupedKey<F, K, Value>, internal::RegroupedValue<F, K, Value>>(
        handle_.plan,
        handle_.plan->add_table_group(
            handle_.node, internal::make_factory<Factory>(
                              std::move(function), handle_.plan->is_versioned(handle_.node))));
  }

  /// Ranks the current rows by `score`, and returns the best as a
  /// `Table<std::int64_t, std::optional<std::pair<K, Value>>>` from the rank, which starts at 1, to
  /// the row. When a row falls or is deleted, the next one moves up. Among equal scores, the lower
  /// serialized key comes first. `name` names the store of the result.
  template <class F>
  auto top(std::string_view name, const Top& ranks, F score) const;

  /// Returns the best results of each window across all keys, as a
  /// `Stream<Windowed<Key>, Ranked<Value>>`. `name` names the store.
  ///
  /// Requires: The table consists of final results with `ResultTime::kWindowEnd`.
  template <class F>
  auto top_per_window(std::string_view name, const Top& ranks, F score) const;

  /// Holds back updates according to `rule`, which is a Suppressed.
  template <class Rule>
  auto suppress(const Rule& rule) const {
    return rule.apply_to(*this);
  }

  /// Sets the name that `Topology::describe()` shows for the operator that produced this table.
  Table named(std::string_view name) const {
    handle_.plan->rename(handle_.node, name);
    return *this;
  }

  /// @cond INTERNAL
  WEIR_USAGE(filter, "filter(f[, KvStore<K, V>]): f returns bool and takes " WEIR_ROW_FUNCTION);
  WEIR_USAGE(filter_not,
             "filter_not(f[, KvStore<K, V>]): f returns bool and takes " WEIR_ROW_FUNCTION);
  WEIR_USAGE(
      map_values,
      "map_values(f[, KvStore<K, R>]): f returns the new value R and takes " WEIR_ROW_FUNCTION);
  WEIR_USAGE(group_by,
             "group_by(f): f returns a std::pair of key and value and takes " WEIR_ROW_FUNCTION);
  WEIR_USAGE(map, "map() is an operator of streams: call to_stream() on the table first");
  WEIR_USAGE(flat_map, "flat_map() is an operator of streams: call to_stream() on the table first");
  WEIR_USAGE(flat_map_values,
             "flat_map_values() is an operator of streams: call to_stream() on the table first");
  WEIR_USAGE(select_key,
             "select_key() is an operator of streams: call to_stream() on the table first");
  WEIR_USAGE(peek, "peek() is an operator of streams: call to_stream() on the table first");
  WEIR_USAGE(for_each, "for_each() is an operator of streams: call to_stream() on the table first");
  WEIR_USAGE(group_by_key,
             "group_by_key() is an operator of streams: call to_stream() on the table first");
  WEIR_USAGE(windowed_by,
             "windowed_by() is an operator of streams: call to_stream() on the table first");
  WEIR_USAGE(join_on,
             "join_on(table, f, joiner, name[, store]): f returns the key of the other table and "
             "takes " WEIR_ROW_FUNCTION);
  WEIR_USAGE(left_join_on,
             "left_join_on(table, f, joiner, name[, store]): f returns the key of the other table "
             "and takes " WEIR_ROW_FUNCTION);
  /// @endcond

 private:
  friend struct internal::Access;
  template <class, class>
  friend class Table;
  template <class, class>
  friend class Stream;

  Stream<K, V> as_events(Stream<K, V> updates) const {
    handle_.plan->mark_changes_as_events(internal::Access::handle(updates).node);
    return updates;
  }
  internal::JoinInput join_input() const {
    static_assert(internal::kRequireSerdes<K>);
    return {handle_,
            {internal::serde_factory<K>(), internal::serde_factory<Value>(),
             internal::JoinInlet<K, internal::Change<Value>>::connect},
            internal::declare_store<K, V>({})};
  }
  template <Kind How, class K2, class V2, class F, class R>
  auto add_join(const Table<K2, V2>& other, F joiner,
                const internal::TableStore<K, R>& store) const {
    internal::require_same_join_key<K, K2>();
    return Table<K, std::optional<R>>(internal::add_table_join(
        join_input(), other.join_input(), Joiner<How, V2, F>::to_table(std::move(joiner), store)));
  }
  template <Kind How, class K2, class V2, class G, class F, class R>
  auto add_join_on(const Table<K2, V2>& other, G foreign_key, F joiner, std::string_view name,
                   const internal::TableStore<K, R>& store) const {
    static_assert(internal::kRequireSerdes<V, V2>);
    return Table<K, std::optional<R>>(internal::add_foreign_key_join(
        join_input(), other.join_input(), Joiner<How, V2, F>::to_table(std::move(joiner), store),
        internal::KeyFunction<K2, K, Value, G>::of(std::move(foreign_key)), name));
  }

  template <bool Keep, class F>
  Table<K, std::optional<Value>> add_filter(F function,
                                            const internal::TableStore<K, Value>& store) const {
    using Node = internal::TableFilterNode<K, Value, F, Keep>;
    using Factory = internal::TableFunctionFactory<Node, K, Value, Value, F>;
    return Table<K, std::optional<Value>>(
        {handle_.plan,
         handle_.plan->add_table_filter(handle_.node, store.declaration(),
                                        internal::make_factory<Factory>(std::move(function)))});
  }
  template <class F>
  Table<K, Mapped<F>> add_map_values(F function,
                                     const internal::TableStore<K, MappedPlain<F>>& store) const {
    using Result = MappedPlain<F>;
    using Node = internal::TableMapValuesNode<K, Value, Result, F>;
    using Factory = internal::TableFunctionFactory<Node, K, Value, Result, F>;
    return Table<K, Mapped<F>>(
        {handle_.plan,
         handle_.plan->add_table_processor("KTABLE-MAPVALUES-", handle_.node, store.declaration(),
                                           internal::make_factory<Factory>(std::move(function)))});
  }

  internal::Handle handle_;
};

/// The result of `Table::group_by()`, ready to be aggregated.
///
/// Each row counts once, with its current value: when it changes, the old value is subtracted and
/// the new one is added. While a row moves between two groups, it may briefly be in neither. Errors
/// and threading are as for Stream.
template <class K, class V>
class GroupedTable : public NamedAggregations<GroupedTable<K, V>, K, V, KvStore> {
  using Named = NamedAggregations<GroupedTable, K, V, KvStore>;
  static_assert(internal::kRequireSerdes<K, V>);

 public:
  /// @cond INTERNAL
  GroupedTable(std::shared_ptr<internal::PlanBuilder> plan, internal::GroupId group)
      : plan_(std::move(plan)), group_(group) {}
  using Named::aggregate;
  using Named::count;
  using Named::reduce;
  /// @endcond

  /// Names the operator and the repartition topic, which is otherwise named after the store.
  GroupedTable named(std::string_view name) const {
    plan_->name_group(group_, name);
    return *this;
  }

  ///@{
  /// Counts the rows of each group. Without a store, the store's name is generated.
  Table<K, std::optional<std::int64_t>> count(KvStore<K, std::int64_t> store) const {
    return add<std::int64_t>(false, store, internal::TableCountPolicy());
  }
  Table<K, std::optional<std::int64_t>> count() const {
    return add<std::int64_t>(false, {}, internal::TableCountPolicy());
  }
  ///@}

  ///@{
  /// Combines the values of each group. `adder(stored, value)` adds a value and
  /// `subtractor(stored, value)` removes one. The first value of a group is stored unchanged.
  template <internal::Reducer<V> Adder, internal::Reducer<V> Subtractor>
  Table<K, std::optional<V>> reduce(KvStore<K, V> store, Adder adder, Subtractor subtractor) const {
    return add<V>(
        true, store,
        internal::TableReducePolicy<Adder, Subtractor>{std::move(adder), std::move(subtractor)});
  }
  template <internal::Reducer<V> Adder, internal::Reducer<V> Subtractor>
  Table<K, std::optional<V>> reduce(Adder adder, Subtractor subtractor) const {
    return reduce(KvStore<K, V>{}, std::move(adder), std::move(subtractor));
  }
  ///@}

  /// Aggregates the values of each group, starting from `init()`.
  ///
  /// `adder` and `subtractor` take `([key,] value, aggregate)` and return the new aggregate.
  /// Returning `std::nullopt` deletes the group's entry.
  template <class A, internal::Initializer<A> Init, internal::Aggregator<K, V, A> Adder,
            internal::Aggregator<K, V, A> Subtractor>
  Table<K, std::optional<A>> aggregate(KvStore<K, A> store, Init init, Adder adder,
                                       Subtractor subtractor) const {
    return add<A>(false, store,
                  internal::TableAggregatePolicy<Init, Adder, Subtractor>{
                      std::move(init), std::move(adder), std::move(subtractor)});
  }

  ///@{
  /// Performs the same aggregation into a VersionedStore.
  template <internal::VersionedStoreOf<K, std::int64_t> Store>
  Table<K, std::optional<std::int64_t>> count(Store store) const {
    return add<std::int64_t>(false, store, internal::TableCountPolicy());
  }
  template <internal::VersionedStoreOf<K, V> Store, internal::Reducer<V> Adder,
            internal::Reducer<V> Subtractor>
  Table<K, std::optional<V>> reduce(Store store, Adder adder, Subtractor subtractor) const {
    return add<V>(
        true, store,
        internal::TableReducePolicy<Adder, Subtractor>{std::move(adder), std::move(subtractor)});
  }
  template <class A, internal::Initializer<A> Init, internal::Aggregator<K, V, A> Adder,
            internal::Aggregator<K, V, A> Subtractor>
  Table<K, std::optional<A>> aggregate(VersionedStore<K, A> store, Init init, Adder adder,
                                       Subtractor subtractor) const {
    return add<A>(false, store,
                  internal::TableAggregatePolicy<Init, Adder, Subtractor>{
                      std::move(init), std::move(adder), std::move(subtractor)});
  }
  ///@}

  /// Ranks the current values of each group by `score`, and returns the best as a
  /// `Table<std::pair<K, std::int64_t>, std::optional<V>>` from the group and rank to the value.
  /// Among equal scores, the lower serialized value comes first. See also `Table::top()`.
  template <class F>
  auto top(std::string_view name, const Top& ranks, F score) const;

  /// @cond INTERNAL
  WEIR_USAGE(reduce, "reduce([KvStore<K, V>,] adder, subtractor): " WEIR_REDUCER);
  WEIR_USAGE(aggregate, "aggregate(KvStore<K, A>, init, adder, subtractor): " WEIR_AGGREGATOR);
  /// @endcond

 private:
  template <class, class>
  friend class Table;

  static internal::RepartitionFactories repartition() {
    return {.make_sink = [](std::string topic) -> internal::FactoryPtr {
              return internal::make_factory<internal::ChangeSinkFactory<K, V>>(std::move(topic));
            },
            .source = internal::make_factory<internal::ChangeSourceFactory<K, V>>(),
            .layout = {internal::layout_of<K>(),
                       internal::compose_layout("change", {internal::layout_of<V>()})}};
  }
  template <class RankKey, class Ranking>
  Table<RankKey, std::optional<V>> add_top(std::string_view name, const Ranking& ranking) const;

  template <class A, class Policy>
  Table<K, std::optional<A>> add(bool is_reduce, const internal::TableStore<K, A>& store,
                                 Policy policy) const {
    using Node = internal::TableAggregateNode<K, V, A, Policy>;
    using Factory = internal::StoreNodeFactory<Node, K, internal::Change<V>, Policy>;
    const internal::NodeId node =
        plan_->add_table_aggregation(group_, is_reduce, store.declaration(), repartition(),
                                     internal::make_factory<Factory>(std::move(policy)));
    if constexpr (std::is_same_v<Policy, internal::TableCountPolicy>) {
      plan_->ignore_order(node);
    }
    return Table<K, std::optional<A>>({plan_, node});
  }

  std::shared_ptr<internal::PlanBuilder> plan_;
  internal::GroupId group_;
};

}  // namespace weir
