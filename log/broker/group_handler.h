#pragma once

#include "log/broker/call.h"

namespace weir::log::broker {

// Membership in classic groups, and their administration.
class GroupHandler {
 public:
  explicit GroupHandler(LogDirectory& directory) : directory_(directory) {}

  void join(const protocol::JoinGroupRequest& request, Call& call) const;
  void sync(const protocol::SyncGroupRequest& request, Call& call) const;
  protocol::HeartbeatResponse heartbeat(const protocol::HeartbeatRequest& request,
                                        Call& call) const;
  protocol::LeaveGroupResponse leave(const protocol::LeaveGroupRequest& request, Call& call) const;
  protocol::DescribeGroupsResponse describe(const protocol::DescribeGroupsRequest& request,
                                            Call& call) const;
  protocol::ListGroupsResponse list(const protocol::ListGroupsRequest& request, Call& call) const;
  protocol::DeleteGroupsResponse remove(const protocol::DeleteGroupsRequest& request,
                                        Call& call) const;

  // Removes the members of an attached client whose connection has closed.
  void remove_members(const Session& session) const;

 private:
  LogDirectory& directory_;
};

}  // namespace weir::log::broker
