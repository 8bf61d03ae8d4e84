#pragma once

#include "log/controller/controller_client.h"

#include <functional>
#include <vector>

namespace weir::log {

// Registers this node with the controller, sends its heartbeats and negotiates its shutdown.
//
// Threading: confined to NodeContext::control.
class NodeLifecycle {
 public:
  NodeLifecycle(NodeContext& context, Quorum& quorum);
  void start();
  // From the quorum's listener.
  void on_applied();
  void on_leadership();

  // The partitions that this node should not lead, because it cannot read records that followers
  // still need. Heartbeats report them until the next call.
  void set_unfit(std::vector<TopicPartition> partitions);
  // Moves this node's leaderships to other nodes, including that of the quorum. `done` runs once:
  // when the other active nodes know the new leaders, or when no controller can be reached.
  void shut_down(std::function<void()> done);
};

}  // namespace weir::log
