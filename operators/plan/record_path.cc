#include "operators/plan/record_path.h"

#include <weir/operators/internal/handover_node.h>

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string_view>

namespace weir::internal {
namespace {

bool has_only_counts_behind(const Plan& plan, const PlanNode& node) {
  return !node.children.empty() && std::ranges::all_of(node.children, [&](NodeId child) {
    return plan.nodes[child].factory->only_counts();
  });
}

}  // namespace

std::vector<bool> nodes_from(const Plan& plan, NodeId node) {
  std::vector<bool> is_reached(plan.nodes.size());
  for (std::vector<NodeId> open{node}; !open.empty();) {
    const NodeId id = open.back();
    open.pop_back();
    if (!is_reached[id]) {
      is_reached[id] = true;
      open.insert(open.end(), plan.nodes[id].children.begin(), plan.nodes[id].children.end());
    }
  }
  return is_reached;
}

std::vector<NodeId> nodes_fed_by(const Plan& plan, const PlanNode& node) {
  std::vector<NodeId> fed = node.children;
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    const PlanNode& other = plan.nodes[id];
    const bool reads_topic =
        node.kind == NodeKind::kSink && other.kind == NodeKind::kSource &&
        std::ranges::find_first_of(node.topics, other.topics) != node.topics.end();
    if (reads_topic ||
        std::ranges::find_first_of(node.stores, other.read_stores) != node.stores.end()) {
      fed.push_back(id);
    }
  }
  return fed;
}

bool is_only_counted(const Plan& plan, const PlanNode& source) {
  return source.is_internal && has_only_counts_behind(plan, source);
}

bool feeds_plain_count(const Plan& plan, const PlanNode& node) {
  if (node.children.size() != 1 || !has_only_counts_behind(plan, node)) {
    return false;
  }
  const std::vector<std::string>& stores = plan.nodes[node.children.front()].stores;
  return stores.size() == 1 && !plan.store(stores.front()).schema.is_timed();
}

// The handover's only child stands for the source of the topic.
HandoverReaders handover_readers(const NodeSlot& slot) {
  const Plan& plan = *slot.plan;
  const PlanNode& source = plan.nodes[plan.nodes[slot.id].children.front()];
  if (!has_only_counts_behind(plan, source)) {
    return HandoverReaders::kAny;
  }
  return feeds_plain_count(plan, source) ? HandoverReaders::kPlainCount : HandoverReaders::kCounts;
}

RepartitionValues repartition_values(const NodeSlot& slot) {
  const Plan& plan = *slot.plan;
  const PlanNode& sink = plan.nodes[slot.id];
  if (!sink.is_internal) {
    return RepartitionValues::kEncoded;
  }
  RepartitionValues values = RepartitionValues::kOmitted;
  for (const PlanNode& source : plan.nodes) {
    if (source.kind != NodeKind::kSource || source.topics != sink.topics) {
      continue;
    }
    if (std::ranges::any_of(source.children,
                            [&](NodeId child) { return plan.nodes[child].stores_input_bytes; })) {
      return RepartitionValues::kEncoded;
    }
    if (!is_only_counted(plan, source)) {
      values = RepartitionValues::kAsRead;
    }
  }
  return values;
}

bool meets_other_input(const Plan& plan, NodeId node) {
  const std::vector<bool> follows = nodes_from(plan, node);
  std::set<std::string_view> own_stores;
  std::set<std::string_view> other_stores;
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    const PlanNode& other = plan.nodes[id];
    if (follows[id] && id != node &&
        !std::ranges::all_of(other.parents, [&](NodeId parent) { return follows[parent]; })) {
      return true;
    }
    std::set<std::string_view>& stores = follows[id] ? own_stores : other_stores;
    stores.insert(other.stores.begin(), other.stores.end());
    stores.insert(other.read_stores.begin(), other.read_stores.end());
  }
  return std::ranges::find_first_of(own_stores, other_stores) != own_stores.end();
}

std::vector<NodeId> upstream_of(const Plan& plan, NodeId id) {
  std::vector<NodeId> found{id};
  for (std::size_t i = 0; i < found.size(); ++i) {
    const PlanNode& current = plan.nodes[found[i]];
    // separate_lanes() adds a source after its lanes.
    const std::size_t end = current.kind == NodeKind::kLanes ? plan.nodes.size() : found[i];
    for (NodeId other = 0; other < end; ++other) {
      const bool writes_topic = current.kind == NodeKind::kSource && current.is_internal &&
                                plan.nodes[other].topics == current.topics;
      if ((writes_topic || std::ranges::count(current.parents, other) > 0) &&
          std::ranges::count(found, other) == 0) {
        found.push_back(other);
      }
    }
  }
  return found;
}

std::string operator_text(const PlanNode& node) {
  return node.stores.empty() ? fmt::format("operator '{}'", node.name)
                             : fmt::format("the operator with store '{}'", node.stores.front());
}

}  // namespace weir::internal
