#pragma once

#include "log/coordinator/group/offset_requests.h"
#include "log/coordinator/runtime/done.h"
#include "log/coordinator/transaction/transaction_coordinator.h"

#include <optional>
#include <string>
#include <vector>

namespace weir::log {

using ListedTransaction = TransactionCoordinator::Description;

// The sender of a request to a transaction coordinator.
struct TransactionalClient {
  std::string transactional_id;
  ProducerIdAndEpoch producer;
  ConnectionNumber connection = kNoConnection;
};

// What the request handlers ask of the transaction coordinators, in one directory or in a cluster.
//
// A `client_version` is 2 for a request of transaction version 2 (KIP-890), and otherwise 0:
// versions 0 and 1 behave alike, in that the epoch does not change at the end of a transaction.
//
// Threading: thread-safe. A callback runs once, inline or on any thread, unless the node stops
//            first. It must not block.
class TransactionApi {
 public:
  virtual ~TransactionApi() = default;
  // For an idempotent producer without a transactional id.
  virtual void new_producer(Done<ProducerIdAndEpoch> done) = 0;
  virtual void init(const std::string& id, std::int32_t timeout_ms,
                    std::optional<ProducerIdAndEpoch> known, Done<ProducerIdAndEpoch> done) = 0;
  virtual void add_partitions(const TransactionalClient& client,
                              std::vector<TopicPartition> partitions, Done<> done) = 0;
  virtual void add_offsets(const TransactionalClient& client, const std::string& group,
                           Done<> done) = 0;
  // Served by the group's coordinator. Version 2 adds the group's partition to the transaction.
  virtual void commit_offsets(TransactionalCommit commit, Done<> done) = 0;
  // The result is the producer of the next transaction. See TransactionCode::kStaleConnection.
  virtual void end(const TransactionalClient& client, bool commit, std::int16_t client_version,
                   Done<ProducerIdAndEpoch> done) = 0;
  // TRANSACTIONAL_ID_NOT_FOUND if it is unknown.
  virtual void describe(const std::string& id, Done<ListedTransaction> done) = 0;
  virtual void list(Done<std::vector<ListedTransaction>> done) = 0;

  // For the leader of `partitions`, on any node: checks that they are in the producer's open
  // transaction, or in version 2 adds them. The code is a TransactionCode, or
  // COORDINATOR_NOT_AVAILABLE after a few seconds.
  virtual void verify(const std::string& id, ProducerIdAndEpoch producer,
                      std::vector<TopicPartition> partitions, std::int16_t client_version,
                      Done<> done) = 0;
};

inline ErrorCode code_of(TransactionCode answer) {
  return answer == TransactionCode::kStorageError ? protocol::error::kCoordinatorNotAvailable
                                                  : static_cast<ErrorCode>(answer);
}

// Replaces the codes of a transaction coordinator that a client does not know.
inline ErrorCode client_code(ErrorCode code, bool knows_fenced, bool knows_abortable = false) {
  if (code == protocol::error::kTransactionAbortable && !knows_abortable) {
    return protocol::error::kInvalidTxnState;
  }
  return code == protocol::error::kProducerFenced && !knows_fenced
             ? protocol::error::kInvalidProducerEpoch
             : code;
}

}  // namespace weir::log
