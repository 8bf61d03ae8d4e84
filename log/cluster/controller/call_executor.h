#pragma once

#include "log/cluster/controller/cluster_controller.h"
#include "log/cluster/raft/quorum.h"
#include "log/format/protocol/controller_messages.h"

namespace weir::log::control {

// Carries out the request of a ControllerClient. The answer is valid once all records that
// `active` has written are committed.
protocol::ControllerAnswer execute_call(ClusterController& active, Quorum& quorum, NodeId sender,
                                        const protocol::ControllerCall& call, MonotonicTime now);

}  // namespace weir::log::control
