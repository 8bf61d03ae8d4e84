#pragma once

#include "tests/cluster/sim/sim_consumer.h"
#include "tests/cluster/sim/sim_group.h"
#include "tests/cluster/sim/sim_transactor.h"

namespace weir::log::sim {

// The clients of one run. Each starts when it is added.
struct Workload {
  explicit Workload(SimCluster& cluster) : clients{cluster} {}

  SimProducer& add_producer(SimProducer::Options options) {
    return producers.emplace_back(clients, fmt::format("p{}", producers.size()),
                                  std::move(options));
  }
  // Heals the cluster, lets the clients finish, and checks all that they were told.
  void finish();

  Clients clients;
  std::deque<SimProducer> producers;
  std::deque<SimConsumer> consumers;
  std::deque<SimTransactor> transactors;
  std::deque<SimGroup> groups;
};

}  // namespace weir::log::sim
