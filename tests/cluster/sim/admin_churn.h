#pragma once

#include "tests/cluster/sim/workload.h"

namespace weir::log::sim {

// An operator who changes the cluster at random and ignores the results.
class AdminChurn {
 public:
  // It deletes and creates `scratch`, deletes records that `trimmed` has written, and sets min.insync.replicas to `lowest_min_isr` or more.
  AdminChurn(Clients& clients, TopicSpec scratch, const SimProducer& trimmed, int lowest_min_isr);

  void act();

 private:
  void reassign(ControllerClient& controller, const PartitionHistory& partition);
  void recreate(ControllerClient& controller);
  void delete_records();

  SimCluster& cluster_;
  Simulation& simulation_;
  const TopicSpec scratch_;
  const SimProducer& trimmed_;
  const int lowest_min_isr_;
  KafkaClient client_;
};

}  // namespace weir::log::sim
