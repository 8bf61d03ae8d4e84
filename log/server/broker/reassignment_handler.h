#pragma once

#include "log/server/broker/async_reply.h"

namespace weir::log::broker {

// The requests that move leaders and replicas.
class ReassignmentHandler {
 public:
  explicit ReassignmentHandler(Mode& mode) : mode_(mode) {}

  void elect(const protocol::ElectLeadersRequest& request, Call& call) const;
  void alter(const protocol::AlterPartitionReassignmentsRequest& request, Call& call) const;
  protocol::ListPartitionReassignmentsResponse list(
      const protocol::ListPartitionReassignmentsRequest& request, Call& call) const;

 private:
  Mode& mode_;
};

}  // namespace weir::log::broker
