#include "log/format/metadata/partition_image.h"

#include <weir/log/cluster_admin.h>

#include <fmt/format.h>

#include <map>
#include <tuple>
#include <utility>

namespace weir::log::admin {
namespace {

// Where a partition is, or will be after its current reassignment.
NodeIds settled_replicas(const PartitionState& partition) {
  NodeIds replicas = partition.replicas;
  std::erase_if(replicas, [&](NodeId id) { return has_node(partition.removing, id); });
  return replicas;
}

// Improves a placement step by step. Each step puts fewer replicas of a partition into one rack or
// makes the load more even, so the steps end.
class RebalancePlanner {
 public:
  RebalancePlanner(std::span<const NodeState> nodes, std::span<const PartitionState> partitions,
                   const NodeIds& excluded)
      : partitions_(partitions) {
    for (const NodeState& node : nodes) {
      nodes_[node.id].rack = node.rack;
      if (node.is_broker() && !node.is_fenced && !has_node(excluded, node.id)) {
        targets_.push_back(node.id);
      }
    }
    for (const PartitionState& partition : partitions) {
      NodeIds& kept = placements_.emplace_back(settled_replicas(partition));
      std::erase_if(kept, [&](NodeId id) { return has_node(excluded, id); });
      for (const NodeId id : kept) {
        ++nodes_[id].replicas;
      }
    }
  }

  Status resize(std::size_t index, std::size_t factor) {
    NodeIds& replicas = placements_[index];
    while (replicas.size() > factor) {
      const NodeId worst = std::ranges::max(replicas, {}, [&](NodeId id) {
        return std::tuple(!has_node(partitions_[index].isr, id), rack_mates(replicas, id, id),
                          nodes_[id].replicas, id != partitions_[index].leader);
      });
      std::erase(replicas, worst);
      --nodes_[worst].replicas;
    }
    while (replicas.size() < factor) {
      const NodeId best = best_target(replicas, kNoNode);
      if (best == kNoNode) {
        return Error(
            Errc::kInvalidArgument,
            fmt::format("{} needs {} replicas, but the number of available nodes is {}; add "
                        "nodes or lower the replication factor",
                        partitions_[index].name.to_string(), factor, replicas.size()));
      }
      replicas.push_back(best);
      ++nodes_[best].replicas;
    }
    return {};
  }

  std::vector<ReplicaMove> finish() {
    // A replica that is not copied yet moves for free.
    while (spread_replicas(false) || spread_replicas(true)) {
    }
    balance_leaders();
    std::vector<ReplicaMove> moves;
    for (std::size_t i = 0; i < placements_.size(); ++i) {
      if (placements_[i] != settled_replicas(partitions_[i])) {
        moves.push_back({partitions_[i].name, placements_[i]});
      }
    }
    return moves;
  }

 private:
  struct Load {
    std::string rack;
    std::int64_t replicas = 0;
    std::int64_t leaders = 0;
  };
  struct Topic {
    std::vector<NodeIds*> placements;
    std::map<NodeId, std::int64_t> leaders;
  };

  // How many of the replicas, except `ignored`, are in the rack of `node`.
  std::ptrdiff_t rack_mates(const NodeIds& replicas, NodeId node, NodeId ignored) {
    const std::string& rack = nodes_[node].rack;
    return std::ranges::count_if(replicas, [&](NodeId id) {
      return id != ignored && !rack.empty() && nodes_[id].rack == rack;
    });
  }

  // The best node to add in place of `replaced`; kNoNode if there is none.
  NodeId best_target(const NodeIds& replicas, NodeId replaced) {
    NodeId best = kNoNode;
    const auto cost = [&](NodeId id) {
      return std::pair(rack_mates(replicas, id, replaced), nodes_[id].replicas);
    };
    for (const NodeId id : targets_) {
      if (!has_node(replicas, id) && (best == kNoNode || cost(id) < cost(best))) {
        best = id;
      }
    }
    return best;
  }

  // Moves the replica of a partition that gains the most, if any does.
  bool improve(std::size_t index, bool moves_data) {
    NodeIds& replicas = placements_[index];
    std::pair<std::ptrdiff_t, std::int64_t> best_gain(0, 1);
    NodeId* source = nullptr;
    NodeId destination = kNoNode;
    for (NodeId& from : replicas) {
      const bool may_move =
          has_node(targets_, from) && (moves_data || !has_node(partitions_[index].replicas, from));
      const NodeId to = may_move ? best_target(replicas, from) : kNoNode;
      if (to == kNoNode) {
        continue;
      }
      const std::pair gain(rack_mates(replicas, from, from) - rack_mates(replicas, to, from),
                           nodes_[from].replicas - nodes_[to].replicas);
      if (gain > best_gain) {
        best_gain = gain;
        source = &from;
        destination = to;
      }
    }
    if (source != nullptr) {
      --nodes_[*source].replicas;
      ++nodes_[destination].replicas;
      *source = destination;
    }
    return source != nullptr;
  }

  bool spread_replicas(bool moves_data) {
    bool has_changed = false;
    for (std::size_t i = 0; i < placements_.size(); ++i) {
      has_changed = improve(i, moves_data) || has_changed;
    }
    return has_changed;
  }

  void balance_leaders() {
    std::map<std::string, Topic> topics;
    for (std::size_t i = 0; i < placements_.size(); ++i) {
      Topic& topic = topics[partitions_[i].name.topic];
      topic.placements.push_back(&placements_[i]);
      ++topic.leaders[placements_[i].front()];
      ++nodes_[placements_[i].front()].leaders;
    }
    for (bool has_changed = true; has_changed;) {
      has_changed = false;
      for (auto& [name, topic] : topics) {
        while (spread_leaders(topic) || pass_leaders_on(topic)) {
          has_changed = true;
        }
      }
    }
  }

  // Whether moving a leader makes the topic more even, or else the totals at no cost to the topic.
  bool evens_leaders(Topic& topic, NodeId from, NodeId to) {
    const std::int64_t excess = topic.leaders[from] - topic.leaders[to];
    return excess > 1 || (excess == 1 && nodes_[from].leaders > nodes_[to].leaders + 1);
  }

  void prefer(Topic& topic, NodeIds& replicas, NodeId leader) {
    --topic.leaders[replicas.front()];
    --nodes_[replicas.front()].leaders;
    ++topic.leaders[leader];
    ++nodes_[leader].leaders;
    std::iter_swap(replicas.begin(), std::ranges::find(replicas, leader));
  }

  bool spread_leaders(Topic& topic) {
    bool has_changed = false;
    for (NodeIds* const replicas : topic.placements) {
      const NodeId best = std::ranges::min(*replicas, {}, [&](NodeId id) {
        return std::tuple(!has_node(targets_, id), topic.leaders[id], nodes_[id].leaders);
      });
      if (has_node(targets_, best) && evens_leaders(topic, replicas->front(), best)) {
        prefer(topic, *replicas, best);
        has_changed = true;
      }
    }
    return has_changed;
  }

  // The nodes to which `from` can pass a leadership, directly or through nodes that each take one
  // and give up another. Each has the partition that it would take.
  std::map<NodeId, NodeIds*> leader_paths(const Topic& topic, NodeId from) const {
    std::map<NodeId, NodeIds*> paths{{from, nullptr}};
    for (std::size_t known = 0; known != paths.size();) {
      known = paths.size();
      for (NodeIds* const replicas : topic.placements) {
        for (const NodeId id : *replicas) {
          if (paths.contains(replicas->front()) && has_node(targets_, id)) {
            paths.try_emplace(id, replicas);
          }
        }
      }
    }
    return paths;
  }

  // Moves one leadership between nodes that need not share a partition.
  bool pass_leaders_on(Topic& topic) {
    for (const auto& [from, load] : nodes_) {
      const std::map<NodeId, NodeIds*> paths = leader_paths(topic, from);
      for (const auto& [to, last] : paths) {
        if (!evens_leaders(topic, from, to)) {
          continue;
        }
        for (NodeId taker = to; taker != from;) {
          NodeIds& replicas = *paths.at(taker);
          prefer(topic, replicas, std::exchange(taker, replicas.front()));
        }
        return true;
      }
    }
    return false;
  }

  const std::span<const PartitionState> partitions_;
  std::vector<NodeIds> placements_;  // one for each partition
  std::map<NodeId, Load> nodes_;
  NodeIds targets_;  // the nodes that can get replicas
};

}  // namespace
}  // namespace weir::log::admin

namespace weir::log {

Result<std::vector<ReplicaMove>> plan_rebalance(std::span<const NodeState> nodes,
                                                std::span<const PartitionState> partitions,
                                                const RebalanceOptions& options) {
  if (options.replication_factor.value_or(1) < 1) {
    return Error(Errc::kInvalidArgument, "the replication factor must be at least 1");
  }
  for (const NodeId id : options.excluded_nodes) {
    const auto is_on_node = [id](const PartitionState& partition) {
      return has_node(partition.replicas, id);
    };
    if (std::ranges::count(nodes, id, &NodeState::id) == 0 &&
        std::ranges::none_of(partitions, is_on_node)) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("cannot exclude node {}: the cluster has no such node", id));
    }
  }
  admin::RebalancePlanner planner(nodes, partitions, options.excluded_nodes);
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    const std::size_t current =
        std::max<std::size_t>(admin::settled_replicas(partitions[i]).size(), 1);
    WEIR_TRY(planner.resize(i, options.replication_factor
                                   ? static_cast<std::size_t>(*options.replication_factor)
                                   : current));
  }
  return planner.finish();
}

}  // namespace weir::log
