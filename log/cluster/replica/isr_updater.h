#pragma once

#include "log/cluster/controller/controller_client.h"
#include "log/cluster/replica/replica_set.h"

#include <vector>

namespace weir::log {

// Reviews leaders, and sends their ISR changes to the controller in batches.
//
// Threading: confined to NodeContext::replication.
// Bounds:    one change for each partition and partition epoch is in flight.
class IsrUpdater {
 public:
  IsrUpdater(NodeContext& context, ControllerClient& controller, ReplicaSet& replicas)
      : context_(context), controller_(controller), replicas_(replicas) {}

  // Requires: a leader.
  void review(Replica& replica, MonotonicTime now);
  // For all later reviews.
  void set_watermark(Replica::Watermark watermark) { watermark_ = watermark; }

 private:
  void send_unsent();
  void on_reply(const std::vector<IsrChange>& changes, const ControllerResult& whole,
                const std::vector<ControllerResult>& each);

  NodeContext& context_;
  ControllerClient& controller_;
  ReplicaSet& replicas_;
  std::vector<IsrChange> unsent_;
  Replica::Watermark watermark_ = Replica::Watermark::kAdvance;
};

}  // namespace weir::log
