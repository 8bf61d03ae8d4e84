#include "log/cluster/controller/replica_placement.h"

#include <map>
#include <tuple>
#include <utility>

namespace weir::log::control {
namespace {

using NodeRefs = std::vector<const PlacementNode*>;

// std::shuffle differs between standard libraries.
template <class T>
void shuffle_with(Rng& rng, std::vector<T>& items) {
  for (std::size_t left = items.size(); left > 1; --left) {
    std::swap(items[left - 1], items[rng.below(left)]);
  }
}

// The active nodes: one of each rack, then another one of each rack, and so on.
NodeRefs stripe(const std::vector<PlacementNode>& nodes, Rng& rng) {
  std::map<std::string, NodeRefs> by_name;
  for (const PlacementNode& node : nodes) {
    if (node.is_active) {
      by_name[node.rack].push_back(&node);
    }
  }
  std::vector<NodeRefs> racks;
  for (auto& [name, members] : by_name) {
    shuffle_with(rng, members);
    racks.push_back(std::move(members));
  }
  shuffle_with(rng, racks);
  NodeRefs striped;
  for (std::size_t row = 0; row < nodes.size(); ++row) {
    for (const NodeRefs& rack : racks) {
      if (row < rack.size()) {
        striped.push_back(rack[row]);
      }
    }
  }
  return striped;
}

const PlacementNode* next_follower(const std::vector<PlacementNode>& nodes, const NodeRefs& chosen,
                                   std::map<NodeId, std::size_t>& followers, Rng& rng) {
  const PlacementNode* best = nullptr;
  std::tuple<std::ptrdiff_t, bool, std::size_t, std::uint64_t> best_cost;
  for (const PlacementNode& node : nodes) {
    if (std::ranges::find(chosen, &node) != chosen.end()) {
      continue;
    }
    const decltype(best_cost) cost{std::ranges::count(chosen, node.rack, &PlacementNode::rack),
                                   !node.is_active, followers[node.id], rng.next()};
    if (best == nullptr || cost < best_cost) {
      best = &node;
      best_cost = cost;
    }
  }
  WEIR_ASSERT(best != nullptr);
  ++followers[best->id];
  return best;
}

}  // namespace

std::vector<NodeIds> place_replicas(const std::vector<PlacementNode>& nodes, std::size_t partitions,
                                    std::size_t factor, Rng& rng) {
  const NodeRefs leaders = stripe(nodes, rng);
  WEIR_ASSERT(!leaders.empty());
  std::map<NodeId, std::size_t> followers;
  std::vector<NodeIds> placed(partitions);
  for (std::size_t i = 0; i < partitions; ++i) {
    NodeRefs chosen{leaders[i % leaders.size()]};
    while (chosen.size() < factor) {
      chosen.push_back(next_follower(nodes, chosen, followers, rng));
    }
    for (const PlacementNode* node : chosen) {
      placed[i].push_back(node->id);
    }
  }
  return placed;
}

}  // namespace weir::log::control
