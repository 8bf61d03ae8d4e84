#pragma once

#include "log/cluster/replica/replica_set.h"
#include "log/format/protocol/replica_messages.h"

#include <weir/runtime/rng.h>

#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace weir::log {

// Replaces the damaged ranges of this node's logs with the batches of other replicas, and serves
// their requests to do the same.
//
// Threading: confined to NodeContext::replication. Its disk work runs on NodeContext::maintenance,
//            for one log at a time.
// Bounds:    at most 4 partitions collect pieces of about 1 MiB, each up to 32 MiB per rewrite of a
//            segment; other partitions wait.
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
  struct Piece {
    protocol::ReplicaRepairRequest request;
    protocol::ReplicaRepairResponse response;

    CompactionState source() const {
      return {Offset(response.deletion_horizon), Offset(response.clean_end)};
    }
  };
  struct Job {
    std::vector<ReplicaStore::Range> ranges;                // as the last disk work found them
    std::optional<protocol::ReplicaRepairRequest> request;  // in flight
    std::vector<Piece> pieces;                              // adjacent; complete without `request`
    std::optional<Offset> suspect;                          // to be inspected
    Offset deleted_below;                                   // on another replica
    MonotonicTime due = kLongAgo;                           // of the next request
    MonotonicTime inspected = kLongAgo;
    std::size_t failures = 0;  // selects the range and the source
    bool is_queued = false;    // its disk work is waiting or running
    bool is_logged = false;
    bool is_mismatch_logged = false;
  };
  // What one task on NodeContext::maintenance does, and its results.
  struct DiskWork {
    ReplicaKey key;
    std::shared_ptr<ReplicaLog> log;
    std::optional<Offset> suspect;
    Offset deleted_below;
    std::optional<ReplicaStore::Range> repairs;
    std::vector<SharedSlice> batches;
    CompactionState source;  // the highest horizon and the lowest clean end of the pieces
    Status status;
    std::vector<ReplicaStore::Range> ranges;

    void run(ReplicaStore& store);
  };

  bool request_piece(const ReplicaKey& key, Job& job, MonotonicTime now);
  void send_request(const ReplicaKey& key, Job& job, NodeId source, ReplicaStore::Range range);
  void on_request(const Peer& from, const protocol::ReplicaRepairRequest& request);
  void on_response(const Peer& from, const protocol::ReplicaRepairResponse& response);
  // Up to where the piece is known to belong to the replica's log.
  static Offset proven_end(const Replica& replica, const Piece& piece);
  // Whether the two replicas' compaction allows the piece to be used.
  bool fits(const Replica& replica, const Piece& piece) const;
  void take_pieces(const Replica& replica, Job& job, DiskWork& work) const;
  void enqueue(const ReplicaKey& key, Job& job);
  void start_disk_work();
  void on_disk_work(DiskWork& work);

  NodeContext& context_;
  ReplicaSet& replicas_;
  Rng rng_;
  std::map<ReplicaKey, Job> jobs_;
  std::deque<ReplicaKey> queued_;  // at most once each; the first is running
  std::uint64_t repaired_count_ = 0;
};

}  // namespace weir::log
