#pragma once

#include "log/server/broker/call.h"
#include "log/server/broker/local_transactions.h"
#include "log/server/broker/producer_nudges.h"

namespace weir::log::broker {

// Produce. The reply waits until the high watermark has passed every batch; for acks=1, until the
// batches are durable on this node.
class ProduceHandler {
 public:
  ProduceHandler(LogDirectory& directory, const BrokerOptions& options);

  void produce(const protocol::ProduceRequest& request, Call& call) const;

 private:
  const TransactionAccess transactions_;
  ProducerAudit& audit_;
  const ProducerNudges nudges_;
};

}  // namespace weir::log::broker
