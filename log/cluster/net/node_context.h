#pragma once

#include "log/cluster/net/messenger.h"
#include "log/cluster/net/node_config.h"
#include "log/cluster/net/quorum_lease.h"
#include "log/directory/log_directory.h"

#include <weir/runtime/metrics.h>

#include <functional>
#include <memory>

namespace weir::log {

// What all parts of a cluster node share. It outlives them, and all queues are stopped before any
// part is destroyed. Parts register their message handlers in their constructors, and begin to work
// in start(), which runs on their queue.
struct NodeContext {
  const NodeConfig config;
  LogDirectory& directory;
  const Clock& clock;
  Messenger& messenger;
  const TaskQueue control;       // the quorum, the controller and the node's heartbeats
  const TaskQueue replication;   // leaders and followers
  const TaskQueue coordination;  // group and transaction coordinators
  const TaskQueue maintenance;   // slow disk work, which must not delay the other three
  const std::uint64_t seed;      // differs at every start
  // Stops the node because its disk failed or the cluster refuses it. Thread-safe.
  const std::function<void(const Error&)> fail;
  // Renewed by NodeLifecycle. Shared with the replicas' views, which may outlive the node.
  const std::shared_ptr<QuorumLease> lease = std::make_shared<QuorumLease>();

  NodeId id() const { return messenger.self().id; }
};

}  // namespace weir::log
