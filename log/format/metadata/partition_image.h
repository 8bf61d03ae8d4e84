#pragma once

#include <weir/runtime/types.h>

#include <algorithm>
#include <cstdint>
#include <vector>

namespace weir::log {

using NodeId = std::int32_t;
using NodeIds = std::vector<NodeId>;
inline constexpr NodeId kNoNode = -1;

inline bool has_node(const NodeIds& nodes, NodeId node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

// The replicas and the leader of one partition, as the controller decided them.
struct PartitionImage {
  NodeIds replicas = {};               // the preferred leader comes first
  std::vector<Uuid> directories = {};  // one for each replica, when it was assigned
  NodeIds isr = {};
  NodeIds elr = {};             // eligible leader replicas (KIP-966)
  NodeIds last_known_elr = {};  // the last leader, while there is none
  NodeIds adding = {};          // by a reassignment; both are subsets of `replicas`
  NodeIds removing = {};
  NodeId leader = kNoNode;
  LeaderEpoch leader_epoch = LeaderEpoch(0);
  std::int32_t partition_epoch = 0;

  friend bool operator==(const PartitionImage&, const PartitionImage&) = default;
};

inline bool is_being_reassigned(const PartitionImage& state) {
  return !state.adding.empty() || !state.removing.empty();
}

}  // namespace weir::log
