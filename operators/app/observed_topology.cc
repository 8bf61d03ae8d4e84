#include "operators/task/task_trace.h"

#include <weir/operators/internal/key_tracer.h>
#include <weir/operators/internal/run_observer.h>

#include <utility>

namespace weir::internal {

Topology with_observer(const Topology& topology, std::shared_ptr<RunObserver> observer) {
  auto plan = std::make_shared<Plan>(topology.plan());
  plan->observer = std::move(observer);
  return Topology(std::move(plan));
}

AppOptions traced_options(AppOptions options) {
  options.passes = PassSet::none();
  options.statestore_cache_max_bytes = 0;
  options.num_stream_threads = 1;
  return options;
}

Topology with_key_tracer(const Topology& topology, std::shared_ptr<KeyTracer> tracer) {
  auto plan = std::make_shared<Plan>(topology.plan());
  plan->traces = std::make_shared<TaskTraces>(std::move(tracer));
  for (PlanNode& node : plan->nodes) {
    node.table.merges_no_updates = true;
    // Even a count has other changes in another order.
    if (node.op == Operator::kAggregate || node.op == Operator::kTableAggregate) {
      node.traits.order = OrderUse::kAlways;
    }
  }
  return Topology(std::move(plan));
}

}  // namespace weir::internal
