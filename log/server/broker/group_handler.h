#pragma once

#include "log/coordinator/api/group_api.h"
#include "log/coordinator/group/share_group_service.h"
#include "log/server/broker/call.h"
#include "log/server/broker/process_members.h"

namespace weir::log::broker {

// In the order of the request. Each repetition of a group would copy all its members.
std::vector<std::string> distinct_groups(const std::vector<std::string>& named);

// The classic group protocol, and the listing and deletion of all types of group.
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

  // Removes the members of an attached client whose connection has closed. Those of another client
  // stay until they time out, or until their process restarts.
  void remove_members(const Session& session) const;

 private:
  void remove_member(const std::string& group, const std::string& member_id) const;

  const std::shared_ptr<GroupApi> groups_;
  const ShareGroupService shares_;
  mutable ProcessMembers processes_;
};

}  // namespace weir::log::broker
