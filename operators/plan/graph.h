#pragma once

#include "operators/plan/plan.h"

#include <algorithm>
#include <functional>
#include <string_view>
#include <vector>

// The plan as a directed graph. A caller says which edges count.

namespace weir::internal {

// The edges from parents to children always count.
struct Edges {
  bool repartitions = false;  // from the sink of a repartition topic to its sources
  bool user_topics = false;   // the same for a topic that the program writes with to()
  bool stores = false;        // from the writer of a store to the nodes that look it up
};
inline constexpr Edges kWithinTask;
inline constexpr Edges kAcrossTasks{.repartitions = true};
inline constexpr Edges kAcrossTopics{.repartitions = true, .user_topics = true};
inline constexpr Edges kWithLookups{.repartitions = true, .stores = true};
inline constexpr Edges kAllEdges{.repartitions = true, .user_topics = true, .stores = true};

std::vector<NodeId> successors(const Plan& plan, NodeId id, Edges edges);
std::vector<NodeId> predecessors(const Plan& plan, NodeId id, Edges edges);

// The node and all that it reaches, nearest first. The search does not go on from another node for
// which `ends` is true.
using NodeTest = std::function<bool(const PlanNode&)>;
std::vector<NodeId> downstream(const Plan& plan, NodeId id, Edges edges, const NodeTest& ends = {});
std::vector<NodeId> upstream(const Plan& plan, NodeId id, Edges edges, const NodeTest& ends = {});

// The sources or the sinks of a topic.
std::vector<NodeId> topic_ends(const Plan& plan, std::string_view topic, NodeKind kind);

// Whether an operator uses this repartition topic for messages of its own, as a foreign-key join does.
bool carries_messages(const Plan& plan, std::string_view topic);

inline bool any_node(const Plan& plan, const std::vector<NodeId>& ids, const NodeTest& test) {
  return std::ranges::any_of(ids, [&](NodeId id) { return test(plan.nodes[id]); });
}

// Whether the operator keeps its windows in this store.
inline bool has_windows_in(const PlanNode& node, std::string_view store) {
  return node.windows != nullptr && !node.stores.empty() && node.stores.front() == store;
}

inline bool contains(const std::vector<NodeId>& ids, NodeId id) {
  return std::ranges::find(ids, id) != ids.end();
}

}  // namespace weir::internal
