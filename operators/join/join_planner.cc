#include "operators/join/join_planner.h"

#include "operators/join/table_reader.h"
#include "operators/plan/graph.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

// Another node does the work of a step.
class JoinStepFactory final : public NodeFactory {
 public:
  std::unique_ptr<Node> make(const NodeSlot& /*slot*/, Wiring& /*wiring*/) const override {
    return nullptr;
  }
};

}  // namespace

JoinPlanner::JoinPlanner(const JoinInput& left, std::string_view name)
    : builder_(left.handle.plan), name_(name) {
  if (is_named()) {
    builder_->check_name("join", name);
  }
}

void JoinPlanner::refuse(std::string_view reason) const {
  builder_->mistake(is_named() ? fmt::format("join '{}' {}", name_, reason)
                               : fmt::format("a join {}", reason));
}

bool JoinPlanner::accepts(const std::shared_ptr<PlanBuilder>& other) const {
  if (other != builder_) {
    refuse("has inputs from two builders: create both with the same StreamBuilder");
  }
  return other == builder_;
}

void JoinPlanner::require_name(std::string_view because) const {
  if (!is_named() && builder_->requires_names()) {
    refuse(fmt::format("needs a name for its {}: pass one, or build with require_names = false",
                       because));
  }
}

std::string JoinPlanner::next_name(std::string_view prefix, std::string_view suffix) const {
  const std::string generated = builder_->next_name(prefix);
  return is_named() ? name_ + std::string(suffix) : generated;
}

NodeId JoinPlanner::add_step(std::vector<NodeId> parents, std::string name) const {
  return builder_->add_node(Operator::kJoinStep, std::move(parents), std::move(name),
                            std::make_shared<JoinStepFactory>());
}

NodeId JoinPlanner::partition_by_key(const JoinInput& stream, std::string_view suffix) const {
  const NodeId parent = stream.handle.node;
  if (!stream.key_changed) {
    builder_->offer_crossing(parent, stream.repartition);
    return parent;
  }
  if (stream.types.value == nullptr) {
    refuse("must repartition a stream whose values have no serde: specialize weir::Serde for them");
    return parent;
  }
  require_name("repartition topic");
  std::string topic = is_named() ? name_ + std::string(suffix) : node(parent).name;
  if (!is_named() && plan().is_repartition_topic(topic + "-repartition")) {
    topic = builder_->next_name("KSTREAM-REPARTITION-");
  }
  return builder_->add_repartition_nodes(topic, !is_named() && !builder_->requires_names(), 0,
                                         parent, stream.repartition);
}

void JoinPlanner::connect_table(NodeId reader, NodeId table) const {
  std::vector<std::string>& stores = node(reader).read_stores;
  for (const NodeId holder : row_holders(plan(), table)) {
    builder_->add_deferred_store(holder);
    const std::string& store = node(holder).stores.front();
    if (std::ranges::count(stores, store) == 0) {
      stores.push_back(store);
    }
  }
}

void JoinPlanner::require_partitioning_by_key(NodeId table) const {
  for (const NodeId holder : row_holders(plan(), table)) {
    const PlanNode& owner = node(holder);
    if (!owner.stores.empty() && !owner.table.is_versioned &&
        plan().store(owner.stores.front()).schema.is_timed()) {
      refuse(
          fmt::format("looks up repartitioned keys in windowed store '{}': join "
                      "to_stream().repartition().to_table() of that table instead",
                      owner.stores.front()));
    }
  }
}

void JoinPlanner::keep_null_keys(NodeId id) const {
  for (const NodeId before : upstream(plan(), id, kAcrossTasks)) {
    node(before).keeps_null_keys = true;
  }
}

void add_private_store(PlanBuilder& plan, NodeId id, const std::string& name,
                       const StoreDeclaration& rows) {
  StoreDeclaration store = declare_store<std::string, std::string>(name);
  store.key.serde = store.value.serde = "bytes";
  store.layout = {compose_layout("join", {rows.layout.key}),
                  compose_layout("join", {rows.layout.value})};
  plan.add_store(id, name, store, false);
  plan.plan().stores.back().is_keyed_by_record = false;
}

NodeId input_with_shared_time(const GroupInput& input, const std::string& topic) {
  PlanBuilder& plan = *input.plan;
  const PlanBuilder::Group& group = plan.group(input.group);
  if (group.key_changed || plan.plan().nodes[group.parent].traits.time == TimeUse::kSorts) {
    return partitioned_input(input, topic, false);
  }
  // Null keys pass, so that the operator counts and reports them.
  return plan.add_key_repartition(topic, group.parent, input.repartition);
}

void win_ties(Plan& plan, NodeId id) {
  for (const NodeId before : upstream(plan, id, kAcrossTasks)) {
    plan.nodes[before].input.feeds_joined_table = true;
  }
}

}  // namespace weir::internal
