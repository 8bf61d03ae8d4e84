#pragma once

#include "tests/cluster/sim/sim_cluster.h"

namespace weir::log::sim {

// Injects faults of the kinds that the seed has enabled. Each fault ends by itself, and
// SimCluster::heal() ends all of them.
class FaultInjector {
 public:
  explicit FaultInjector(SimCluster& cluster);

  // Sets the message loss, delay and duplication of this seed.
  void degrade_network() { cluster_.network().set_faults(network_faults_); }
  void inject();

  // These two destroy a copy of the data. They require a settled cluster.
  void replace_disk();
  void flip_bit(PartitionHistory& partition);

 private:
  // More often than by chance, the controller.
  SimNode& victim();
  Duration length();
  SimNode::Stop any_stop();
  void stop(SimNode& node, SimNode::Stop how);

  void crash() { stop(victim(), SimNode::Stop::kCrash); }
  void cut_power() { stop(victim(), SimNode::Stop::kPowerCut); }
  void stop_all();
  void stop_in_operation();
  void shut_down();
  void pause();
  void partition();
  void jump_clock();
  void slow_disk();
  void fail_disk();
  void fill_disk();

  SimCluster& cluster_;
  Simulation& simulation_;
  SimNetwork::Faults network_faults_;
  std::vector<void (FaultInjector::*)()> enabled_;
};

}  // namespace weir::log::sim
