#pragma once

#include "log/format/metadata/metadata_image.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>

#include <chrono>
#include <map>
#include <utility>

namespace weir::log {

// Remembers which nodes have recently begun a controlled shutdown, so that monitoring can tell a
// restart from a failure.
//
// Threading: thread-safe. Bounds: one entry for each node id.
class RestartWatch {
 public:
  // A node that does not return must be reported within 30 seconds.
  static constexpr Duration kRestartTime = std::chrono::seconds(25);

  // Only the shutdown of a node that was seen active counts, so one that cannot start is reported.
  void observe(const BrokerImage& broker, MonotonicTime now) {
    const MutexLock lock(mutex_);
    Node& node = nodes_[broker.broker_id];
    if (std::exchange(node.is_active, broker.is_active()) && broker.in_controlled_shutdown) {
      node.restarting_until = now + kRestartTime;
    }
  }

  bool is_restarting(NodeId node, MonotonicTime now) const {
    const MutexLock lock(mutex_);
    const auto found = nodes_.find(node);
    return found != nodes_.end() && now < found->second.restarting_until;
  }

 private:
  struct Node {
    bool is_active = false;
    MonotonicTime restarting_until = MonotonicTime::min();
  };

  mutable Mutex mutex_;
  std::map<NodeId, Node> nodes_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log
