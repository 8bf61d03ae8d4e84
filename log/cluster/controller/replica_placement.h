#pragma once

#include "log/format/metadata/partition_image.h"

#include <weir/runtime/rng.h>

#include <string>
#include <vector>

namespace weir::log::control {

struct PlacementNode {
  NodeId id = kNoNode;
  std::string rack = {};
  bool is_active = true;
};

// The replicas of `partitions` new partitions, with the goals of Kafka's StripedReplicaPlacer. The
// preferred leaders are striped over the racks and their active nodes. Each follower goes to a rack
// with the fewest replicas of its partition; among those to an active node, and then to the node
// with the fewest followers. Ties are random, so that a failed node's load spreads.
//
// Requires: 1 <= factor <= nodes.size(), and a node is active.
std::vector<NodeIds> place_replicas(const std::vector<PlacementNode>& nodes, std::size_t partitions,
                                    std::size_t factor, Rng& rng);

}  // namespace weir::log::control
