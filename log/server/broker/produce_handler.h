#pragma once

#include "log/server/broker/call.h"

namespace weir::log::broker {

// Produce. The reply waits until the high watermark has passed every batch; for acks=1, until the
// batches are durable on this node.
class ProduceHandler {
 public:
  explicit ProduceHandler(Replicas& replicas) : replicas_(replicas) {}

  void produce(const protocol::ProduceRequest& request, Call& call) const;

 private:
  Replicas& replicas_;
};

}  // namespace weir::log::broker
