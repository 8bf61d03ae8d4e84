#pragma once

#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/window_node.h>

#include <chrono>
#include <optional>
#include <vector>

namespace weir::internal {

// Completes the schema of an aggregation's store, and reports invalid options to the plan.
void fit_store_to_windows(PlanBuilder& plan, const WindowOptions& options,
                          std::optional<std::chrono::milliseconds> retention,
                          StoreDeclaration& store);

template <class Store>
StoreDeclaration declare_window_store(PlanBuilder& plan, const WindowOptions& options,
                                      const Store& store) {
  StoreDeclaration declared = declare_store<typename Store::Key, typename Store::Value>(store.name);
  declared.schema = store.schema();
  fit_store_to_windows(plan, options, store.retention, declared);
  return declared;
}

// Skips a generated name where Kafka Streams does for a count with an unnamed store.
void skip_count_name(PlanBuilder& plan, const WindowOptions& options);

// Completes the plan of a windowed aggregation that has its store. Ignores other nodes.
void apply_window_options(PlanBuilder& plan, NodeId node);

// A grouped stream as the input of an aggregation.
struct GroupInput {
  std::shared_ptr<PlanBuilder> plan;
  GroupId group = 0;
  RepartitionFactories repartition;
};

struct CogroupPart {
  GroupInput input;
  FactoryPtr factory;
};
// Adds one aggregation per input, all on the same store, and returns the node that merges them.
Handle add_cogroup(const std::vector<CogroupPart>& parts, const StoreDeclaration& store,
                   FactoryPtr merge);

}  // namespace weir::internal
