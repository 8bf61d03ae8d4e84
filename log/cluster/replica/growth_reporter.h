#pragma once

#include "log/cluster/controller/controller_client.h"
#include "log/cluster/replica/replica_set.h"
#include "log/directory/growth_control.h"

#include <map>
#include <vector>

namespace weir::log {

// Watches the parents that this node leads during an ordered growth, and reports them to the
// controller. It has no timer while there are none.
//
// Threading: confined to NodeContext::replication.
// Bounds:    one request is in flight.
class GrowthReporter {
 public:
  GrowthReporter(NodeContext& context, ControllerClient& controller, ReplicaSet& replicas)
      : context_(context), controller_(controller), replicas_(replicas) {}

  // Call it when a replica has taken its role, and when its metadata has changed.
  void on_metadata(Replica& replica);

 private:
  using Reports = std::map<Uuid, std::vector<ParentReport>>;

  void poll();
  void send(Reports reports, MonotonicTime now);

  NodeContext& context_;
  ControllerClient& controller_;
  ReplicaSet& replicas_;
  std::map<ReplicaKey, ParentWatch> watches_;  // poll() is scheduled unless this is empty
  Reports sent_;
  MonotonicTime sent_at_{};
  bool is_in_flight_ = false;
};

}  // namespace weir::log
