#pragma once

#include "log/cluster/replica/replica_set.h"

#include <functional>
#include <map>

namespace weir::log {

// Keeps the winner of an unclean election from leading a tiered partition until it has read the
// manifest. If its log lacks tiered records, it restarts at the tiered end, so that their offsets
// are not used again.
//
// A former leader that returns alone may be such a winner after a restart, or may have lost its
// disk. It is checked too, but waits out an outage of the bucket only if its log is empty.
//
// Threading: confined to NodeContext::replication.
class UncleanLeaders {
 public:
  // `retry` is called when admit() is worth repeating for a replica.
  UncleanLeaders(NodeContext& context, ReplicaSet& replicas,
                 std::function<void(const ReplicaKey&)> retry)
      : context_(context), replicas_(replicas), retry_(std::move(retry)) {}

  // Call it before the replica's metadata changes to `next`.
  void on_metadata(const Replica& replica, const PartitionImage& next);
  void remove(const ReplicaKey& key) { waiting_.erase(key); }
  // Whether the replica, which has no role, may take it. Call it again periodically.
  bool admit(const Replica& replica);

 private:
  struct Waiting {
    RemoteWaiter waiter;
    bool is_unclean = false;
    std::optional<MonotonicTime> first_asked = {};
    bool is_logged = false;
  };

  Result<bool> reconcile(const Replica& replica, ReplicaLog& log, Waiting& waiting);

  NodeContext& context_;
  ReplicaSet& replicas_;
  const std::function<void(const ReplicaKey&)> retry_;
  std::map<ReplicaKey, Waiting> waiting_;
};

}  // namespace weir::log
