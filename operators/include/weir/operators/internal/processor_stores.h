#pragma once

#include <weir/operators/collection_stores.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/timer_store.h>

#include <cstdint>
#include <string>

// Adds the stores that are given to process() to the plan.

namespace weir::internal {

void connect_timer_store(PlanBuilder& builder, NodeId node, const StoreDeclaration& store);

template <class Store>
StoreDeclaration declare_processor_store(const Store& store) {
  return declare_store<typename Store::Key, typename Store::Value>(store.name, store.schema());
}

template <class Store>
void connect_processor_store(PlanBuilder& builder, NodeId node, const Store& store) {
  builder.connect_store(node, declare_processor_store(store));
}
template <class K>
void connect_processor_store(PlanBuilder& builder, NodeId node, const TimerStore<K>& store) {
  connect_timer_store(builder, node, declare_processor_store(store));
}
template <class K, class V>
void connect_processor_store(PlanBuilder& builder, NodeId node, const ListStore<K, V>& store) {
  builder.connect_store(node, declare_processor_store(store));
  const std::string index = list_index_name(store.name);
  builder.connect_store(node, declare_store<K, std::int64_t>(index));
}

template <class Store>
bool holds_event_timers(const Store& /*store*/) {
  return false;
}
template <class K>
bool holds_event_timers(const TimerStore<K>& store) {
  return store.clock == TimerClock::kEventTime;
}

}  // namespace weir::internal
