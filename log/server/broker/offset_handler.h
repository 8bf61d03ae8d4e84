#pragma once

#include "log/server/broker/call.h"

namespace weir::log::broker {

// The requests that look up or move the offsets of a partition.
class OffsetHandler {
 public:
  explicit OffsetHandler(Replicas& replicas) : replicas_(replicas) {}

  void list_offsets(const protocol::ListOffsetsRequest& request, Call& call) const;
  protocol::OffsetForLeaderEpochResponse offset_for_leader_epoch(
      const protocol::OffsetForLeaderEpochRequest& request, Call& call) const;
  protocol::DeleteRecordsResponse delete_records(const protocol::DeleteRecordsRequest& request,
                                                 Call& call) const;

 private:
  Replicas& replicas_;
};

}  // namespace weir::log::broker
