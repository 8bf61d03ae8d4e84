#include "operators/plan/graph.h"
#include "operators/plan/plan.h"

#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/lanes.h>
#include <weir/runtime/assert.h>

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

// Lanes in the plan. They finish records of a partition in any order, so nothing that needs an
// order can follow them in their task: a topic stands behind them, and what follows has the order
// of that.

namespace weir::internal {

namespace {

// What follows from the topology is not the user's to say.
bool says_what_the_plan_says(const SessionProcessorOptions& options) {
  return !options.group.empty() || !options.topics.empty() || !options.outputs.empty() ||
         options.extractor;
}

// The task before lanes with timers orders their input. Waiting for the sessions of earlier lanes is
// accepted only if the order can show.
bool wants_ordered_input(const Plan& plan, NodeId parent, bool key_changed,
                         const LanesStage& stage) {
  const auto is_lanes = [](const PlanNode& node) { return node.op == Operator::kLanes; };
  return !stage.has_timers && (key_changed || !stage.state_serde.empty() ||
                               !any_node(plan, upstream(plan, parent, kAcrossTasks), is_lanes));
}

// A session processor runs the lanes, so they have no object in a task.
class LanesFactory final : public NodeFactory {
 public:
  std::unique_ptr<Node> make(const NodeSlot& /*slot*/, Wiring& /*wiring*/) const override {
    return nullptr;
  }
};

}  // namespace

NodeId PlanBuilder::add_lanes(std::string_view name, NodeId parent, bool key_changed,
                              LanesPtr stage, const RepartitionFactories& before,
                              const RepartitionFactories& behind) {
  WEIR_ASSERT(!built_);
  check_name("lanes", name);
  const SessionProcessorOptions& options = stage->options;
  if (says_what_the_plan_says(options)) {
    mistake(
        fmt::format("lanes '{}' are given a group, topics, outputs or an extractor: these follow "
                    "from the topology, and select_key() chooses the session",
                    name));
  }
  if (options.processing_guarantee != ProcessingGuarantee::kAtLeastOnce) {
    mistake(
        fmt::format("lanes '{}' have processing.guarantee=exactly_once_v2 in their own options: "
                    "set processing.guarantee on the application instead",
                    name));
  }
  const PlanNode& from = plan_->nodes[parent];
  const bool reads_parent = !key_changed && from.kind == NodeKind::kSource &&
                            from.topics.size() == 1 && !from.factory->timestamp_extractor();
  const bool wants_order = wants_ordered_input(*plan_, parent, key_changed, *stage);
  const bool has_several_writers = key_changed || (reads_parent && from.is_internal);
  if (!reads_parent) {
    parent = add_repartition_nodes(fmt::format("{}-sessions", name), false, 0, parent, before);
  }
  const NodeId node = add_node(Operator::kLanes, {parent}, std::string(name),
                               std::make_shared<const LanesFactory>());
  plan_->nodes[node].lanes = std::move(stage);
  // The only writer of a session can order its records. Otherwise they need a task that does.
  if (wants_order && (has_several_writers || !reads_parent)) {
    const NodeId sorter =
        has_several_writers ? node : predecessors(*plan_, parent, kAcrossTasks).front();
    plan_->nodes[sorter].traits.order = OrderUse::kAlways;
  }
  const std::string topic = fmt::format("{}-repartition", name);
  declare_repartition(topic, false, 0, behind);
  add_internal_sink(topic + "-sink", topic, node, behind);
  return add_internal_source(topic + "-source", topic, behind.source);
}

// Lanes are no part of a task: they get a source of their own where others read theirs, too.
void PlanBuilder::separate_lanes() {
  for (NodeId id = 0; id < plan_->nodes.size(); ++id) {
    if (plan_->nodes[id].kind != NodeKind::kLanes) {
      continue;
    }
    const NodeId shared = plan_->nodes[id].parents.front();
    if (plan_->nodes[shared].children.size() == 1) {
      continue;
    }
    const NodeId own = add_node(Operator::kSource, {}, plan_->nodes[id].name + "-source",
                                plan_->nodes[shared].factory);
    std::erase(plan_->nodes[shared].children, id);
    PlanNode& source = plan_->nodes[own];
    source.topics = plan_->nodes[shared].topics;
    source.is_internal = plan_->nodes[shared].is_internal;
    source.key = plan_->nodes[shared].key;
    source.value = plan_->nodes[shared].value;
    source.layout = plan_->nodes[shared].layout;
    source.input.probe = plan_->nodes[shared].input.probe;
    source.children = {id};
    plan_->nodes[id].parents = {own};
  }
}

// What is forwarded to a topic of the user's alone, or to nobody, needs no internal one.
void PlanBuilder::shorten_lanes() {
  std::vector<bool> is_kept(plan_->nodes.size(), true);
  for (NodeId id = 0; id < plan_->nodes.size(); ++id) {
    PlanNode& lanes = plan_->nodes[id];
    if (lanes.kind != NodeKind::kLanes) {
      continue;
    }
    const NodeId sink = lanes.children.front();
    const std::vector<NodeId> readers = successors(*plan_, sink, kAcrossTasks);
    const NodeId source = readers.front();
    const std::vector<NodeId> behind = plan_->nodes[source].children;
    const auto is_topic = [this](NodeId child) {
      const PlanNode& node = plan_->nodes[child];
      return node.kind == NodeKind::kSink && !node.is_internal && !node.topics.empty();
    };
    // Requests for timers are the second output, so there must be a first.
    if (readers.size() > 1 || behind.size() > 1 || !std::ranges::all_of(behind, is_topic) ||
        (behind.empty() && lanes.lanes->has_timers)) {
      continue;
    }
    std::erase_if(plan_->repartition_topics, [&](const RepartitionTopic& topic) {
      return topic.name == plan_->nodes[sink].topics.front();
    });
    lanes.children.erase(lanes.children.begin());
    lanes.children.insert(lanes.children.begin(), behind.begin(), behind.end());
    for (const NodeId child : behind) {
      plan_->nodes[child].parents = {id};
    }
    is_kept[sink] = is_kept[source] = false;
  }
  keep_nodes(is_kept);
}

void PlanBuilder::keep_nodes(const std::vector<bool>& is_kept) {
  std::vector<NodeId> new_ids(is_kept.size());
  std::vector<PlanNode> kept;
  for (NodeId id = 0; id < is_kept.size(); ++id) {
    new_ids[id] = static_cast<NodeId>(kept.size());
    if (is_kept[id]) {
      kept.push_back(std::move(plan_->nodes[id]));
    }
  }
  for (PlanNode& node : kept) {
    for (std::vector<NodeId>* ids : {&node.parents, &node.children, &node.join_inputs}) {
      std::ranges::transform(*ids, ids->begin(), [&](NodeId id) { return new_ids[id]; });
    }
  }
  plan_->nodes = std::move(kept);
}

}  // namespace weir::internal
