#include "log/format/protocol/controller_messages.h"
#include "tests/cluster/sim/scenario.h"

#include <gmock/gmock.h>

namespace weir::log::sim::full_disk_test {
namespace {

using ::testing::Contains;
using ::testing::Not;

// Returns the leader, which is `position` nodes after the controller.
NodeId create_orders_led_by(Scenario& run, NodeId position) {
  const NodeId leader = (run.cluster.controller() + position + 2) % 3 + 1;
  run.create_orders({leader, leader % 3 + 1, (leader + 1) % 3 + 1});
  return leader;
}

TEST(SimulatedFullDisk, WritesResumeOnAnotherLeaderBeforeTheFullNodeLags) {
  for (std::uint64_t seed = 0; seed < weir::testing::rounds<std::uint64_t>(2, 100); ++seed) {
    Scenario run({}, seed);
    const NodeId full = create_orders_led_by(run, seed % 2 == 0 ? 0 : 1);
    const SimProducer& producer = run.work.add_producer({.partition = kOrders, .in_flight_max = 3});
    run.await_writes(producer);
    run.cluster.node(full).disk().set_full(true);
    const Duration filled = run.simulation.now();
    run.cluster.await_handover(full);
    run.await_writes(producer);
    EXPECT_LE((run.simulation.now() - filled) / ms(1), 6000) << "seed " << seed;
    EXPECT_EQ(run.cluster.node(full).directory().write_status().error().code(), Errc::kNoSpace);
    run.simulation.run_for(ms(4000));
    EXPECT_THAT(run.orders().state.isr, Not(Contains(full)));

    run.cluster.node(full).disk().set_full(false);
    run.await_isr(3);
    EXPECT_TRUE(run.cluster.node(full).directory().write_status().ok());
    EXPECT_EQ(run.finish(), "");
    EXPECT_EQ(run.cluster.node(full).life(), 1);
  }
}

TEST(SimulatedFullDisk, AnIdleLeaderHandsOverAndLeadsAgainWhenItHasSpace) {
  Scenario run;
  const NodeId full = create_orders_led_by(run, 1);
  run.cluster.node(full).disk().set_full(true);
  run.cluster.await_handover(full);
  run.cluster.node(full).disk().set_full(false);
  run.await("the preferred leader returns", [&] { return run.orders().state.leader == full; });
  EXPECT_EQ(run.finish(), "");
}

// The node cannot apply the metadata, and thus never learns of the topic.
TEST(SimulatedFullDisk, ATopicThatIsCreatedMeanwhileGetsAnotherLeader) {
  Scenario run;
  const NodeId full = run.cluster.controller() % 3 + 1;
  run.cluster.node(full).disk().set_full(true);
  run.cluster.node(run.cluster.controller())
      .cluster()
      .controller()
      .create_topic({kOrders.topic, 1, {}}, {{full, full % 3 + 1, (full + 1) % 3 + 1}}, {},
                    [](const ControllerResult& /*result*/) {});
  run.await("the topic exists", [&] { return run.cluster.history().find(kOrders) != nullptr; });
  run.cluster.await_handover(full);
  EXPECT_FALSE(run.cluster.node(full).directory().describe_topic(kOrders.topic).ok());
  EXPECT_EQ(run.finish(), "");
}

TEST(SimulatedFullDisk, TheIsrKeepsItsMinimumWhenAllReplicasAreFull) {
  Scenario run({.nodes = 4, .voters = 1});
  run.create_orders({2, 3, 4});
  run.simulation.run_for(ms(1000));
  for (const NodeId node : {2, 3, 4}) {
    run.cluster.node(node).disk().set_full(true);
  }
  run.await_isr(2);
  run.simulation.run_for(ms(5000));
  EXPECT_EQ(run.orders().state.isr.size(), 2);
  EXPECT_EQ(run.finish(), "");
}

TEST(PlantedBug, TheControllerIsNotToldOfAFullDisk) {
  Scenario run;
  const NodeId full = create_orders_led_by(run, 1);
  run.cluster.network().add_tap([](Envelope& envelope) {
    if (auto heartbeat = envelope.as<protocol::NodeHeartbeat>()) {
      heartbeat->has_full_disk = false;
      envelope.replace(*heartbeat);
    }
  });
  run.cluster.node(full).disk().set_full(true);
  run.cluster.await_handover(full);
  EXPECT_EQ(run.simulation.violated_invariant(),
            "a node with a full disk hands its partitions over");
}

}  // namespace
}  // namespace weir::log::sim::full_disk_test
