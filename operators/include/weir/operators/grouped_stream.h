#pragma once

#include <weir/operators/internal/aggregate.h>
#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/sink_nodes.h>
#include <weir/operators/table.h>
#include <weir/operators/topic.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace weir {
namespace internal {

template <class K, class V>
RepartitionFactories repartition_factories() {
  static_assert(kRequireSerdes<K, V>);
  return {.make_sink = [](std::string topic) -> std::shared_ptr<const NodeFactory> {
            return std::make_shared<SinkFactory<K, V>>(std::move(topic), true);
          },
          .source = std::make_shared<SourceFactory<K, V>>(),
          .layout = {layout_of<K>(), layout_of<V>()}};
}

}  // namespace internal

template <class K, class V>
class PreAggregatedStream;

// Records grouped by key, ready to be aggregated. Null keys and null values are dropped and counted
// by the aggregation (null keys without a count where a repartition comes first).
template <class K, class V>
class GroupedStream {
  static_assert(internal::kRequireSerdes<K, V>);

  using Key = internal::PlainOf<K>;
  using Value = internal::PlainOf<V>;

 public:
  GroupedStream(std::shared_ptr<internal::PlanBuilder> plan, internal::GroupId group)
      : plan_(std::move(plan)), group_(group) {}  // for the library

  // Names the repartition topic, if one is needed; otherwise it is named after the store.
  GroupedStream named(std::string_view name) const {
    plan_->name_group(group_, name);
    return *this;
  }

  // Combines the records of each key before the repartition (pre_aggregated_stream.h).
  PreAggregatedStream<K, V> pre_aggregate() const { return {plan_, group_}; }

  // Number of records of each key, from 0.
  Table<Key, std::int64_t> count(KvStore<Key, std::int64_t> store) const {
    return add<internal::CountNode<K, V>, std::int64_t>(false, store.name);
  }
  // With a generated store name (StreamBuilder::Options::require_names is off).
  Table<Key, std::int64_t> count() const { return count(KvStore<Key, std::int64_t>{}); }

  // new = function(stored, value); the first value is stored as it is. A function that returns
  // std::optional deletes the entry by returning nothing.
  template <internal::Reducer<Value> F>
  Table<Key, internal::ReducedTo<F, Value>> reduce(KvStore<Key, Value> store, F function) const {
    return add<internal::ReduceNode<K, V, F>, internal::ReducedTo<F, Value>>(true, store.name,
                                                                             std::move(function));
  }
  template <internal::Reducer<Value> F>
  Table<Key, internal::ReducedTo<F, Value>> reduce(F function) const {
    return reduce(KvStore<Key, Value>{}, std::move(function));
  }

  // new = function(key, value, stored or init()), also without the key. The aggregate is given as
  // an rvalue: a function that takes it by value and returns it reuses its memory. A function that
  // returns std::optional deletes the entry by returning nothing.
  template <class A, internal::Initializer<A> Init, internal::Aggregator<Key, Value, A> F>
  Table<Key, internal::AggregatedTo<F, Key, Value, A>> aggregate(KvStore<Key, A> store, Init init,
                                                                 F function) const {
    return add<internal::AggregateByNode<K, V, A, Init, F>,
               internal::AggregatedTo<F, Key, Value, A>>(false, store.name, std::move(init),
                                                         std::move(function));
  }

 private:
  template <class Node, class R, class... Functions>
  Table<Key, R> add(bool is_reduce, std::string_view store, Functions... functions) const {
    using Factory = internal::StoreNodeFactory<Node, K, V, Functions...>;
    return Table<Key, R>(
        {plan_, plan_->add_aggregation(group_, is_reduce, internal::declare_store<Key, R>(store),
                                       internal::repartition_factories<K, V>(),
                                       std::make_shared<Factory>(std::move(functions)...))});
  }

  std::shared_ptr<internal::PlanBuilder> plan_;
  internal::GroupId group_;
};

}  // namespace weir
