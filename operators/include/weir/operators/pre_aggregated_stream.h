#pragma once

#include <weir/operators/grouped_stream.h>
#include <weir/operators/internal/pre_aggregation.h>

#include <concepts>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace weir {

// A grouped stream whose records are combined by key before they are repartitioned, so that the
// repartition topic receives one record per key and commit. Stores and final results are the same
// as those of GroupedStream, but intermediate results and record headers are omitted. It has no
// effect if the group needs no repartition. See docs/operators.md.
template <class K, class V>
class PreAggregatedStream {
  using Key = internal::PlainOf<K>;
  using Value = internal::PlainOf<V>;

 public:
  PreAggregatedStream(std::shared_ptr<internal::PlanBuilder> plan, internal::GroupId group)
      : plan_(std::move(plan)), group_(group) {}  // for the library

  Table<Key, std::int64_t> count(KvStore<Key, std::int64_t> store) const {
    if (!repartitions()) {
      return grouped().count(store);
    }
    return add(false, store, internal::CountFold(), std::plus<>());
  }

  // The function must be associative, and cannot delete the key.
  template <internal::Reducer<Value> F>
    requires std::same_as<internal::ReducedTo<F, Value>, Value>
  Table<Key, Value> reduce(KvStore<Key, Value> store, F function) const {
    if (!repartitions()) {
      return grouped().reduce(store, std::move(function));
    }
    return add(true, store, internal::ReduceFold<Value, F>{function}, function);
  }

  // merge(earlier, later) combines two aggregates. It must be associative, with init() as its
  // identity element. Neither function can delete the key.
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

 private:
  bool repartitions() const { return plan_->group(group_).key_changed; }
  GroupedStream<K, V> grouped() const { return {plan_, group_}; }

  template <class A, class Fold, class Merge>
  Table<Key, A> add(bool is_reduce, KvStore<Key, A> store, const Fold& fold, Merge merge) const {
    using Combiner = internal::CombinerFactory<K, V, A, Fold>;
    using Merger = internal::StoreNodeFactory<internal::ReduceNode<Key, A, Merge>, Key, A, Merge>;
    const internal::PreAggregation parts{
        .is_reduce = is_reduce,
        .store = internal::declare_store<Key, A>(store.name),
        .input_layout = internal::layout_of<V>(),
        .make_combiner =
            [&](std::string topic) { return std::make_shared<Combiner>(std::move(topic), fold); },
        .source = std::make_shared<internal::PartialSourceFactory<Key, Value, A, Fold>>(
            std::string(store.name), fold),
        .merger = std::make_shared<Merger>(std::move(merge))};
    return Table<Key, A>({plan_, internal::plan_pre_aggregation(*plan_, group_, parts)});
  }

  std::shared_ptr<internal::PlanBuilder> plan_;
  internal::GroupId group_;
};

}  // namespace weir
