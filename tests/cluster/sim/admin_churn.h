#pragma once

#include "tests/cluster/sim/workload.h"

namespace weir::log::sim {

// An operator who changes the cluster at random and ignores the results.
class AdminChurn {
 public:
  // It deletes and creates `scratch`, and deletes records that `trimmed` has written.
  AdminChurn(Clients& clients, TopicSpec scratch, const SimProducer& trimmed);

  void act();

 private:
  void reassign(ControllerClient& controller, const PartitionHistory& partition);
  void recreate(ControllerClient& controller);
  void delete_records();

  SimCluster& cluster_;
  Simulation& simulation_;
  const TopicSpec scratch_;
  const SimProducer& trimmed_;
  KafkaClient client_;
};

}  // namespace weir::log::sim
