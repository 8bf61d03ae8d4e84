#pragma once

#include "log/cluster/raft/raft_state.h"

#include <string>

namespace weir::log {

// Copies the log of one leader in one epoch. What it knows to match ends with the object, so a
// write from an earlier epoch is never acknowledged to a later leader.
//
// Threading: confined to its owner. Bounds: holds one incoming snapshot, up to kSnapshotBytesMax.
class RaftFollower {
 public:
  RaftFollower(RaftState& state, NodeId leader)
      : state_(state), leader_(leader), matched_(state.commit) {}

  NodeId leader() const { return leader_; }
  // These return whether to acknowledge. If not, they have sent any other reply.
  bool receive(const protocol::RaftAppend& append);
  bool receive(const protocol::RaftSnapshot& snapshot);
  bool has_news() const { return durable() > acknowledged_; }
  void acknowledge(bool is_retired);

 private:
  Offset durable() const { return std::min(matched_, state_.storage.durable_end()); }
  bool has(Offset end, LeaderEpoch epoch) const;
  bool contradicts_commit(Offset end, LeaderEpoch epoch) const;
  DiskMismatch mismatch_of(const protocol::RaftAppend& append) const;
  bool store(const RaftEntry& entry);
  bool install(const SnapshotId& id);

  RaftState& state_;
  const NodeId leader_;
  Offset matched_;  // the log equals the leader's below it
  Offset acknowledged_;
  SnapshotId incoming_id_;
  std::string incoming_;
};

}  // namespace weir::log
