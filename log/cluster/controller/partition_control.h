#pragma once

#include "log/cluster/controller/controller_state.h"

// The controller's decisions about leaders and ISRs.

namespace weir::log::control {

// AlterPartition for one partition, validated in Kafka's order.
ControllerResult alter_partition(ControllerState& state, NodeId sender, const IsrChange& change);
// ElectLeaders for one partition.
ControllerResult elect_leader(ControllerState& state, ElectionType type, const TopicPartition& name,
                              CallFlags flags = {});
// Moves up to `limit` leaderships to their preferred replicas, and returns how many it moved.
std::size_t rebalance_leaders(ControllerState& state, std::size_t limit);
// Replaces the partitions that `node` should not lead, and moves leaderships accordingly.
void set_unfit(ControllerState& state, NodeId node, std::set<TopicPartition> partitions);

}  // namespace weir::log::control
