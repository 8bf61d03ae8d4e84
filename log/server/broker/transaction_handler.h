#pragma once

#include "log/server/broker/call.h"
#include "log/server/broker/local_transactions.h"

namespace weir::log::broker {

// Producer IDs and transactions, in transaction versions 0 to 2. The version of a request says
// which one its client uses.
class TransactionHandler {
 public:
  TransactionHandler(LogDirectory& directory, const BrokerOptions& options);

  void init_producer_id(const protocol::InitProducerIdRequest& request, Call& call) const;
  void add_partitions(const protocol::AddPartitionsToTxnRequest& request, Call& call) const;
  void add_offsets(const protocol::AddOffsetsToTxnRequest& request, Call& call) const;
  void commit_offsets(const protocol::TxnOffsetCommitRequest& request, Call& call) const;
  void end(const protocol::EndTxnRequest& request, Call& call) const;
  void describe(const protocol::DescribeTransactionsRequest& request, Call& call) const;
  void list(const protocol::ListTransactionsRequest& request, Call& call) const;

 private:
  const Clock& clock_;
  const TransactionAccess transactions_;
};

}  // namespace weir::log::broker
