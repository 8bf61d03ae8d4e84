#include "operators/join/join_planner.h"
#include "operators/plan/graph.h"

#include <weir/operators/internal/keyed_node.h>

#include <fmt/format.h>

#include <algorithm>
#include <functional>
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

// A broadcast needs the order of a topic too, and tasks that do not grow with the input.
NodeId keyed_input(const KeyedDeclaration& keyed, std::size_t index) {
  const std::string topic = fmt::format("{}{}", keyed.state.name,
                                        index == 0   ? ""
                                        : index == 1 ? "-second"
                                                     : fmt::format("-input-{}", index + 1));
  const KeyedOptions& options = keyed.options;
  return (options.has_timers && options.clock == TimerClock::kEventTime) ||
                 !keyed.broadcasts.empty()
             ? input_with_shared_time(keyed.inputs[index], topic)
             : partitioned_input(keyed.inputs[index], topic, false);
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
  if (std::ranges::any_of(parents, orders) &&
      std::ranges::count_if(parents, std::not_fn(loads_first)) > 1) {
    plan.mistake(fmt::format(
        "keyed function '{}' connects a stream from in_time_order(), which does not order two "
        "inputs: merge() them before it, or read the other with weir::kLoadFirst",
        name));
  }
}

bool is_of_builder(const KeyedDeclaration& keyed, const PlanBuilder& plan) {
  return std::ranges::all_of(keyed.inputs,
                             [&](const auto& in) { return in.plan.get() == &plan; }) &&
         std::ranges::all_of(keyed.broadcasts,
                             [&](const auto& table) { return table.stream.plan.get() == &plan; });
}

std::vector<NodeId> add_keyed_parents(PlanBuilder& plan, const KeyedDeclaration& keyed) {
  std::vector<NodeId> parents;
  parents.reserve(keyed.broadcasts.size() + keyed.inputs.size());
  const std::size_t earlier_topics = plan.plan().repartition_topics.size();
  for (const KeyedDeclaration::Table& table : keyed.broadcasts) {
    parents.push_back(plan.add_repartition_nodes(fmt::format("{}-broadcast", table.store.name),
                                                 false, 0, table.stream.node, table.ends));
  }
  for (std::size_t index = 0; index < keyed.inputs.size(); ++index) {
    parents.push_back(keyed_input(keyed, index));
  }
  // The function can process a record with a wrong year, so that record must reach it.
  for (RepartitionTopic& topic :
       std::span(plan.plan().repartition_topics).subspan(earlier_topics)) {
    topic.accepts_any_time = keyed.op == Operator::kKeyedFunction;
  }
  for (const NodeId parent : std::span(parents).first(parents.size() - 1)) {
    win_ties(plan.plan(), parent);
  }
  if (parents.size() > 1) {
    check_ordered_inputs(plan, std::string(keyed.state.name), parents);
  }
  return parents;
}

void add_keyed_stores(PlanBuilder& plan, NodeId node, const KeyedDeclaration& keyed) {
  const std::string name(keyed.state.name);
  const auto add_with_own_keys = [&](const std::string& store,
                                     const StoreDeclaration& declaration) {
    plan.add_store(node, store, declaration, false);
    plan.plan().stores.back().is_keyed_by_record = false;
  };
  if (keyed.options.has_state) {
    plan.add_store(node, name, keyed.state, false);
  }
  for (const KeyedDeclaration::Collection& collection : keyed.collections) {
    add_with_own_keys(collection.name, collection.rows);
    plan.plan().stores.back().has_paired_keys = true;
    if (collection.index.has_value()) {
      plan.add_store(node, list_index_name(collection.name), *collection.index, false);
    }
  }
  for (const KeyedDeclaration::Table& table : keyed.broadcasts) {
    add_with_own_keys(std::string(table.store.name), table.store);
    plan.plan().stores.back().is_broadcast = true;
  }
  if (keyed.options.has_timers) {
    StoreDeclaration timers = keyed.timers;
    timers.schema = indexed_timer_schema(keyed.options.clock);
    add_with_own_keys(name + "-timers", timers);
  }
}

class SideOutputFactory final : public NodeFactory {
 public:
  explicit SideOutputFactory(std::size_t index) : index_(index) {}
  // The node has no work, but its records are counted.
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    auto& keyed = dynamic_cast<KeyedCore&>(*wiring.node(slot.parents.front()));
    wiring.set_emitter(slot.id, keyed.side_output_at(index_));
    return std::make_unique<Node>();
  }

 private:
  std::size_t index_;
};

}  // namespace

std::vector<Handle> plan_keyed(const KeyedDeclaration& keyed, FactoryPtr factory) {
  const std::shared_ptr<PlanBuilder>& builder = keyed.inputs.front().plan;
  PlanBuilder& plan = *builder;
  const std::string name(keyed.state.name);
  plan.check_name("keyed function", name);
  check_keyed_options(plan, name, keyed.options);
  if (!is_of_builder(keyed, plan)) {
    plan.mistake(fmt::format("the inputs of '{}' must come from one StreamBuilder", name));
    std::vector<Handle> unusable(1 + keyed.side_outputs.size(), {builder, 0});
    return unusable;
  }
  const NodeId node =
      plan.add_node(keyed.op, add_keyed_parents(plan, keyed), name, std::move(factory));
  PlanNode& added = plan.plan().nodes[node];
  added.traits.grace_ms = keyed.options.grace_ms;
  added.traits.depends_on_task = added.parents.size() > 1 || added.traits.delay_ms > 0;
  added.has_keyed_state = keyed.options.has_state;
  add_keyed_stores(plan, node, keyed);
  if (keyed.side_outputs.empty()) {
    return {{builder, node}};
  }
  // Each output has a node of its own, because a topic that is added later takes the types of the
  // node before it.
  std::vector<Handle> outputs{{builder, plan.add_node(Operator::kPass, {node}, name + "-output",
                                                      make_factory<PassFactory>())}};
  for (const std::string_view side : keyed.side_outputs) {
    plan.check_name("side output", side);
    outputs.push_back(
        {builder, plan.add_node(Operator::kPass, {node}, fmt::format("{}-{}", name, side),
                                make_factory<SideOutputFactory>(outputs.size() - 1))});
  }
  return outputs;
}

}  // namespace weir::internal
