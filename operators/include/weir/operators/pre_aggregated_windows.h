#pragma once

#include <weir/operators/internal/columns_fold.h>
#include <weir/operators/internal/pre_aggregation.h>
#include <weir/operators/internal/usage.h>
#include <weir/operators/windowed_stream.h>

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

/// @file
/// Windowed aggregations that combine records before the repartition.

namespace weir {

/// A WindowedStream whose records are combined by key and window before they are repartitioned.
///
/// With commutative functions, the stores, the final results and the late records are the same. It
/// has no effect on sliding windows or on functions that take null values. See
/// `docs/reference/windows.md`. Errors and threading are as for Stream.
template <class K, class V>
class PreAggregatedWindows
    : public NamedAggregations<PreAggregatedWindows<K, V>, internal::PlainOf<K>,
                               internal::PlainOf<V>, WindowStore> {
  using Named = NamedAggregations<PreAggregatedWindows, internal::PlainOf<K>, internal::PlainOf<V>,
                                  WindowStore>;
  using Key = internal::PlainOf<K>;
  using Value = internal::PlainOf<V>;
  template <class A>
  using Results = Table<Windowed<Key>, A>;
  template <class A>
  using Partials = WindowedStream<Key, A, TimeWindows>;

 public:
  /// @cond INTERNAL
  PreAggregatedWindows(internal::GroupInput input, const TimeWindows& windows)
      : input_(std::move(input)), options_{.shape = windows.shape()} {}
  using Named::aggregate;
  using Named::count;
  using Named::count_distinct;
  using Named::reduce;
  /// @endcond

  /// Sets when results are emitted, and the timestamp of final results.
  [[nodiscard]] PreAggregatedWindows emit(Emit when,
                                          ResultTime time = ResultTime::kLatestRecord) const {
    PreAggregatedWindows changed = *this;
    changed.options_.emit = when;
    changed.options_.result_time = time;
    return changed;
  }

  /// Counts the records of each key and window.
  Results<std::int64_t> count(WindowStore<Key, std::int64_t> store) const {
    if (!combines()) {
      return uncombined().count(store);
    }
    internal::WindowOptions options = options_;
    options.counts_partials = true;
    const internal::CountFold fold{.counts_nulls = internal::kIsOptional<V>};
    return Partials<std::int64_t>(combined<std::int64_t>(fold), options).count(store);
  }

  /// Like `WindowedStream::reduce()`, but `function` must be associative and cannot delete the
  /// window.
  template <internal::Reducer<Value> F>
    requires std::same_as<internal::ReducedTo<F, Value>, Value>
  Results<Value> reduce(WindowStore<Key, Value> store, F function) const {
    if (!combines() || internal::ReducesNulls<F, V>) {
      return uncombined().reduce(store, std::move(function));
    }
    return Partials<Value>(combined<Value>(internal::ReduceFold<Value, F>{function}), options_)
        .reduce_associatively(store, function);
  }

  /// Like `WindowedStream::aggregate()`, with `merge(earlier, later)` to combine two aggregates.
  /// `merge` must be associative, with `init()` as its identity element. Neither function can
  /// delete the window.
  template <class A, internal::Initializer<A> Init, internal::Aggregator<Key, Value, A> F,
            internal::Reducer<A> Merge>
    requires std::same_as<internal::AggregatedTo<F, Key, Value, A>, A> &&
             std::same_as<internal::ReducedTo<Merge, A>, A>
  Results<A> aggregate(WindowStore<Key, A> store, Init init, F function, Merge merge) const {
    if (!combines() || internal::AggregatesNulls<F, Key, V, A>) {
      return uncombined().aggregate(store, std::move(init), std::move(function));
    }
    const internal::AggregateFold<A, Init, F> fold{std::move(init), std::move(function)};
    return Partials<A>(combined<A>(fold), options_).reduce_associatively(store, merge);
  }

  /// Computes several aggregates in one row; see Columns.
  template <class Row>
  Results<Row> aggregate(WindowStore<Key, Row> store, const Columns<Value, Row>& columns) const {
    if (!combines()) {
      return uncombined().aggregate(store, columns);
    }
    using Partial = internal::PartialRow<Row>;
    const auto list = columns.template list_for<Key>(store.name);
    const internal::GroupInput input =
        combined<Partial>(internal::ColumnsFold<Value, Row>(list), " " + list.summary.text);
    return Results<Row>(
        internal::add_window_columns<Key, Partial, Windowed<Key>>(input, options_, store, columns));
  }
  /// Counts the distinct results of `value_of` for each key and window exactly.
  template <internal::Projection<Value> F>
  Results<std::int64_t> count_distinct(WindowStore<Key, std::int64_t> store, F value_of) const {
    return aggregate(store, internal::one_distinct_count<Value>(std::move(value_of)));
  }

  /// Like `WindowedStream::top()`, but drops records that cannot reach the top before the
  /// repartition.
  template <internal::Projection<Value> F>
  Stream<Windowed<Key>, Ranked<Value>> top(std::string_view name, const Top& ranks, F score) const {
    const auto ranking = internal::ranking_of<Value>(ranks, std::move(score));
    const internal::TimeSlices cuts = combines() ? slices() : internal::TimeSlices();
    const internal::GroupInput input =
        cuts.has_windows() ? internal::add_top_filter<K, V>(input_, name, ranking, cuts) : input_;
    return {internal::add_window_top<K, V>(input, options_, name, ranking), true};
  }

  /// @cond INTERNAL
  WEIR_USAGE(
      reduce,
      "reduce(WindowStore<K, V>, reducer): a reducer takes (const V&, const V&) and returns V");
  WEIR_USAGE(aggregate,
             "aggregate(WindowStore<K, A>, columns) or aggregate(WindowStore<K, A>, init, "
             "aggregator, merge): init() returns A; an aggregator takes ([const K&,] const V&, A), "
             "the aggregate last; merge takes (const A&, const A&); both return A");
  /// @endcond

 private:
  bool combines() const {
    return input_.plan->group(input_.group).key_changed && internal::has_aligned_windows(options_);
  }
  WindowedStream<K, V, TimeWindows> uncombined() const { return {input_, options_}; }
  internal::TimeSlices slices() const {
    return internal::slices_of(input_.plan->plan(), input_.plan->group(input_.group).parent,
                               options_);
  }
  template <class A, class Fold>
  internal::GroupInput combined(const Fold& fold, const std::string& meaning = {}) const {
    return internal::combined_input<K, V, A>(
        internal::window_pre_aggregation(input_, options_, meaning), fold);
  }

  internal::GroupInput input_;
  internal::WindowOptions options_;
};

}  // namespace weir
