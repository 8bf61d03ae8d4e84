#include "tests/event_time/graphs/deployed.h"

#include "operators/plan/order_plan.h"
#include "operators/plan/ordered_stages.h"
#include "tests/event_time/graphs/program.h"
#include "tests/event_time/graphs/reference.h"

#include <weir/operators/app.h>

#include <algorithm>

namespace weir::test::graphs {
namespace {

Topology staged_topology(const Graph& graph) {
  return internal::with_ordered_stages(build_program(graph).topology, {});
}

}  // namespace

bool can_be_deployed(const Graph& graph, Millis midnight) {
  const auto needs_side_topic = [](const Node& node) {
    return node.op == Op::kGlobalJoin || (node.has_windows() && node.is_variant);
  };
  const auto is_usable = [end = midnight + (kHour / 2)](const Output& output) {
    return output.certainty != Certainty::kNothing &&
           std::ranges::all_of(output.events,
                               [end](const Event& event) { return event.time < end; });
  };
  if (std::ranges::any_of(graph.nodes, needs_side_topic) ||
      !std::ranges::all_of(interpret(graph), is_usable)) {
    return false;
  }
  const Topology topology = staged_topology(graph);
  const internal::OrderPlan order = internal::plan_order(topology.plan());
  return order.inexact.empty() && order.unordered.empty();
}

std::size_t count_repartitions(const Graph& graph) {
  return staged_topology(graph).plan().repartition_topics.size();
}

}  // namespace weir::test::graphs
