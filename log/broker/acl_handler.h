#pragma once

#include "log/broker/call.h"

namespace weir::log::broker {

// Lists, creates and deletes ACLs.
class AclHandler {
 public:
  AclHandler(LogDirectory& directory, const BrokerOptions& options)
      : directory_(directory), options_(options) {}

  protocol::DescribeAclsResponse describe(const protocol::DescribeAclsRequest& request,
                                          Call& call) const;
  protocol::CreateAclsResponse create(const protocol::CreateAclsRequest& request, Call& call) const;
  protocol::DeleteAclsResponse remove(const protocol::DeleteAclsRequest& request, Call& call) const;

 private:
  Outcome check_access(Operation operation, const Call& call) const;

  LogDirectory& directory_;
  const BrokerOptions& options_;
};

}  // namespace weir::log::broker
