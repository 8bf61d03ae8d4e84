#pragma once

#include "log/cluster/controller/controller_state.h"

namespace weir::log::control {

// Errors: INVALID_REPLICA_ASSIGNMENT unless `replicas` are distinct, registered and not empty.
ControllerResult check_replicas(const MetadataImage& image, const NodeIds& replicas);

// Starts, replaces or cancels a reassignment (KIP-455). PartitionChange completes it.
ControllerResult reassign(ControllerState& state, const PartitionMove& move, CallFlags flags = {});

// Reassigns the partitions of internal topics that have fewer replicas than the default, as in a
// directory that has become a cluster, once enough nodes are active.
void replicate_internal_topics(ControllerState& state);

}  // namespace weir::log::control
