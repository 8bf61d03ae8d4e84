#include "tests/cluster/sim/scenario.h"
#include "tests/cluster/sim/swarm.h"

#include <gmock/gmock.h>

#include <algorithm>

namespace weir::log::sim {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Key;

constexpr SimNode::Stop kPowerCut = SimNode::Stop::kPowerCut;

// The voters host no replica of `orders`, so the quorum survives the loss of all of them.
struct SimulatedReplicas : ::testing::Test, Scenario {
  SimulatedReplicas() : Scenario({.nodes = 4, .voters = 1}) {}

  SimProducer& start_writing(TopicConfig config = {}, std::int16_t acks = -1) {
    create_orders({2, 3, 4}, std::move(config));
    SimProducer& producer = work.add_producer({kOrders, acks, acks == -1});
    await_writes(producer);
    return producer;
  }
  // Nodes 4 and 3 stop one after the other, and the leader remains.
  void lose_followers(const SimProducer& producer) {
    cluster.node(4).stop(kPowerCut);
    await_isr(2);
    await_writes(producer);
    cluster.node(3).stop(kPowerCut);
    await_isr(1);
  }
  void lose_all_but_a_stale_replica(const SimProducer& producer) {
    lose_followers(producer);
    cluster.node(2).stop(kPowerCut);
    await_isr(0);
    cluster.node(4).start();
    simulation.run_for(ms(5000));
  }
};

TEST_F(SimulatedReplicas, TooFewReplicasRefuseWrites) {
  const SimProducer& producer = start_writing();
  lose_followers(producer);
  const std::size_t acknowledged = producer.acknowledged().size();
  const Offset committed = orders().high_watermark;
  simulation.run_for(ms(3000));
  EXPECT_EQ(producer.acknowledged().size(), acknowledged);
  EXPECT_EQ(orders().high_watermark, committed);
  EXPECT_THAT(producer.errors(), Contains(Key(protocol::error::kNotEnoughReplicas)));
  cluster.node(3).start();
  await_writes(producer);
  EXPECT_EQ(finish(), "");
}

TEST_F(SimulatedReplicas, APartitionStaysOfflineRatherThanElectAStaleReplica) {
  const SimProducer& producer = start_writing();
  lose_all_but_a_stale_replica(producer);
  EXPECT_EQ(orders().state.leader, kNoNode);
  cluster.node(3).start();
  await_writes(producer);
  EXPECT_FALSE(orders().may_have_lost);
  EXPECT_EQ(finish(), "");
}

TEST_F(SimulatedReplicas, AnOperatorCanElectAStaleReplica) {
  const SimProducer& producer = start_writing();
  lose_all_but_a_stale_replica(producer);
  const Offset committed = orders().high_watermark;
  cluster.history().allows_unclean_elections = true;
  const ControllerResult elected = cluster.ask([](ControllerClient& client, const auto& done) {
    client.elect_leaders(ControllerClient::Election::kUnclean, {kOrders}, {},
                         [done](const ControllerResult& whole, const auto& each) {
                           done(whole.ok() ? each.at(0) : whole);
                         });
  });
  EXPECT_TRUE(elected.ok()) << elected.message;
  EXPECT_EQ(orders().state.leader, 4);
  EXPECT_LT(orders().durable[4], committed);
  EXPECT_EQ(finish(), "");
}

TEST_F(SimulatedReplicas, ATopicCanAllowUncleanElections) {
  lose_all_but_a_stale_replica(start_writing({{"unclean.leader.election.enable", "true"}}));
  EXPECT_EQ(orders().state.leader, 4);
  EXPECT_EQ(finish(), "");
}

TEST_F(SimulatedReplicas, AcksOneLosesWhatOnlyTheOldLeaderHas) {
  const SimProducer& producer = start_writing({}, 1);
  isolate(2);
  await_writes(producer);
  const Write lost = producer.acknowledged().back();
  await("another node leads", [this] { return orders().state.leader != 2; });
  ASSERT_EQ(finish(), "");
  EXPECT_EQ(std::ranges::count(orders().records(), lost.values[0], &LoggedRecord::value), 0);
  EXPECT_TRUE(simulation.counts().contains("truncations"));
}

// KIP-966, KAFKA-15583: the last member of the ISR loses its page cache and returns first.
TEST_F(SimulatedReplicas, TheLastReplicaStandingDoesNotLeadAfterItLostRecords) {
  const SimProducer& producer = start_writing({{"weir.durability", "memory"}});
  cluster.node(4).stop(kPowerCut);
  await_isr(2);
  await_writes(producer);
  isolate(3);
  await_isr(1);
  EXPECT_THAT(orders().state.elr, ElementsAre(3));
  cluster.node(2).stop(kPowerCut);
  cluster.node(2).start();
  simulation.run_for(ms(5000));
  EXPECT_EQ(orders().state.leader, kNoNode);
  cluster.network().reconnect();
  await("a replica leads", [this] { return orders().state.leader != kNoNode; });
  EXPECT_EQ(orders().state.leader, 3);
  EXPECT_EQ(finish(), "");
  EXPECT_FALSE(orders().may_have_lost);
}

// KIP-853, KIP-903.
TEST(SimulatedCluster, EachVoterCanLoseItsDiskInTurn) {
  Scenario run({.snapshot_bytes = 500});
  run.create_orders({1, 2, 3});
  const SimProducer& producer = run.work.add_producer({kOrders});
  for (SimNode& node : run.cluster.nodes()) {
    run.await_writes(producer);
    node.stop(kPowerCut);
    node.replace_disk();
    run.cluster.settle();
  }
  EXPECT_EQ(run.finish(), "");
}

TEST(SimulatedCluster, AStandaloneDirectoryGrowsIntoACluster) {
  Simulation simulation(1);
  SimCluster cluster(simulation, {});
  write_standalone_log(cluster, kOrders, 7);
  cluster.settle();
  cluster.ask([](ControllerClient& client, const auto& done) {
    client.reassign({{kOrders, NodeIds{2, 3}}}, {},
                    [done](const ControllerResult& whole, const auto& /*each*/) { done(whole); });
  });
  cluster.audit();
  ASSERT_EQ(simulation.failure(), "");
  EXPECT_THAT(cluster.history().find(kOrders)->state.replicas, ElementsAre(2, 3));
  EXPECT_EQ(cluster.history().find(kOrders)->end(), Offset(7));
}

// The longest time without an acknowledgement, from `fault` until 30 more writes.
Duration longest_gap(Scenario& run, const SimProducer& producer, const Simulation::Action& fault) {
  run.await_writes(producer);
  fault();
  Duration longest{0};
  for (int write = 0; write < 30; ++write) {
    const Duration start = run.simulation.now();
    run.await_writes(producer, 1);
    longest = std::max(longest, run.simulation.now() - start);
  }
  return longest;
}

// The partition's leader is `position` nodes after the controller.
SimNode& create_orders_at(Scenario& run, NodeId position) {
  const NodeId leader = (run.cluster.controller() + position + 2) % 3 + 1;
  run.create_orders({leader, leader % 3 + 1, (leader + 1) % 3 + 1});
  return run.cluster.node(leader);
}

TEST(SimulatedCluster, WritesResumeWithinThreeSecondsOfALeadersCrash) {
  for (std::uint64_t seed = 0; seed < weir::testing::rounds<std::uint64_t>(10, 200); ++seed) {
    Scenario run({}, seed);
    SimNode& leader = create_orders_at(run, seed % 2 == 0 ? 0 : 1);
    const Duration gap =
        longest_gap(run, run.work.add_producer({kOrders}), [&] { leader.stop(kPowerCut); });
    EXPECT_LE(gap / ms(1), 3000) << "seed " << seed;
    EXPECT_EQ(run.simulation.failure(), "");
  }
}

// KAFKA-15021, KAFKA-14292.
TEST(SimulatedCluster, ARollingRestartPausesWritesForAtMost200Milliseconds) {
  for (std::uint64_t seed = 0; seed < weir::testing::rounds<std::uint64_t>(4, 100); ++seed) {
    Scenario run({}, seed);
    create_orders_at(run, seed % 2 == 0 ? 0 : 1);
    const SimProducer& producer = run.work.add_producer({kOrders});
    for (SimNode& node : run.cluster.nodes()) {
      const Duration gap = longest_gap(run, producer, [&] { node.shut_down(); });
      EXPECT_LE(gap / ms(1), 200) << "seed " << seed << ", node " << node.id();
      run.await("the node stops", [&] { return !node.is_up(); });
      run.cluster.settle();
    }
    EXPECT_EQ(run.finish(), "");
  }
}

TEST(SimulatedCluster, SeventyTwoPartitionsInThreeZonesSurviveTheLossOfAZone) {
  Scenario run({.nodes = 9, .voters = 3, .zones = 3});
  run.work.clients.pause = ms(1000);
  run.cluster.create_topic({"orders", 72, {{"min.insync.replicas", "2"}}, 3});
  ASSERT_EQ(run.cluster.history().current.size(), 72);
  for (const auto& [name, partition] : run.cluster.history().current) {
    std::set<std::string> zones;
    for (const NodeId node : partition->state.replicas) {
      zones.insert(run.cluster.node(node).config().rack);
    }
    EXPECT_THAT(zones, ElementsAre("zone-0", "zone-1", "zone-2")) << name.to_string();
    run.work.add_producer({name});
  }
  const auto await_every_partition = [&run] {
    std::vector<std::size_t> before;
    before.reserve(72);
    for (const SimProducer& producer : run.work.producers) {
      before.push_back(producer.acknowledged().size());
    }
    run.await("every partition takes writes", [&] {
      return std::ranges::equal(run.work.producers, before, [](const auto& one, std::size_t count) {
        return one.acknowledged().size() >= count + 2;
      });
    });
  };
  await_every_partition();
  const std::string lost = run.cluster.node(run.cluster.controller()).config().rack;
  for (SimNode& node : run.cluster.nodes()) {
    if (node.config().rack == lost) {
      node.stop(kPowerCut);
      node.replace_disk();
    }
  }
  await_every_partition();
  std::ranges::for_each(run.work.producers, &SimProducer::audit);
  EXPECT_THAT(run.finish(), IsEmpty());
}

}  // namespace
}  // namespace weir::log::sim
