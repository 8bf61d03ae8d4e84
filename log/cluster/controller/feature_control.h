#pragma once

#include "log/cluster/controller/controller_state.h"

#include <map>
#include <vector>

namespace weir::log::control {

// Knows which weir.version each node supports, and lets the cluster's level rise only to what all
// registered nodes support. The nodes report it to each new controller, because a controller of
// release 0.2 does not store it.
//
// Threading: confined to its owner.
class FeatureControl {
 public:
  explicit FeatureControl(ControllerState& state);

  // Errors: UNSUPPORTED_VERSION if the node is too old for the cluster.
  ControllerResult check_support(NodeId node, std::int16_t level_max) const;
  // For the node's current registration.
  void note_support(NodeId node, std::int16_t level_max);
  // Raises the level if all nodes allow it, unless the settings leave that to the operator.
  void upgrade_if_possible();
  // See plan_setting_changes(). Errors: INVALID_UPDATE_VERSION, UNSUPPORTED_VERSION, INVALID_REQUEST.
  ControllerResult change_settings(const std::vector<MetadataRecord>& wanted, CallFlags flags = {});

 private:
  // The registered nodes that are not known to support `level`.
  NodeIds nodes_below(std::int16_t level) const;

  ControllerState& state_;
  // The cluster is new, or grows from a standalone directory that may already use every feature.
  const bool is_forming_;
  std::map<NodeId, std::int16_t> supported_;
};

}  // namespace weir::log::control
