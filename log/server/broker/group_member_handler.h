#pragma once

#include "log/coordinator/group/modern_group_messages.h"
#include "log/server/broker/call.h"
#include "log/server/broker/coordinator_apis.h"
#include "log/server/broker/mode.h"

namespace weir::log::broker {

// Membership in consumer groups (KIP-848) and share groups (KIP-932), and their descriptions.
class GroupMemberHandler {
 public:
  // The directory and the topology outlive the handler.
  GroupMemberHandler(LogDirectory& directory, const BrokerOptions& options,
                     const Topology& topology);

  void consumer_heartbeat(const protocol::ConsumerGroupHeartbeatRequest& request, Call& call) const;
  void consumer_describe(const protocol::ConsumerGroupDescribeRequest& request, Call& call) const;
  void share_heartbeat(const protocol::ShareGroupHeartbeatRequest& request, Call& call) const;
  void share_describe(const protocol::ShareGroupDescribeRequest& request, Call& call) const;

 private:
  template <class Response>
  void heartbeat(MemberHeartbeat request, Call& call) const;
  template <class Request>
  void describe(GroupType type, const Request& request, Call& call) const;
  Outcome check_feature(GroupType type) const;
  void resolve(const std::string& group, const RegexQuery& query, const Authorizer& access) const;

  const Topology& topology_;
  const CoordinatorApis coordinators_;
};

}  // namespace weir::log::broker
