#pragma once

#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/time_slices.h>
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

// The input's node, after a repartition if its key was changed. `default_name` names the topic of a
// group without a name.
NodeId partitioned_input(const GroupInput& input, const std::string& default_name,
                         bool is_generated);

// Whether the windows are valid and the same for all keys.
bool has_aligned_windows(const WindowOptions& options);
// Reports a mistake unless they are the same for all keys. `what` names the operator.
void require_aligned_windows(PlanBuilder& plan, const WindowOptions& options,
                             std::string_view store, std::string_view what);
std::string describe_windows(const WindowOptions& options);
// The aggregation whose final results reach `node` at once, with ResultTime::kWindowEnd in event
// time. Null if there is none.
const WindowOptions* final_windows_before(const Plan& plan, NodeId node);
// Whether `node` emits windows on close, and reads only such results from a repartition topic.
bool reads_final_results(const Plan& plan, NodeId node);
// Divides the records of `node` for a pre-aggregation. Processing time is not divided.
// Requires: has_aligned_windows().
TimeSlices slices_of(const Plan& plan, NodeId node, const WindowOptions& options);

// What replaces a repartition and the windows behind it, if the application chooses to pre-aggregate.
struct PreAggregationOffer {
  RepartitionFactories ends;
  FactoryPtr windows;
};
// Whether the input is repartitioned, and the windows show neither its records nor their updates.
bool hides_pre_aggregation(const GroupInput& input, const WindowOptions& options);
void offer_pre_aggregation(PlanBuilder& plan, NodeId node, PreAggregationOffer offer);

struct CogroupPart {
  GroupInput input;
  FactoryPtr factory;
};
// Adds one aggregation per input, all on the same store, and returns the node that merges them.
Handle add_cogroup(const std::vector<CogroupPart>& parts, const StoreDeclaration& store,
                   FactoryPtr merge);

}  // namespace weir::internal
