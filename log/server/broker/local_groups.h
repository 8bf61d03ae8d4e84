#pragma once

#include "log/coordinator/api/coordinator_api.h"
#include "log/coordinator/group/group_service.h"
#include "log/server/broker/broker.h"

#include <memory>

namespace weir::log::broker {

// The node's coordinators in a cluster. Otherwise the directory's, which block on the disk.
std::shared_ptr<GroupApi> group_api(LogDirectory& directory, const BrokerOptions& options);

// Calls `store` while the directory's coordinator permits the commit.
ErrorCode commit_if_permitted(LogDirectory& directory, const GroupIdentity& who,
                              GroupService::CommitKind kind, const std::function<Status()>& store);

}  // namespace weir::log::broker
