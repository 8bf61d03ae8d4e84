#pragma once

#include <weir/operators/grouped_stream.h>
#include <weir/operators/internal/pre_aggregation.h>
#include <weir/operators/internal/usage.h>
#include <weir/operators/pre_aggregated_windows.h>
#include <weir/operators/stream.h>

#include <concepts>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

/// @file
/// Aggregations that combine records before the repartition.

namespace weir {

/// A grouped stream whose records are combined by key before they are repartitioned, so that the
/// repartition topic receives one record per key and commit.
///
/// Stores and final results are the same as those of GroupedStream, but intermediate results and
/// record headers are omitted. It has no effect if the group needs no repartition. See
/// `docs/reference/aggregations.md`. Errors and threading are as for Stream.
template <class K, class V>
class PreAggregatedStream
    : public NamedAggregations<PreAggregatedStream<K, V>, internal::PlainOf<K>,
                               internal::PlainOf<V>, KvStore> {
  using Named =
      NamedAggregations<PreAggregatedStream, internal::PlainOf<K>, internal::PlainOf<V>, KvStore>;
  using Key = internal::PlainOf<K>;
  using Value = internal::PlainOf<V>;

 public:
  /// @cond INTERNAL
  PreAggregatedStream(std::shared_ptr<internal::PlanBuilder> plan, internal::GroupId group)
      : plan_(std::move(plan)), group_(group) {}
  using Named::aggregate;
  using Named::count;
  using Named::count_distinct;
  using Named::reduce;
  /// @endcond

  /// Counts the records of each key.
  Table<Key, std::int64_t> count(KvStore<Key, std::int64_t> store) const {
    if (!repartitions()) {
      return grouped().count(store);
    }
    return add(false, store, internal::CountFold(), std::plus<>());
  }

  /// Like `GroupedStream::reduce()`, but `function` must be associative and cannot delete the key.
  template <internal::Reducer<Value> F>
    requires std::same_as<internal::ReducedTo<F, Value>, Value>
  Table<Key, Value> reduce(KvStore<Key, Value> store, F function) const {
    if (!repartitions()) {
      return grouped().reduce(store, std::move(function));
    }
    return add(true, store, internal::ReduceFold<Value, F>{function}, function);
  }

  /// Like `GroupedStream::aggregate()`, with `merge(earlier, later)` to combine two aggregates.
  /// `merge` must be associative, with `init()` as its identity element. Neither function can
  /// delete the key.
  template <class A, internal::Initializer<A> Init, internal::Aggregator<Key, Value, A> F,
            internal::Reducer<A> Merge>
    requires std::same_as<internal::AggregatedTo<F, Key, Value, A>, A> &&
             std::same_as<internal::ReducedTo<Merge, A>, A>
  Table<Key, A> aggregate(KvStore<Key, A> store, Init init, F function, Merge merge) const {
    if (!repartitions()) {
      return grouped().aggregate(store, std::move(init), std::move(function));
    }
    return add(false, store,
               internal::AggregateFold<A, Init, F>{std::move(init), std::move(function)},
               std::move(merge));
  }

  /// Computes several aggregates in one row; see Columns.
  template <class Row>
  Table<Key, Row> aggregate(KvStore<Key, Row> store, const Columns<Value, Row>& columns) const {
    if (!repartitions()) {
      return grouped().aggregate(store, columns);
    }
    using Partial = internal::PartialRow<Row>;
    const auto list = columns.template list_for<Key>(store.name);
    const internal::GroupInput input = internal::combined_input<K, V, Partial>(
        {.plan = plan_, .group = group_, .meaning = list.summary.text},
        internal::ColumnsFold<Value, Row>(list));
    return Table<Key, Row>(internal::add_columns<Key, Partial>(input, store, columns));
  }
  /// Counts the distinct results of `value_of` for each key exactly.
  template <internal::Projection<Value> F>
  Table<Key, std::int64_t> count_distinct(KvStore<Key, std::int64_t> store, F value_of) const {
    return aggregate(store, internal::one_distinct_count<Value>(std::move(value_of)));
  }
  /// Like `GroupedStream::top()`, but drops records that cannot reach the top before the
  /// repartition.
  template <internal::Projection<Value> F>
  Stream<Key, Ranked<Value>> top(std::string_view name, const Top& ranks, F score) const {
    const auto ranking = internal::ranking_of<Value>(ranks, std::move(score));
    return {
        internal::add_top<K, V>(
            internal::add_top_filter<K, V>(grouped().as_input(), name, ranking, {}), name, ranking),
        false};
  }

  /// Aggregates per key and window.
  PreAggregatedWindows<K, V> windowed_by(const TimeWindows& windows) const {
    return {grouped().as_input(), windows};
  }

  /// @cond INTERNAL
  WEIR_USAGE(reduce,
             "reduce(KvStore<K, V>, reducer): a reducer takes (const V&, const V&) and returns V");
  WEIR_USAGE(aggregate,
             "aggregate(KvStore<K, A>, columns) or aggregate(KvStore<K, A>, init, aggregator, "
             "merge): init() returns A; an aggregator takes ([const K&,] const V&, A), the "
             "aggregate last; merge takes (const A&, const A&); both return A");
  /// @endcond

 private:
  bool repartitions() const { return plan_->group(group_).key_changed; }
  GroupedStream<K, V> grouped() const { return {plan_, group_}; }

  template <class A, class Fold, class Merge>
  Table<Key, A> add(bool is_reduce, KvStore<Key, A> store, const Fold& fold, Merge merge) const {
    using Merger = internal::StoreNodeFactory<internal::ReduceNode<Key, A, Merge>, Key, A, Merge>;
    const internal::GroupInput input = internal::combined_input<K, V, A>(
        {.plan = plan_, .group = group_, .store = store.name}, fold);
    const internal::NodeId node =
        plan_->add_aggregation(input.group, is_reduce, internal::declare_store<Key, A>(store.name),
                               input.repartition, internal::make_factory<Merger>(std::move(merge)));
    plan_->ignore_order(node);
    return Table<Key, A>({plan_, node});
  }

  std::shared_ptr<internal::PlanBuilder> plan_;
  internal::GroupId group_;
};

// All results of a window have the same timestamp, so they meet in a window of one millisecond.
template <class K, class V>
template <class F>
auto Table<K, V>::top_per_window(std::string_view name, const Top& ranks, F score) const {
  static_assert(std::same_as<K, Windowed<decltype(K::key)>>,
                "top_per_window() needs the results of TimeWindows");
  static_assert(internal::Projection<F, Value>, "the score is a function of the table's values");
  using Entry = std::pair<decltype(K::key), Value>;
  internal::require_final_windows(handle_, name);
  auto ranked_rows =
      to_stream()
          .map([](const K& key, const V& value) {
            std::optional<Entry> entry;
            if (!internal::is_null_key(&value)) {
              entry.emplace(key.key, internal::plain_of(value));
            }
            return std::pair(entry.has_value() ? std::optional(key.start) : std::nullopt,
                             std::move(entry));
          })
          .group_by_key()
          .pre_aggregate()
          .windowed_by(TimeWindows::tumbling(std::chrono::milliseconds(1), kNoGrace))
          .top(name, ranks,
               [score = std::move(score)](const Entry& entry) mutable -> decltype(auto) {
                 return internal::project(score, entry.second);
               })
          .map([](const Windowed<Timestamp>& window, const Ranked<Entry>& ranked) {
            return std::pair(K{ranked.value.first, window.key, window.end},
                             Ranked<Value>{ranked.rank, ranked.value.second});
          });
  internal::mark_ranked_windows(handle_);
  return ranked_rows;
}

}  // namespace weir
