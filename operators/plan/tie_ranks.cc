#include "operators/plan/tie_ranks.h"

#include "operators/plan/graph.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

namespace weir::internal {
namespace {

using Topics = std::set<std::string>;

Topics source_topics_of(const Plan& plan, NodeId id) {
  Topics topics;
  for (const NodeId before : upstream(plan, id, kAcrossTasks)) {
    if (const PlanNode& node = plan.nodes[before]; node.kind == NodeKind::kSource) {
      topics.insert(node.topics.begin(), node.topics.end());
    }
  }
  return topics;
}

// By topic, those that must precede it.
std::map<std::string, Topics> predecessors_of_topics(const Plan& plan) {
  std::map<std::string, Topics> earlier;
  const auto add = [&](NodeId table, NodeId stream) {
    const Topics first = source_topics_of(plan, table);
    for (const std::string& topic : source_topics_of(plan, stream)) {
      if (!first.contains(topic)) {
        earlier[topic].insert(first.begin(), first.end());
      }
    }
  };
  for (const PlanNode& node : plan.nodes) {
    if (node.op == Operator::kTableLookup) {
      add(node.join_inputs.back(), node.join_inputs.front());
    } else if (node.op == Operator::kKeyedFunction) {
      for (auto first = node.parents.begin(); first != node.parents.end(); ++first) {
        std::for_each(first + 1, node.parents.end(), [&](NodeId later) { add(*first, later); });
      }
    }
  }
  return earlier;
}

// Appends the nodes that `id` reaches, depth first.
void visit_depth_first(const Plan& plan, NodeId id, std::vector<NodeId>& visited) {
  if (!contains(visited, id)) {
    visited.push_back(id);
    for (const NodeId next : successors(plan, id, kAcrossTasks)) {
      visit_depth_first(plan, next, visited);
    }
  }
}

}  // namespace

std::map<std::string, std::size_t> tie_ranks(const Plan& plan) {
  Topics tables;
  for (const SubTopology& part : plan.sub_topologies) {
    tables.insert(part.table_topics.begin(), part.table_topics.end());
  }
  std::set<std::pair<bool, std::string>> left;
  for (const SubTopology& part : plan.sub_topologies) {
    for (const std::string& topic : part.source_topics) {
      left.emplace(!tables.contains(topic), topic);
    }
  }
  std::map<std::string, Topics> earlier = predecessors_of_topics(plan);
  std::map<std::string, std::size_t> ranks;
  const auto can_follow = [&](const std::pair<bool, std::string>& candidate) {
    return !candidate.first &&
           std::ranges::all_of(earlier[candidate.second],
                               [&](const std::string& topic) { return ranks.contains(topic); });
  };
  while (!left.empty()) {
    auto next = std::ranges::find_if(left, can_follow);
    if (next == left.end()) {  // only streams are left, or two topics look each other up
      next = left.begin();
    }
    ranks.emplace(next->second, ranks.size());
    left.erase(next);
  }
  return ranks;
}

std::map<std::string, std::size_t> branch_ranks(const Plan& plan, const Topics& topics) {
  std::map<std::string, std::size_t> ranks;
  for (NodeId input = 0; input < plan.nodes.size(); ++input) {
    std::vector<NodeId> reached;
    if (plan.nodes[input].kind == NodeKind::kSource && !plan.nodes[input].is_internal) {
      visit_depth_first(plan, input, reached);
    }
    for (const SubTopology& part : plan.sub_topologies) {
      std::vector<NodeId> readers = reached;
      std::erase_if(readers, [&](NodeId id) {
        const PlanNode& node = plan.nodes[id];
        return node.kind != NodeKind::kSource || !node.is_internal ||
               !topics.contains(node.topics.front()) || !contains(part.nodes, id);
      });
      for (std::size_t i = 0; readers.size() > 1 && i < readers.size(); ++i) {
        const PlanNode& reader = plan.nodes[readers[i]];
        ranks.emplace(reader.topics.front(),
                      reader.input.feeds_joined_table ? 0 : ranks.size() + 1);
      }
    }
  }
  return ranks;
}

}  // namespace weir::internal
