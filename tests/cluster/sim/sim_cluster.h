#pragma once

#include "tests/cluster/sim/quorum_checker.h"
#include "tests/cluster/sim/replica_checker.h"

namespace weir::log::sim {

struct ClusterShape {
  std::int32_t nodes = 3;   // numbered from 1
  std::int32_t voters = 3;  // the first nodes
  std::int32_t zones = 0;   // node n is in zone (n - 1) % zones; 0: no racks
  NodeConfig timing = {};
  std::uint64_t snapshot_bytes = 4096;
  std::size_t tail_cache_bytes = 4096;
  std::int32_t internal_partitions = 1;
  std::int64_t cleaner_backoff_ms = 2000;
  TieringOptions tiering = {};  // `connect` gives the nodes a bucket
};

// Simulated nodes, their network, and the checkers that watch them.
class SimCluster {
 public:
  // The nodes are down.
  SimCluster(Simulation& simulation, const ClusterShape& shape);

  Simulation& simulation() { return simulation_; }
  SimNetwork& network() { return network_; }
  History& history() { return history_; }
  std::deque<SimNode>& nodes() { return nodes_; }
  SimNode& node(NodeId id) { return nodes_.at(static_cast<std::size_t>(id - 1)); }
  // The active controller of the highest epoch, or kNoNode.
  NodeId controller();

  // Ends all faults, and starts the nodes that are down.
  void heal();
  // Heals, and runs until every node is ready, every voter votes and every ISR is full.
  void settle();
  // Requires: the only fault is the full disk of `full`. Runs until that node has left its
  // leaderships and the ISRs that can do without it.
  void await_handover(NodeId full);
  // Like settle(), but the clients have stopped, so the replicas must become identical.
  void audit();

  // Sends a request from a node that is up, and runs until its result arrives.
  using Request = std::function<void(ControllerClient&, ControllerClient::Done)>;
  ControllerResult ask(const Request& request);
  void create_topic(const TopicSpec& spec, const std::vector<NodeIds>& assignment = {});
  // Runs until `obstacle` returns an empty text. After 60 s it violates `invariant`.
  void await(const std::string& invariant, const std::function<std::string()>& obstacle);

 private:
  std::string unhealthy_part();
  std::string unequal_replica();

  Simulation& simulation_;
  const ClusterShape shape_;
  SimNetwork network_;
  History history_;
  QuorumChecker quorum_checker_;
  std::map<NodeId, ReplicaChecker> replica_checkers_;
  std::deque<SimNode> nodes_;
};

std::string zone_name(std::int32_t zone);

}  // namespace weir::log::sim
