#pragma once

#include "log/server/broker/call.h"

namespace weir::log::broker {

// The requests with which an operator inspects the producers of a partition and aborts a hanging
// transaction (KIP-664).
class ProducerStateHandler {
 public:
  explicit ProducerStateHandler(const Clock& clock) : clock_(clock) {}

  protocol::DescribeProducersResponse describe(const protocol::DescribeProducersRequest& request,
                                               Call& call) const;
  // It only aborts, and only a transaction that is open in the partition. Coordinators send their
  // markers over the node protocol.
  void write_markers(const protocol::WriteTxnMarkersRequest& request, Call& call) const;

 private:
  const Clock& clock_;
};

}  // namespace weir::log::broker
