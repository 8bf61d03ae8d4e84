#pragma once

#include "log/server/admin/server_session.h"

#include <weir/log/cluster_admin.h>

// Reads the state of a cluster from one of its servers.

namespace weir::log::admin {

Result<ClusterState> query_cluster(ServerSession& server);
// Of all topics if `topic` is empty.
Result<std::vector<PartitionState>> query_partitions(ServerSession& server,
                                                     const std::string& topic);

}  // namespace weir::log::admin
