#include "tests/cluster/sim/swarm.h"

#include "tests/cluster/sim/admin_churn.h"
#include "tests/cluster/sim/fault_injector.h"

#include <algorithm>

namespace weir::log::sim {
namespace {

ClusterShape shape_of(Simulation& simulation) {
  ClusterShape shape;
  shape.nodes =
      simulation.percent(60) ? 3 : static_cast<std::int32_t>(simulation.rng().between(4, 5));
  shape.voters = simulation.percent(30) ? shape.nodes : 3;
  shape.zones = simulation.percent(30) ? 3 : 0;
  shape.snapshot_bytes = simulation.percent(60) ? 600 : 20'000;
  shape.tail_cache_bytes = simulation.percent(50) ? 0 : 4096;
  shape.internal_partitions = simulation.percent(70) ? 1 : 2;
  shape.timing.replica_lag_max = simulation.percent(70) ? ms(1200) : ms(10'000);
  shape.timing.session_timeout = simulation.percent(50) ? ms(1000) : ms(2000);
  shape.timing.fetch_bytes_max = simulation.percent(40) ? 400 : 1U << 20U;
  shape.timing.leader_rebalance_interval = simulation.percent(50) ? ms(2000) : ms(0);
  shape.cleaner_backoff_ms = simulation.percent(50) ? 300 : 2000;
  return shape;
}

TopicSpec topic_spec(const std::string& name, std::int32_t partitions, TopicConfig config = {}) {
  config.emplace("segment.bytes", "1500");
  return {name, partitions, std::move(config), 3};
}

TopicPartition first_of(const std::string& topic) {
  return {topic, PartitionId(0)};
}

// `events` is always there; the seed selects the other topics and their clients.
void add_clients(SimCluster& cluster, Workload& work) {
  Simulation& simulation = cluster.simulation();
  const auto add_topic = [&](const std::string& name, TopicConfig config, std::size_t in_flight) {
    cluster.create_topic(topic_spec(name, 1, std::move(config)));
    if (!simulation.has_failed()) {
      work.add_producer(
          {.partition = first_of(name), .in_flight_max = in_flight, .deletes = name == "users"});
      work.consumers.emplace_back(work.clients, first_of(name), false);
    }
  };
  add_topic("events", {}, 3);
  if (simulation.percent(50)) {
    const auto acks = static_cast<std::int16_t>(simulation.rng().between(-1, 1));
    work.add_producer({.partition = first_of("events"), .acks = acks, .is_idempotent = false});
  }
  if (simulation.percent(40)) {
    add_topic("cached", {{"weir.durability", "memory"}}, 3);
  }
  if (simulation.percent(40)) {
    add_topic("table", {{"cleanup.policy", "compact"}, {"min.cleanable.dirty.ratio", "0.1"}}, 1);
  }
  if (simulation.percent(30)) {
    add_topic("users", expiring_deletions(simulation.percent(50) ? 0 : 500), 1);
  }
  if (simulation.percent(25)) {
    add_topic("risky", {{"unclean.leader.election.enable", "true"}, {"min.insync.replicas", "1"}},
              1);
  }
  if (simulation.percent(50)) {
    cluster.create_topic(
        topic_spec("ledger", 2, simulation.percent(40) ? expiring_deletions(0) : TopicConfig()));
    const std::vector<TopicPartition> both{first_of("ledger"), {"ledger", PartitionId(1)}};
    const auto add_transactor = [&](const std::string& name) {
      const auto version = static_cast<std::int16_t>(simulation.percent(50) ? 2 : 0);
      work.transactors.emplace_back(work.clients, name, both, version).set_delay_percent(3);
    };
    add_transactor("t0");
    if (simulation.percent(40)) {
      add_transactor("t1");
    }
    work.consumers.emplace_back(work.clients, both[1], true);
  }
  if (simulation.percent(40)) {
    work.groups.emplace_back(work.clients, "group", first_of("events"), 2);
  }
}

void grow_standalone_topic(SimCluster& cluster, Workload& work) {
  const ControllerResult moved = cluster.ask([](ControllerClient& client, const auto& done) {
    client.reassign(
        {{first_of("old"), NodeIds{1, 2, 3}}}, {},
        [done](const ControllerResult& whole, const std::vector<ControllerResult>& each) {
          done(whole.ok() ? each.at(0) : whole);
        });
  });
  WEIR_SIM_CHECK(cluster.simulation(), moved.ok(), "a standalone topic can be replicated", "{}",
                 moved.message);
  work.add_producer({.partition = first_of("old")});
  cluster.simulation().count("grown directories");
}

void lose_copy(SimCluster& cluster, FaultInjector& faults) {
  if (cluster.simulation().percent(50)) {
    for (PartitionHistory& partition : cluster.history().partitions) {
      faults.flip_bit(partition);
    }
  } else {
    faults.replace_disk();
  }
}

// One node stays away while the others compact. It returns during the next faults.
void stay_away(SimCluster& cluster, Workload& work) {
  Simulation& simulation = cluster.simulation();
  const Duration pause = std::exchange(work.clients.pause, ms(40));
  simulation.run_for(ms(500));
  SimNode& node = simulation.pick(cluster.nodes());
  node.stop(SimNode::Stop::kPowerCut);
  simulation.run_for(ms(8000));
  work.clients.pause = pause;
  simulation.after(simulation.between(ms(1), ms(4000)), [&node] { node.start(); });
}

// The disk has space again during the next faults.
void fill_disk(SimCluster& cluster) {
  Simulation& simulation = cluster.simulation();
  SimNode& node = simulation.pick(cluster.nodes());
  simulation.note(fmt::format("fill the disk of node {}", node.id()));
  node.disk().set_full(true);
  cluster.await_handover(node.id());
  simulation.after(simulation.between(ms(1), ms(2000)), [&node] { node.disk().set_full(false); });
}

// Often, the next fault follows almost at once.
void run_until_next_fault(Simulation& simulation, Duration calm) {
  simulation.run_for(simulation.between(us(1), simulation.percent(30) ? ms(10) : calm));
}

void run_phases(SimCluster& cluster, Workload& work) {
  Simulation& simulation = cluster.simulation();
  FaultInjector faults(cluster);
  // A partition survives the loss of min.insync.replicas - 1 copies.
  const bool loses_copy = simulation.percent(70);
  std::optional<AdminChurn> admin;
  if (simulation.percent(60)) {
    const TopicSpec scratch = topic_spec("scratch", 1);
    cluster.create_topic(scratch);
    admin.emplace(work.clients, scratch, work.producers.front(), loses_copy ? 2 : 1);
    work.add_producer(
        {.partition = first_of("scratch"), .is_idempotent = false, .is_checked = false});
  }
  const std::uint32_t client_loss = simulation.percent(50) ? 2 : 0;
  const Duration calm = simulation.percent(50) ? ms(1000) : ms(2500);
  const auto storm = [&](Duration length) {
    faults.degrade_network();
    work.clients.loss_percent = client_loss;
    for (const Duration end = simulation.now() + length;
         simulation.now() < end && !simulation.has_failed();) {
      if (admin) {
        admin->act();
      }
      run_until_next_fault(simulation, calm / 2);
      if (!simulation.has_failed()) {
        faults.inject();
      }
      run_until_next_fault(simulation, calm);
    }
  };
  simulation.run_for(ms(500));
  const bool expires =
      std::ranges::any_of(cluster.history().partitions, &PartitionHistory::expires_deletions);
  if (expires && simulation.percent(40)) {
    stay_away(cluster, work);
  } else if (simulation.percent(25)) {
    fill_disk(cluster);
  }
  storm(ms(7000));
  work.clients.loss_percent = 0;
  cluster.settle();
  if (!simulation.has_failed() && loses_copy) {
    lose_copy(cluster, faults);
  }
  storm(ms(4000));
  work.finish();
}

}  // namespace

TopicConfig expiring_deletions(std::int64_t delete_retention_ms) {
  return {{"cleanup.policy", "compact"},
          {"delete.retention.ms", std::to_string(delete_retention_ms)},
          {"min.cleanable.dirty.ratio", "0.01"},
          {"segment.bytes", "600"}};
}

void write_standalone_log(SimCluster& cluster, const TopicPartition& partition, int records) {
  LogDirectoryOptions options = cluster.node(1).directory_options();
  options.membership.reset();
  options.metadata_snapshot_bytes = UINT32_MAX;  // the checker reads the log from its start
  const std::unique_ptr<LogDirectory> directory = LogDirectory::open(kDataPath, options).value();
  WEIR_ASSERT(directory->create_topic({partition.topic, 1, {}}).ok());
  for (int i = 0; i < records; ++i) {
    BatchBuilder builder(1024);
    builder.append({{}, ByteView(fmt::format("standalone:{}", i)), kStartTime, {}});
    WEIR_ASSERT(directory->partition_for_append(partition).value()->append(builder.seal()).ok());
  }
  WEIR_ASSERT(directory->close().ok());
}

RunResult run_seed(std::uint64_t seed, const std::function<void(SimCluster&)>& tamper) {
  Simulation simulation(seed);
  SimCluster cluster(simulation, shape_of(simulation));
  Workload work(cluster);
  if (tamper) {
    tamper(cluster);
  }
  const bool grows = simulation.percent(10);
  if (grows) {
    write_standalone_log(cluster, first_of("old"), 5);
  }
  cluster.settle();
  if (!simulation.has_failed()) {
    add_clients(cluster, work);
  }
  if (grows) {
    grow_standalone_topic(cluster, work);
  }
  if (!simulation.has_failed()) {
    run_phases(cluster, work);
  }
  return {simulation.violated_invariant(), simulation.failure(), simulation.trace_hash(),
          simulation.counts()};
}

}  // namespace weir::log::sim
