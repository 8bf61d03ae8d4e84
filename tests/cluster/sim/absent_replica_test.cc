#include "log/format/protocol/replica_messages.h"
#include "tests/cluster/sim/scenario.h"
#include "tests/cluster/sim/swarm.h"

#include <gtest/gtest.h>

// Compaction removes tombstones and transaction markers that a replica has not copied yet.

namespace weir::log::sim::absent_replica_test {
namespace {

constexpr NodeId kAway = 3;

ClusterShape hasty_shape(std::size_t fetch_bytes_max = 1U << 20U) {
  ClusterShape shape{.cleaner_backoff_ms = 200};
  shape.timing.replica_lag_max = ms(1200);
  shape.timing.fetch_bytes_max = fetch_bytes_max;
  return shape;
}

Offset horizon_of(Scenario& run, NodeId node, const TopicPartition& name) {
  LogDirectory& directory = run.cluster.node(node).directory();
  return directory.tombstone_horizon(*directory.partition(name).value()).value();
}

// Stops the node until the leader has removed deletions above the end of its log.
void stay_away(Scenario& run, const TopicPartition& name) {
  const PartitionHistory& partition = *run.cluster.history().find(name);
  run.cluster.node(kAway).stop(SimNode::Stop::kCrash);
  const Offset end = partition.high_watermark.plus(40);
  run.await("deletions expire", [&] {
    const NodeId leader = partition.state.leader;
    return leader != kAway && leader != kNoNode && horizon_of(run, leader, name) > end;
  });
}

// The planted bug: the leader takes the returning replica for a new one.
void hide_old_records(Scenario& run) {
  run.cluster.network().add_tap([topic_id = run.orders().topic_id](Envelope& envelope) {
    auto request = envelope.as<protocol::ReplicaFetchRequest>();
    if (request && envelope.from.id == kAway) {
      for (auto& partition : request->partitions) {
        if (partition.topic_id == topic_id && !partition.is_validated) {
          partition.last_epoch = -1;
          partition.log_start = partition.high_watermark = partition.log_end;
        }
      }
      envelope.replace(*request);
    }
  });
}

std::int64_t recopies(const Scenario& run) {
  const auto found = run.simulation.counts().find("recopied replicas");
  return found == run.simulation.counts().end() ? 0 : found->second;
}

TEST(SimulatedCompaction, AReplicaThatMissedTombstonesCopiesThePartitionAgain) {
  for (const bool plants_bug : {false, true}) {
    Scenario run(hasty_shape());
    run.create_orders({1, 2, kAway}, expiring_deletions(0));
    run.await_writes(run.work.add_producer({.partition = kOrders, .deletes = true}), 20);
    stay_away(run, kOrders);
    if (plants_bug) {
      hide_old_records(run);
    }
    const std::string& failure = run.finish();
    EXPECT_EQ(run.simulation.violated_invariant(),
              plants_bug ? "no replica serves a deleted key" : "")
        << failure;
    EXPECT_EQ(recopies(run), plants_bug ? 0 : 1);
  }
}

TEST(SimulatedCompaction, AReplicaThatMissedAnAbortMarkerCopiesThePartitionAgain) {
  // Returns the violated invariant and the failure.
  const auto play = [](bool plants_bug, std::uint64_t seed) {
    Scenario run(hasty_shape(), seed);
    run.create_orders({1, 2, kAway}, expiring_deletions(0));
    SimTransactor& transactor =
        run.work.transactors.emplace_back(run.work.clients, "t0", std::vector{kOrders});
    transactor.set_abort_percent(100);
    const auto is_open = [&] {
      const PartitionHistory& orders = run.orders();
      return orders.end() > Offset(4) &&
             orders.outcome_at(orders.end().plus(-1)) == Outcome::kOpen &&
             orders.durable.at(kAway) == orders.end();
    };
    run.await("a transaction is open", is_open);
    const Offset record = run.orders().end().plus(-1);
    run.cluster.node(kAway).stop(SimNode::Stop::kCrash);
    run.await("it aborts", [&] { return run.orders().outcome_at(record) == Outcome::kAborted; });
    transactor.set_abort_percent(0);
    stay_away(run, kOrders);
    if (plants_bug) {
      hide_old_records(run);
    }
    const std::string& failure = run.finish();
    return std::pair(std::string(run.simulation.violated_invariant()), failure);
  };
  const auto [invariant, failure] = play(false, 1);
  EXPECT_EQ(invariant, "") << failure;
  // Whether the planted bug leaves a trace depends on the schedule.
  std::string caught;
  for (std::uint64_t seed = 2; seed <= 6 && caught.empty(); ++seed) {
    caught = play(true, seed).first;
  }
  EXPECT_EQ(caught, "a transaction ends alike on every replica");
}

TEST(SimulatedCompaction, TheOffsetsTopicIsCopiedAgainToo) {
  const TopicPartition offsets{std::string(kOffsetsTopic), PartitionId(0)};
  Scenario run(hasty_shape());
  run.create_orders({1, 2, kAway});
  run.work.transactors.emplace_back(run.work.clients, "t0", std::vector{kOrders});
  run.await("offsets are committed", [&] {
    const PartitionHistory* partition = run.cluster.history().find(offsets);
    return partition != nullptr && partition->end() > Offset(4);
  });
  const ControllerResult altered = run.cluster.ask([&](ControllerClient& client, const auto& done) {
    client.alter_topic(offsets.topic, expiring_deletions(0), {}, {}, done);
  });
  ASSERT_TRUE(altered.ok()) << altered.message;
  run.cluster.history().find(offsets)->expires_deletions = true;
  stay_away(run, offsets);
  EXPECT_EQ(run.finish(), "");
  EXPECT_EQ(recopies(run), 1);
}

TEST(SimulatedCompaction, ANewReplicaThatCopiesSlowlyIsNotRestarted) {
  Scenario run(hasty_shape(1));  // one batch for each fetch
  run.create_orders({1, 2, kAway}, expiring_deletions(0));
  run.await_writes(run.work.add_producer({.partition = kOrders, .deletes = true}), 20);
  stay_away(run, kOrders);
  run.cluster.node(kAway).replace_disk();
  run.cluster.node(kAway).start();
  // From now on, most of its requests are lost, and it copies more slowly than the producer writes.
  bool is_slow = true;
  run.cluster.network().add_tap([&](Envelope& envelope) {
    if (is_slow && envelope.from.id == kAway && envelope.as<protocol::ReplicaFetchRequest>() &&
        run.simulation.percent(30)) {
      envelope.type = -1;
    }
  });
  run.await("the copy starts", [&] {
    const Offset end = run.orders().durable[kAway];
    return run.cluster.node(kAway).cluster().is_ready() && end > Offset(0) &&
           end < horizon_of(run, 1, kOrders);
  });
  const std::uint64_t passes = run.cluster.node(1).directory().cleaner_progress().passes;
  run.await("the leader compacts",
            [&] { return run.cluster.node(1).directory().cleaner_progress().passes > passes + 2; });
  EXPECT_FALSE(has_node(run.orders().state.isr, kAway));
  is_slow = false;
  EXPECT_EQ(run.finish(), "");
  EXPECT_EQ(recopies(run), 0);
}

}  // namespace
}  // namespace weir::log::sim::absent_replica_test
