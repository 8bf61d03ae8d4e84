#pragma once

#include "log/server/admin/server_session.h"

#include <weir/log/cluster_admin.h>

// Reads the state of a cluster from one of its servers.

namespace weir::log::admin {

// Succeeds if the controller answers through this server. A Weir node does that only when its
// process is registered and its metadata has caught up.
Status check_controller_contact(ServerSession& server);
Result<ClusterState> query_cluster(ServerSession& server);
// Of all topics if `topic` is empty.
Result<std::vector<PartitionState>> query_partitions(ServerSession& server,
                                                     const std::string& topic);

}  // namespace weir::log::admin
