#pragma once

#include "log/broker/call.h"

namespace weir::log::broker {

// The requests that describe the cluster. This broker leads every partition and is the controller
// and every coordinator.
class MetadataHandler {
 public:
  MetadataHandler(LogDirectory& directory, const BrokerOptions& options)
      : directory_(directory), options_(options) {}

  protocol::MetadataResponse metadata(const protocol::MetadataRequest& request, Call& call) const;
  protocol::FindCoordinatorResponse find_coordinator(
      const protocol::FindCoordinatorRequest& request, Call& call) const;
  protocol::DescribeClusterResponse describe_cluster(
      const protocol::DescribeClusterRequest& request, Call& call) const;
  protocol::DescribeLogDirsResponse describe_log_dirs(
      const protocol::DescribeLogDirsRequest& request, Call& call) const;
  protocol::ListPartitionReassignmentsResponse list_reassignments(
      const protocol::ListPartitionReassignmentsRequest& request, Call& call) const;

 private:
  protocol::MetadataResponse::Topic named_topic(const std::string& name, bool may_create,
                                                Call& call) const;

  LogDirectory& directory_;
  const BrokerOptions& options_;
};

}  // namespace weir::log::broker
