#pragma once

#include "log/coordinator/api/transaction_api.h"
#include "log/server/broker/call.h"
#include "log/server/broker/producer_nudges.h"

namespace weir::log::broker {

// Produce. The reply waits until the high watermark has passed every batch; for acks=1, until the
// batches are durable on this node.
class ProduceHandler {
 public:
  ProduceHandler(LogDirectory& directory, const BrokerOptions& options);

  void produce(const protocol::ProduceRequest& request, Call& call) const;

 private:
  const std::shared_ptr<TransactionApi> transactions_;
  ProducerAudit& audit_;
  const ProducerNudges nudges_;
};

}  // namespace weir::log::broker
