#pragma once

#include <weir/operators/internal/column_nodes.h>
#include <weir/operators/internal/top_nodes.h>
#include <weir/operators/internal/usage.h>
#include <weir/operators/internal/window_functions.h>
#include <weir/operators/internal/window_plan.h>
#include <weir/operators/table.h>
#include <weir/operators/windows.h>

#include <concepts>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

/// @file
/// Aggregations by key and window.

namespace weir {

/// A stream that is grouped by key and window (`docs/reference/windows.md`). `Windows` is
/// TimeWindows or SessionWindows.
///
/// The functions have the same signatures as in GroupedStream. If `V` is a `std::optional`,
/// `count()` includes null values and a function that takes `V` receives them, except in sliding
/// windows. Errors and threading are as for Stream.
template <class K, class V, class Windows>
class WindowedStream : public NamedAggregations<WindowedStream<K, V, Windows>, internal::PlainOf<K>,
                                                internal::PlainOf<V>, Windows::template Store> {
  using Named = NamedAggregations<WindowedStream, internal::PlainOf<K>, internal::PlainOf<V>,
                                  Windows::template Store>;
  static constexpr bool kHasSessions = std::same_as<Windows, SessionWindows>;
  using Key = internal::PlainOf<K>;
  using Value = internal::PlainOf<V>;
  using ResultKey = typename Windows::template Key<Key>;
  template <class A>
  using Store = typename Windows::template Store<Key, A>;
  // Merging sessions deletes their keys.
  template <class R>
  using Results =
      Table<ResultKey, std::conditional_t<kHasSessions, std::optional<internal::PlainOf<R>>, R>>;

 public:
  /// @cond INTERNAL
  WindowedStream(internal::GroupInput input, const Windows& windows)
      : input_(std::move(input)), options_{.shape = windows.shape()} {}
  WindowedStream(internal::GroupInput input, internal::WindowOptions options)
      : input_(std::move(input)), options_(std::move(options)) {}
  using Named::aggregate;
  using Named::count;
  using Named::count_distinct;
  using Named::reduce;
  /// @endcond

  /// Sets when results are emitted. The default is `Emit::kOnUpdate`.
  [[nodiscard]] WindowedStream emit(Emit when) const {
    return emit(when, ResultTime::kLatestRecord);
  }
  /// Sets when results are emitted, and the timestamp of final results.
  [[nodiscard]] WindowedStream emit(Emit when, ResultTime time) const {
    WindowedStream changed = *this;
    changed.options_.emit = when;
    changed.options_.result_time = time;
    return changed;
  }
  /// Writes the records that are too late for all their windows to `topic`.
  template <class TopicK, class TopicV>
    requires std::same_as<internal::PlainOf<TopicK>, Key> &&
             std::same_as<internal::PlainOf<TopicV>, Value>
  [[nodiscard]] WindowedStream late_to(Topic<TopicK, TopicV> topic) const {
    WindowedStream changed = *this;
    changed.options_.late_topic = std::string(topic.name);
    return changed;
  }

  /// Counts the records of each key and window.
  Results<std::int64_t> count(Store<std::int64_t> store) const {
    if (store.name.empty()) {
      internal::skip_count_name(*input_.plan, options_);
    }
    return add_count(store);
  }
  /// Counts into a store with a generated name. `StreamBuilder::Options::require_names` must be
  /// off.
  Results<std::int64_t> count() const { return add_count({}); }

  /// Combines the values of each key and window with `function(stored, value)`. The function also
  /// merges sessions.
  template <internal::Reducer<Value> F>
  Results<internal::ReducedTo<F, Value>> reduce(Store<Value> store, F function) const {
    return add<internal::ReducedTo<F, Value>, Value>(
        store, {.merge = internal::merger_of<Key, Value>(function)},
        internal::reducing_adder<Key, V>(function));
  }

  /// Aggregates the values of each key and time window, starting from `init()`. `function` takes
  /// `([key,] value, aggregate)` and returns the new aggregate.
  template <class A, internal::Initializer<A> Init, internal::Aggregator<Key, Value, A> F>
    requires(!kHasSessions)
  Results<internal::AggregatedTo<F, Key, Value, A>> aggregate(WindowStore<Key, A> store, Init init,
                                                              F function) const {
    return add<internal::AggregatedTo<F, Key, Value, A>, A>(
        store, {.initial = internal::initializer_of<A>(std::move(init))},
        internal::aggregating_adder<Key, V, A>(std::move(function)));
  }
  /// Does the same, with `merge(earlier, later)` to combine two aggregates. With `Emit::kOnClose`,
  /// overlapping windows then share the work for a record. `merge` must be associative, with
  /// `init()` as its identity element. Neither function can delete the window.
  template <class A, internal::Initializer<A> Init, internal::Aggregator<Key, Value, A> F,
            internal::Reducer<A> Merge>
    requires(!kHasSessions) && std::same_as<internal::AggregatedTo<F, Key, Value, A>, A> &&
            std::same_as<internal::ReducedTo<Merge, A>, A>
  Results<A> aggregate(WindowStore<Key, A> store, Init init, F function, Merge merge) const {
    return add<A, A>(store,
                     internal::mergeable_functions<Key, A>(
                         internal::initializer_of<A>(std::move(init)), std::move(merge)),
                     internal::aggregating_adder<Key, V, A>(std::move(function)));
  }
  /// Aggregates the values of each key and session window.
  ///
  /// For each record, `merge([key,] earlier, later)` folds the sessions that the record joins into
  /// `init()`, earliest first. Then `function` adds the record.
  template <class A, internal::Initializer<A> Init, internal::Aggregator<Key, Value, A> F,
            internal::SessionMerger<Key, A> Merge>
    requires kHasSessions
  Results<A> aggregate(SessionStore<Key, A> store, Init init, F function, Merge merge) const {
    return add<A, A>(store,
                     {internal::initializer_of<A>(std::move(init)),
                      internal::merger_of<Key, A>(std::move(merge))},
                     internal::aggregating_adder<Key, V, A>(std::move(function)));
  }

  /// Computes several aggregates in one row; see Columns. It drops null values. Distinct counts
  /// require tumbling, hopping or calendar windows.
  template <class Row>
  Results<Row> aggregate(Store<Row> store, const Columns<Value, Row>& columns) const {
    return Results<Row>(
        internal::add_window_columns<K, V, ResultKey>(input_, options_, store, columns));
  }
  /// Counts the distinct results of `value_of` exactly. It requires tumbling, hopping or calendar
  /// windows, and drops null values.
  template <internal::Projection<Value> F>
    requires(!kHasSessions)
  Results<std::int64_t> count_distinct(WindowStore<Key, std::int64_t> store, F value_of) const {
    return aggregate(store, internal::one_distinct_count<Value>(std::move(value_of)));
  }
  /// Emits the best records of each key, best first, when their window closes. The results have
  /// `ResultTime::kWindowEnd`. `name` names the store. It requires tumbling, hopping or calendar
  /// windows, and drops null values.
  template <internal::Projection<Value> F>
    requires(!kHasSessions)
  Stream<Windowed<Key>, Ranked<Value>> top(std::string_view name, const Top& ranks, F score) const {
    return {internal::add_window_top<K, V>(input_, options_, name,
                                           internal::ranking_of<Value>(ranks, std::move(score))),
            true};
  }

  /// @cond INTERNAL
  template <class F>
  Results<Value> reduce_associatively(Store<Value> store, const F& function) const {
    return add<Value, Value>(store, internal::mergeable_functions<Key, Value>({}, function),
                             internal::reducing_adder<Key, V>(function));
  }

  WEIR_USAGE(reduce, "reduce(WindowStore<K, V> or SessionStore<K, V>, reducer): " WEIR_REDUCER);
  WEIR_USAGE(aggregate,
             "aggregate(store, columns), aggregate(WindowStore<K, A>, init, aggregator) or "
             "aggregate(SessionStore<K, A>, init, aggregator, merge): " WEIR_AGGREGATOR
             "; merge takes ([const K&,] A, A)");
  /// @endcond

 private:
  Results<std::int64_t> add_count(const Store<std::int64_t>& store) const {
    using Count = std::int64_t;
    const internal::NodeId node = add_node<Count>(store, internal::count_functions<Key>(), {});
    if constexpr (!kHasSessions && internal::is_lossless<Value>()) {
      if (internal::hides_pre_aggregation(input_, options_)) {
        internal::WindowOptions options = options_;
        options.counts_partials = true;
        const internal::PreAggregation how = internal::window_pre_aggregation(input_, options_, {});
        internal::offer_pre_aggregation(
            *input_.plan, node,
            {internal::combining_ends<K, V, Count>(how,
                                                   internal::CountFold{internal::kIsOptional<V>}),
             internal::make_factory<internal::WindowFactory<Key, Count, Count, ResultKey>>(
                 options, internal::count_functions<Key>(), internal::Adder<Key, Count, Count>())});
      }
    }
    return Results<Count>({input_.plan, node});
  }
  template <class R, class A>
  Results<R> add(const Store<A>& store, internal::AggregateFunctions<Key, A> functions,
                 internal::Adder<Key, V, A> adder) const {
    return Results<R>({input_.plan, add_node<A>(store, std::move(functions), std::move(adder))});
  }
  template <class A>
  internal::NodeId add_node(const Store<A>& store, internal::AggregateFunctions<Key, A> functions,
                            internal::Adder<Key, V, A> adder) const {
    internal::PlanBuilder& plan = *input_.plan;
    const bool is_reduce = !functions.initial;
    const internal::NodeId node = plan.add_aggregation(
        input_.group, is_reduce, internal::declare_window_store(plan, options_, store),
        input_.repartition,
        internal::make_factory<internal::WindowFactory<K, V, A, ResultKey>>(
            options_, std::move(functions), std::move(adder)));
    internal::apply_window_options(plan, node);
    return node;
  }

  internal::GroupInput input_;
  internal::WindowOptions options_;
};

}  // namespace weir
