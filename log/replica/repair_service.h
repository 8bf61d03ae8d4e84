#pragma once

#include "log/protocol/replica_messages.h"
#include "log/replica/replica_set.h"

#include <weir/runtime/rng.h>

#include <map>
#include <optional>

namespace weir::log {

// Replaces the damaged ranges of this node's logs with the batches of other replicas, and serves
// their requests to do the same.
//
// Threading: confined to NodeContext::replication.
// Bounds:    at most 4 pieces of about 1 MiB are requested at a time; other partitions wait.
class RepairService {
 public:
  RepairService(NodeContext& context, ReplicaSet& replicas);

  // These three require a role.
  // A read at `offset` has met damage that the log may not know of yet.
  void inspect(Replica& replica, Offset offset);
  // Starts a repair if the log has damage.
  void check(const Replica& replica);
  // Whether it leads, and cannot read records that a follower lacks.
  bool blocks_followers(Replica& replica) const;
  void tick(MonotonicTime now);

  std::uint64_t repaired_count() const { return repaired_count_; }

 private:
  struct Job {
    std::optional<protocol::ReplicaRepairRequest> request;  // in flight
    MonotonicTime due = kLongAgo;                           // of the next request
    MonotonicTime inspected = kLongAgo;
    std::size_t failures = 0;  // selects the range and the source
    bool is_logged = false;
  };

  bool request_piece(const ReplicaKey& key, Job& job, MonotonicTime now);
  void on_request(const Peer& from, const protocol::ReplicaRepairRequest& request);
  void on_response(const Peer& from, const protocol::ReplicaRepairResponse& response);
  Result<Offset> repair(Replica& replica, const protocol::ReplicaRepairRequest& request,
                        const protocol::ReplicaRepairResponse& response);

  NodeContext& context_;
  ReplicaSet& replicas_;
  Rng rng_;
  std::map<ReplicaKey, Job> jobs_;
  std::uint64_t repaired_count_ = 0;
};

}  // namespace weir::log
