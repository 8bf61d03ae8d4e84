#include "operators/join/join_planner.h"
#include "operators/plan/graph.h"

#include <weir/operators/internal/keyed_node.h>

#include <fmt/format.h>

#include <algorithm>
#include <span>

namespace weir::internal {
namespace {

void check_keyed_options(PlanBuilder& plan, const std::string& name, const KeyedOptions& options) {
  if (options.grace_ms < 0 || options.grace_ms > kTimerTimeMax) {
    plan.mistake(fmt::format("keyed function '{}' has a grace period of {} ms: use 0 to {}", name,
                             options.grace_ms, kTimerTimeMax));
  } else if (options.grace_ms > 0 &&
             (!options.has_timers || options.clock != TimerClock::kEventTime)) {
    plan.mistake(fmt::format(
        "keyed function '{}' has a grace period, which only delays event-time timers "
        "and does not reorder records: call in_time_order() before it, or use such timers",
        name));
  }
}

NodeId keyed_input(const GroupInput& input, const std::string& topic, const KeyedOptions& options) {
  return options.has_timers && options.clock == TimerClock::kEventTime
             ? input_with_shared_time(input, topic)
             : partitioned_input(input, topic, false);
}

// Records that leave in_time_order() are behind those of any other input, except reference data.
void check_ordered_inputs(PlanBuilder& plan, const std::string& name,
                          const std::vector<NodeId>& parents) {
  const auto orders = [&](NodeId id) { return plan.plan().nodes[id].op == Operator::kTimeOrder; };
  const auto loads_first = [&](NodeId id) {
    return std::ranges::any_of(upstream(plan.plan(), id, kAcrossTasks), [&](NodeId node) {
      return plan.plan().nodes[node].input.loads_first;
    });
  };
  if (std::ranges::any_of(parents, orders) && std::ranges::none_of(parents, loads_first)) {
    plan.mistake(fmt::format(
        "keyed function '{}' connects a stream from in_time_order(), which does not order two "
        "inputs: merge() them before it, or read the other with weir::kLoadFirst",
        name));
  }
}

}  // namespace

Handle plan_keyed(const std::vector<GroupInput>& inputs, const KeyedStores& stores,
                  const KeyedOptions& options, FactoryPtr factory) {
  PlanBuilder& plan = *inputs.front().plan;
  const std::string name(stores.state.name);
  plan.check_name("keyed function", name);
  check_keyed_options(plan, name, options);
  std::vector<NodeId> parents;
  const std::size_t earlier_topics = plan.plan().repartition_topics.size();
  for (const GroupInput& input : inputs) {
    if (input.plan.get() != &plan) {
      plan.mistake(fmt::format("the inputs of '{}' must come from one StreamBuilder", name));
      break;
    }
    parents.push_back(keyed_input(input, parents.empty() ? name : name + "-second", options));
  }
  // The function can process a record with a wrong year, so that record must reach it.
  for (RepartitionTopic& topic :
       std::span(plan.plan().repartition_topics).subspan(earlier_topics)) {
    topic.accepts_any_time = true;
  }
  if (parents.size() > 1) {
    win_ties(plan.plan(), parents.front());
    check_ordered_inputs(plan, name, parents);
  }
  const NodeId node = plan.add_node(Operator::kKeyedFunction, parents, name, std::move(factory));
  Traits& traits = plan.plan().nodes[node].traits;
  traits.grace_ms = options.grace_ms;
  traits.depends_on_task = parents.size() > 1 || traits.delay_ms > 0;
  if (options.has_state) {
    plan.add_store(node, name, stores.state, false);
  }
  if (options.has_timers) {
    StoreDeclaration timers = stores.timers;
    timers.schema = indexed_timer_schema(options.clock);
    plan.add_store(node, name + "-timers", timers, false);
    plan.plan().stores.back().is_keyed_by_record = false;  // its rows cannot move
  }
  return {inputs.front().plan, node};
}

}  // namespace weir::internal
