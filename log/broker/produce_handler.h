#pragma once

#include "log/broker/call.h"

namespace weir::log::broker {

// Produce. The reply waits until the high watermark has passed every batch, also for acks=1.
class ProduceHandler {
 public:
  explicit ProduceHandler(LogDirectory& directory) : directory_(directory) {}

  void produce(const protocol::ProduceRequest& request, Call& call) const;

 private:
  LogDirectory& directory_;
};

}  // namespace weir::log::broker
