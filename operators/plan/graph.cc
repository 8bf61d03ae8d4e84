#include "operators/plan/graph.h"

namespace weir::internal {
namespace {

bool shares_a_name(const std::vector<std::string>& a, const std::vector<std::string>& b) {
  return std::ranges::find_first_of(a, b) != a.end();
}

bool has_indirect_edge(const PlanNode& from, const PlanNode& to, Edges edges) {
  if (from.kind == NodeKind::kSink && to.kind == NodeKind::kSource) {
    return (from.is_internal ? edges.repartitions : edges.user_topics) &&
           shares_a_name(from.topics, to.topics);
  }
  return edges.stores && shares_a_name(from.stores, to.read_stores);
}

using Neighbors = std::vector<NodeId> (*)(const Plan&, NodeId, Edges);

std::vector<NodeId> search_graph(const Plan& plan, NodeId id, Edges edges, const NodeTest& ends,
                                 Neighbors neighbors) {
  std::vector<NodeId> found{id};
  std::vector<bool> is_found(plan.nodes.size());
  is_found[id] = true;
  for (std::size_t i = 0; i < found.size(); ++i) {
    if (i > 0 && ends && ends(plan.nodes[found[i]])) {
      continue;
    }
    for (const NodeId next : neighbors(plan, found[i], edges)) {
      if (!is_found[next]) {
        is_found[next] = true;
        found.push_back(next);
      }
    }
  }
  return found;
}

}  // namespace

std::vector<NodeId> successors(const Plan& plan, NodeId id, Edges edges) {
  const PlanNode& node = plan.nodes[id];
  std::vector<NodeId> found = node.children;
  const bool may_have_more = node.kind == NodeKind::kSink || (edges.stores && !node.stores.empty());
  for (NodeId other = 0; may_have_more && other < plan.nodes.size(); ++other) {
    if (has_indirect_edge(node, plan.nodes[other], edges)) {
      found.push_back(other);
    }
  }
  return found;
}

std::vector<NodeId> predecessors(const Plan& plan, NodeId id, Edges edges) {
  const PlanNode& node = plan.nodes[id];
  std::vector<NodeId> found = node.parents;
  const bool may_have_more =
      node.kind == NodeKind::kSource || (edges.stores && !node.read_stores.empty());
  for (NodeId other = 0; may_have_more && other < plan.nodes.size(); ++other) {
    if (has_indirect_edge(plan.nodes[other], node, edges)) {
      found.push_back(other);
    }
  }
  return found;
}

std::vector<NodeId> downstream(const Plan& plan, NodeId id, Edges edges, const NodeTest& ends) {
  return search_graph(plan, id, edges, ends, successors);
}

std::vector<NodeId> upstream(const Plan& plan, NodeId id, Edges edges, const NodeTest& ends) {
  return search_graph(plan, id, edges, ends, predecessors);
}

std::vector<NodeId> topic_ends(const Plan& plan, std::string_view topic, NodeKind kind) {
  std::vector<NodeId> ends;
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    if (plan.nodes[id].kind == kind && std::ranges::count(plan.nodes[id].topics, topic) > 0) {
      ends.push_back(id);
    }
  }
  return ends;
}

bool carries_messages(const Plan& plan, std::string_view topic) {
  return std::ranges::any_of(plan.repartition_topics, [topic](const RepartitionTopic& one) {
    return one.name == topic && one.ends.source == nullptr;
  });
}

}  // namespace weir::internal
