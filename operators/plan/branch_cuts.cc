#include "operators/plan/branch_cuts.h"

#include "operators/plan/graph.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <optional>
#include <set>
#include <utility>

namespace weir::internal {
namespace {

// Merges the nodes into groups, one edge after the other, unless that would close a cycle through a
// repartition topic.
class BranchCutter {
 public:
  explicit BranchCutter(const Plan& plan) : plan_(plan), groups_(plan.nodes.size()) {
    std::iota(groups_.begin(), groups_.end(), 0U);
  }

  std::vector<BranchCut> run() {
    add_links();
    for (Link& link : links_) {
      if (!link.topic.empty() && find_path(link.to, link.from, false).has_value()) {
        link.topic.clear();  // a cycle that remains
      }
    }
    std::vector<BranchCut> cuts;
    for (Link& link : links_) {
      if (plan_.nodes[link.from].kind == NodeKind::kSink) {
        continue;
      }
      if (const std::optional<std::string> topic = find_path(link.from, link.to, true)) {
        link.topic = *topic;
        cuts.push_back({link.from, link.to, *topic});
      } else {
        join(link.from, link.to);
      }
    }
    return cuts;
  }

 private:
  struct Link {
    NodeId from = 0;
    NodeId to = 0;
    std::string topic = {};  // empty unless it crosses one
  };

  void join(NodeId a, NodeId b) {
    std::ranges::replace(groups_, NodeId{groups_[b]}, NodeId{groups_[a]});
  }

  // Reference data has no event time by which a reader could sort it.
  bool can_cut(NodeId parent) const {
    return plan_.nodes[parent].crossing != nullptr &&
           !any_node(plan_, upstream(plan_, parent, kWithinTask),
                     [](const PlanNode& node) { return node.input.loads_first; });
  }

  void add_links() {
    std::map<std::string, NodeId> owners;
    for (NodeId id = 0; id < plan_.nodes.size(); ++id) {
      const PlanNode& node = plan_.nodes[id];
      const std::vector<NodeId> inputs = predecessors(plan_, id, kAcrossTasks);
      for (const NodeId input : std::set(inputs.begin(), inputs.end())) {
        if (node.kind == NodeKind::kSource) {
          links_.push_back({input, id, plan_.nodes[input].topics.front()});
        } else if (node.kind != NodeKind::kLanes && can_cut(input)) {
          links_.push_back({input, id});
        } else {
          join(input, id);
        }
      }
      for (const auto* stores : {&node.stores, &node.read_stores}) {
        for (const std::string& store : *stores) {
          join(owners.emplace(store, id).first->second, id);
        }
      }
    }
  }

  // The first topic on a path between the groups of two nodes; empty if it has none.
  std::optional<std::string> find_path(NodeId from, NodeId to, bool needs_topic) const {
    std::vector<std::pair<NodeId, std::string>> reached{{groups_[from], {}}};
    std::set<std::pair<NodeId, bool>> seen;
    for (std::size_t i = 0; i < reached.size(); ++i) {
      const auto [group, topic] = reached[i];
      if (group == groups_[to] && (!needs_topic || !topic.empty())) {
        return topic;
      }
      for (const Link& link : links_) {
        const std::string& first = topic.empty() ? link.topic : topic;
        if (groups_[link.from] == group && seen.emplace(groups_[link.to], first.empty()).second) {
          reached.emplace_back(groups_[link.to], first);
        }
      }
    }
    return std::nullopt;
  }

  const Plan& plan_;
  std::vector<NodeId> groups_;  // by node
  std::vector<Link> links_;
};

}  // namespace

std::vector<BranchCut> find_branch_cuts(const Plan& plan) {
  return BranchCutter(plan).run();
}

}  // namespace weir::internal
