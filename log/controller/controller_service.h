#pragma once

#include "log/net/node_context.h"
#include "log/raft/quorum.h"

namespace weir::log {

// Runs the cluster's controller while this node leads the quorum.
//
// Threading: confined to NodeContext::control.
class ControllerService {
 public:
  ControllerService(NodeContext& context, Quorum& quorum);
  void start();
  // From the quorum's listener.
  void on_applied();
  void on_leadership();

  // Thread-safe.
  void collect(std::vector<MetricSample>& samples) const;
};

}  // namespace weir::log
