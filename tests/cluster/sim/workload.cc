#include "tests/cluster/sim/workload.h"

#include <algorithm>

namespace weir::log::sim {

void Workload::finish() {
  SimCluster& cluster = clients.cluster;
  clients.loss_percent = 0;
  cluster.settle();
  clients.are_stopping = true;
  cluster.await("clients finish when the faults end", [this]() -> std::string {
    if (const auto busy = std::ranges::find(producers, false, &SimProducer::is_idle);
        busy != producers.end()) {
      return fmt::format("a producer to {} is busy; its errors: {}",
                         busy->options().partition.to_string(), busy->errors());
    }
    if (!std::ranges::all_of(transactors, &SimTransactor::is_idle)) {
      return "a transactional producer is busy";
    }
    return std::ranges::all_of(groups, &SimGroup::is_idle) ? "" : "a group member has not joined";
  });
  cluster.audit();
  cluster.await("consumers reach the end", [this] {
    return std::ranges::all_of(consumers, &SimConsumer::is_at_end) ? "" : "a consumer is behind";
  });
  if (cluster.simulation().has_failed()) {
    return;
  }
  std::ranges::for_each(producers, &SimProducer::audit);
  std::ranges::for_each(transactors, &SimTransactor::audit);
  std::ranges::for_each(groups, &SimGroup::audit);
}

}  // namespace weir::log::sim
