#pragma once

#include "log/coordinator/api/group_api.h"
#include "log/server/broker/call.h"

namespace weir::log::broker {

// Membership in classic groups, and their administration.
class GroupHandler {
 public:
  GroupHandler(LogDirectory& directory, const BrokerOptions& options);

  void join(const protocol::JoinGroupRequest& request, Call& call) const;
  void sync(const protocol::SyncGroupRequest& request, Call& call) const;
  void heartbeat(const protocol::HeartbeatRequest& request, Call& call) const;
  void leave(const protocol::LeaveGroupRequest& request, Call& call) const;
  void describe(const protocol::DescribeGroupsRequest& request, Call& call) const;
  void list(const protocol::ListGroupsRequest& request, Call& call) const;
  void remove(const protocol::DeleteGroupsRequest& request, Call& call) const;

  // Removes the members of an attached client whose connection has closed.
  void remove_members(const Session& session) const;

 private:
  const std::shared_ptr<GroupApi> groups_;
};

}  // namespace weir::log::broker
