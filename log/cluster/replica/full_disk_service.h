#pragma once

#include "log/cluster/replica/replica_set.h"

namespace weir::log {

// Tells the other nodes while this node's disk is full, and notes the same of them in the
// PeerTable. It uses no metadata record, because a full node may be unable to apply any.
//
// Threading: confined to NodeContext::replication.
class FullDiskService {
 public:
  FullDiskService(NodeContext& context, ReplicaSet& replicas);

  // Returns whether the disk is full. Call it at least once per second.
  bool check();

 private:
  NodeContext& context_;
  ReplicaSet& replicas_;
};

}  // namespace weir::log
