#pragma once

#include "log/broker/call.h"

#include <array>

namespace weir::log::broker {

// Producer IDs and transactions, in transaction versions 0 and 1.
class TransactionHandler {
 public:
  explicit TransactionHandler(LogDirectory& directory) : directory_(directory) {}

  protocol::InitProducerIdResponse init_producer_id(const protocol::InitProducerIdRequest& request,
                                                    Call& call) const;
  protocol::AddPartitionsToTxnResponse add_partitions(
      const protocol::AddPartitionsToTxnRequest& request, Call& call) const;
  protocol::AddOffsetsToTxnResponse add_offsets(const protocol::AddOffsetsToTxnRequest& request,
                                                Call& call) const;
  protocol::TxnOffsetCommitResponse commit_offsets(const protocol::TxnOffsetCommitRequest& request,
                                                   Call& call) const;
  protocol::EndTxnResponse end(const protocol::EndTxnRequest& request, Call& call) const;
  protocol::ListTransactionsResponse list(const protocol::ListTransactionsRequest& request,
                                          Call& call) const;

 private:
  std::int16_t append_offsets(const protocol::TxnOffsetCommitRequest& request,
                              std::span<const PartitionOffset> offsets) const;
  Mutex& mutex_of(const std::string& transactional_id) const;

  LogDirectory& directory_;
  // Keep EndTxn from coming between the verification and the append of a TxnOffsetCommit, which
  // would leave a transaction open forever.
  mutable std::array<Mutex, 256> mutexes_;
};

}  // namespace weir::log::broker
