#pragma once

#include "log/coordinator/group/group_coordinator.h"
#include "log/coordinator/transaction/transaction_coordinator.h"
#include "log/format/protocol/error_codes.h"

#include <weir/runtime/backend.h>

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

// What the request handlers ask of the coordinators, in one directory or in a cluster.
//
// Threading: thread-safe. A callback runs once, inline or on any thread, unless the node stops
//            first. It must not block.

namespace weir::log {

using ErrorCode = std::int16_t;  // of the Kafka protocol
// The values are empty unless the code is NONE.
template <class... Values>
using Done = std::function<void(ErrorCode, Values...)>;

struct ListedGroup {
  std::string group;
  std::string protocol_type;
  GroupState state = GroupState::kDead;
};

struct FetchedOffset {
  std::optional<CommittedOffset> committed;
  bool is_unstable = false;  // an open transaction may change it (KIP-447)
};
using FetchedOffsets = std::map<TopicPartition, FetchedOffset>;
struct OffsetQuery {
  std::string group;
  std::optional<std::vector<TopicPartition>> partitions;  // nullopt: all that have an offset
  bool require_stable = false;
};

class GroupApi {
 public:
  virtual ~GroupApi() = default;
  virtual void join(JoinGroupRequest request, Done<JoinGroupAnswer> done) = 0;
  virtual void sync(SyncGroupRequest request, Done<SyncGroupAnswer> done) = 0;
  virtual void heartbeat(const GroupIdentity& who, Done<> done) = 0;
  virtual void leave(const std::string& group, std::vector<LeavingMember> members,
                     Done<std::vector<GroupError>> done) = 0;
  // A group that only has committed offsets is empty, not dead.
  virtual void describe(const std::string& group, Done<GroupSnapshot> done) = 0;
  virtual void list(Done<std::vector<ListedGroup>> done) = 0;
  virtual void remove(const std::string& group, Done<> done) = 0;

  virtual void commit(const GroupIdentity& who, std::vector<PartitionOffset> offsets,
                      Done<> done) = 0;
  virtual void fetch(OffsetQuery query, Done<FetchedOffsets> done) = 0;
  // All or nothing.
  virtual void delete_offsets(const std::string& group, std::vector<TopicPartition> partitions,
                              Done<> done) = 0;
};

// Transaction versions 0 and 1 behave alike here: the epoch does not change at the end of a
// transaction.
inline constexpr std::int16_t kClientTransactionVersion = 0;

using ListedTransaction = TransactionCoordinator::Description;
struct TransactionalCommit {
  std::string transactional_id;
  ProducerIdAndEpoch producer;
  GroupIdentity who;
  std::vector<PartitionOffset> offsets;
};

class TransactionApi {
 public:
  virtual ~TransactionApi() = default;
  // For an idempotent producer without a transactional id.
  virtual void new_producer(Done<ProducerIdAndEpoch> done) = 0;
  virtual void init(const std::string& id, std::int32_t timeout_ms,
                    std::optional<ProducerIdAndEpoch> known, Done<ProducerIdAndEpoch> done) = 0;
  virtual void add_partitions(const std::string& id, ProducerIdAndEpoch producer,
                              std::vector<TopicPartition> partitions, Done<> done) = 0;
  virtual void add_offsets(const std::string& id, ProducerIdAndEpoch producer,
                           const std::string& group, Done<> done) = 0;
  // Served by the group's coordinator.
  virtual void commit_offsets(TransactionalCommit commit, Done<> done) = 0;
  virtual void end(const std::string& id, ProducerIdAndEpoch producer, bool commit,
                   Done<> done) = 0;
  virtual void list(Done<std::vector<ListedTransaction>> done) = 0;
};

inline ErrorCode code_of(GroupError answer) {
  return static_cast<ErrorCode>(answer);
}

inline ErrorCode code_of(TransactionCode answer) {
  return answer == TransactionCode::kStorageError ? protocol::error::kCoordinatorNotAvailable
                                                  : static_cast<ErrorCode>(answer);
}

// Replaces the codes of a transaction coordinator that a client does not know.
inline ErrorCode client_code(ErrorCode code, bool knows_fenced) {
  if (code == code_of(TransactionCode::kTransactionAbortable)) {
    return protocol::error::kInvalidTxnState;
  }
  return code == protocol::error::kProducerFenced && !knows_fenced
             ? protocol::error::kInvalidProducerEpoch
             : code;
}

}  // namespace weir::log
