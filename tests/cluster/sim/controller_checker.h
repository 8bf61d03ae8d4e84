#pragma once

#include "tests/cluster/sim/history.h"

namespace weir::log::sim {

// Applies each committed metadata batch to the history once, and checks the controller's decisions.
class ControllerChecker {
 public:
  ControllerChecker(Simulation& simulation, History& history)
      : simulation_(simulation), history_(history) {}

  void commit(const std::vector<MetadataRecord>& batch);

 private:
  void check_registration(const BrokerImage& broker);
  PartitionHistory& update(const TopicImage& topic, PartitionId index, const PartitionImage& state);
  void check_state(const PartitionHistory& partition);
  void check_change(PartitionHistory& partition, const TopicImage& topic,
                    const PartitionImage& before);

  Simulation& simulation_;
  History& history_;
  std::set<NodeId> registered_;  // by the current batch
  std::set<NodeId> new_disks_;   // among them
};

std::string describe(const PartitionHistory& partition);

}  // namespace weir::log::sim
