#pragma once

#include "log/server/broker/call.h"

namespace weir::log::broker {

// Lists, creates and deletes ACLs.
class AclHandler {
 public:
  AclHandler(LogDirectory& directory, const BrokerOptions& options, Mode& mode)
      : directory_(directory), options_(options), mode_(mode) {}

  protocol::DescribeAclsResponse describe(const protocol::DescribeAclsRequest& request,
                                          Call& call) const;
  void create(const protocol::CreateAclsRequest& request, Call& call) const;
  void remove(const protocol::DeleteAclsRequest& request, Call& call) const;

 private:
  Outcome check_access(Operation operation, const Call& call) const;

  LogDirectory& directory_;
  const BrokerOptions& options_;
  Mode& mode_;
};

}  // namespace weir::log::broker
