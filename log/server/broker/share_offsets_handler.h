#pragma once

#include "log/coordinator/group/share_group_service.h"
#include "log/server/broker/call.h"

namespace weir::log::broker {

// Describes, resets and deletes the offsets of share groups.
class ShareOffsetsHandler {
 public:
  // All outlive the handler.
  ShareOffsetsHandler(LogDirectory& directory, const BrokerOptions& options,
                      const Topology& topology);

  void describe(const protocol::DescribeShareGroupOffsetsRequest& request, Call& call) const;
  void alter(const protocol::AlterShareGroupOffsetsRequest& request, Call& call) const;
  void remove(const protocol::DeleteShareGroupOffsetsRequest& request, Call& call) const;

 private:
  Outcome check_group(const std::string& group, Operation operation, const Call& call) const;

  const Topology& topology_;
  ShareStateApi& state_;
  const ShareGroupService groups_;
};

}  // namespace weir::log::broker
