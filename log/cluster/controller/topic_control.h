#pragma once

#include "log/cluster/controller/controller_state.h"

// The controller's changes to topics. Validation is shared with a directory outside a cluster
// (log/directory/topic_rules.h). An empty `assignment` lets the controller place the replicas.

namespace weir::log::control {

// The caller chooses `id`, which makes a repeated request recognizable.
ControllerResult create_topic(ControllerState& state, TopicSpec spec, const Uuid& id,
                              std::vector<NodeIds> assignment = {}, CallFlags flags = {});
// Succeeds if the topic exists.
ControllerResult create_internal_topic(ControllerState& state, const std::string& name,
                                       const Uuid& id, CallFlags flags = {});
ControllerResult grow_topic(ControllerState& state, const std::string& name,
                            std::int32_t partitions, std::vector<NodeIds> assignment = {},
                            CallFlags flags = {});
ControllerResult delete_topic(ControllerState& state, const Uuid& id, CallFlags flags = {});
ControllerResult alter_topic(ControllerState& state, const std::string& name,
                             const TopicConfig& set, const std::vector<std::string>& remove,
                             CallFlags flags = {});

}  // namespace weir::log::control
