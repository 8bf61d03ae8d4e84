#pragma once

#include "log/cluster/controller/controller_client.h"
#include "log/cluster/controller/controller_service.h"
#include "log/cluster/controller/node_lifecycle.h"
#include "log/cluster/net/node_context.h"
#include "log/cluster/node/coordinators.h"
#include "log/cluster/node/lag_exchange.h"
#include "log/cluster/node/restart_watch.h"
#include "log/cluster/raft/quorum.h"
#include "log/cluster/replica/replica_manager.h"

#include <atomic>
#include <functional>

namespace weir::log {

// One node of a cluster. It connects the quorum, the controller, the replicas and the coordinators.
// Time, threads, the network and the disk come from its caller, so a simulator can run it.
//
// Threading: thread-safe.
class ClusterNode {
 public:
  // All outlive the node. Each executor runs one task at a time, in order.
  struct Ports {
    Transport& transport;
    Executor& control;
    Executor& replication;
    Executor& coordination;
    Executor& maintenance;
    // Called once, on any thread, if the node cannot continue. Its owner must then destroy it.
    std::function<void(const Error&)> on_failure;
  };

  // Starts the node. Requires: `directory` has a membership, and outlives the node.
  ClusterNode(LogDirectory& directory, Ports ports, NodeConfig config);
  // Waits for the running tasks. Without shut_down(), the other nodes see a crash.
  ~ClusterNode();
  ClusterNode(const ClusterNode&) = delete;
  ClusterNode& operator=(const ClusterNode&) = delete;

  // A controlled shutdown; see NodeLifecycle::shut_down().
  void shut_down(std::function<void()> done);
  // Whether this incarnation is registered and not fenced, as far as it knows.
  bool is_ready() const { return is_ready_; }
  bool is_restarting(NodeId node) const {
    return restarts_.is_restarting(node, context_.clock.monotonic());
  }
  void collect(std::vector<MetricSample>& samples) const;

  const NodeContext& context() const { return context_; }
  ControllerClient& controller() { return controller_client_; }
  ReplicaManager& replicas() { return replicas_; }
  Coordinators& coordinators() { return coordinators_; }
  LagExchange& lag() { return lag_; }
  NodeIds voter_ids() const { return quorum_.voter_ids(); }
  // Only for tasks on NodeContext::control.
  const Quorum& quorum() const { return quorum_; }

 private:
  void start_parts();
  void delete_leftovers();
  void on_applied(MetadataDelta delta);
  void on_leadership();
  void distribute(MetadataDelta delta);
  void note_brokers(const std::map<NodeId, BrokerImage>& brokers);
  void fail(const Error& cause);

  const Ports ports_;
  Messenger messenger_;
  NodeContext context_;
  RestartWatch restarts_;
  Quorum quorum_;
  ControllerService controller_service_;
  ControllerClient controller_client_;
  NodeLifecycle lifecycle_;
  ReplicaManager replicas_;
  Coordinators coordinators_;
  LagExchange lag_{context_, replicas_};
  std::atomic<bool> is_ready_ = false;
  std::atomic<bool> has_failed_ = false;
};

}  // namespace weir::log
