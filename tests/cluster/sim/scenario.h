#pragma once

#include "tests/cluster/sim/workload.h"
#include "tests/support/size_of_run.h"

#include <stdexcept>

namespace weir::log::sim {

inline const TopicPartition kOrders{"orders", PartitionId(0)};

// A settled cluster for a test that chooses its own faults.
struct Scenario {
  explicit Scenario(const ClusterShape& shape = {}, std::uint64_t seed = 1)
      : simulation(weir::testing::given_seed().value_or(seed)),
        cluster(simulation, shape),
        work(cluster) {
    work.clients.pause = ms(20);
    cluster.settle();
  }

  void create_orders(const NodeIds& replicas, TopicConfig config = {}) {
    cluster.create_topic({kOrders.topic, 1, std::move(config)}, {replicas});
  }
  PartitionHistory& orders() {
    PartitionHistory* found = cluster.history().find(kOrders);
    if (found == nullptr) {
      throw std::runtime_error(simulation.failure());
    }
    return *found;
  }

  void await(const std::string& what, const std::function<bool()>& is_reached) {
    cluster.await("the scenario proceeds", [&] { return is_reached() ? std::string() : what; });
  }
  void await_writes(const SimProducer& producer, std::size_t count = 5) {
    const std::size_t wanted = producer.acknowledged().size() + count;
    await("writes succeed", [&] { return producer.acknowledged().size() >= wanted; });
  }
  void await_isr(std::size_t size) {
    await("the ISR changes", [&] { return orders().state.isr.size() == size; });
  }
  void isolate(NodeId node) {
    for (const SimNode& other : cluster.nodes()) {
      cluster.network().cut(node, other.id());
      cluster.network().cut(other.id(), node);
    }
  }
  // The first violation, or an empty text.
  const std::string& finish() {
    work.finish();
    return simulation.failure();
  }

  Simulation simulation;
  SimCluster cluster;
  Workload work;
};

}  // namespace weir::log::sim
