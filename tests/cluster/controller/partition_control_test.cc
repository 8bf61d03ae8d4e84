#include "tests/cluster/controller/controller_rig.h"

#include <gmock/gmock.h>

namespace weir::log::control::partition_control_test {
namespace {

struct ControllerPartitions : ThreeNodes {
  // The nodes fail one after the other; node 1 is the last.
  void lose_all(TopicConfig config = {}) {
    create({{1, 2, 3}}, std::move(config));
    run({1, 2});
    run({1});
    run({});
    EXPECT_EQ(partition().elr, (NodeIds{2, 1}));
    EXPECT_EQ(partition().last_known_elr, NodeIds{1});
  }
  void replace_disk(NodeId id) {
    nodes.erase(id);
    start({id});
  }
};

TEST_F(ControllerPartitions, TheLastReplicaStandingLosesItsPageCacheKip966) {
  lose_all({{"weir.durability", "memory"}});
  start({1, 3});
  EXPECT_EQ(partition().leader, kNoNode);
  EXPECT_EQ(partition().elr, NodeIds{2});
  beat(2);
  EXPECT_EQ(partition().leader, 2);
  EXPECT_EQ(unclean_elections(), 0U);
}

TEST_F(ControllerPartitions, ACrashDoesNotCostAnFsyncReplicaItsPlaceInTheElr) {
  lose_all();
  start({1});
  EXPECT_EQ(partition().leader, 1);
  EXPECT_EQ(partition().elr, NodeIds{2});
  EXPECT_EQ(set_isr({1}), error::kNone);
  beat(3);
  EXPECT_EQ(set_isr({1, 3}), error::kNone);
  EXPECT_EQ(partition().elr, NodeIds{});
}

TEST_F(ControllerPartitions, TheLastKnownLeaderIsElectedOnlyWhileItIsActive) {
  lose_all({{"weir.durability", "memory"}});
  ASSERT_TRUE(brokers().register_node(registration(1), now).ok());
  start({2, 3});
  EXPECT_EQ(partition().elr, NodeIds{});
  EXPECT_EQ(partition().leader, kNoNode);
  state().take_notices();
  beat(1);
  EXPECT_EQ(partition().leader, 1);
  EXPECT_THAT(state().take_notices().back().text,
              ::testing::HasSubstr("partition=t-0 leader=1 old_leader_epoch=1 new_leader_epoch=2"));
}

TEST_F(ControllerPartitions, EmptyDisksLeadOnlyByRequest) {
  lose_all();
  EXPECT_EQ(elect_leader(state(), ElectionType::kUnclean, first).code,
            error::kEligibleLeadersNotAvailable);
  replace_disk(1);
  replace_disk(2);
  active->tick(now);
  EXPECT_EQ(active->health().offline_partitions, 1U);
  EXPECT_EQ(partition().last_known_elr, NodeIds{});
  EXPECT_TRUE(elect_leader(state(), ElectionType::kUnclean, first).ok());
  EXPECT_EQ(partition().isr, NodeIds{1});
  EXPECT_EQ(unclean_elections(), 1U);
  EXPECT_EQ(elect_leader(state(), ElectionType::kUnclean, first).code, error::kElectionNotNeeded);
}

TEST_F(ControllerPartitions, OnlyAnUncleanElectionChangesTheHistoryId) {
  lose_all();
  const auto history = [this] {
    return state().image().topics().at("t").effective_config()["weir.restored.ms"];
  };
  EXPECT_EQ(history(), "");
  beat(3);
  EXPECT_TRUE(elect_leader(state(), ElectionType::kUnclean, first).ok());
  EXPECT_EQ(history(), "1");
  run({});
  beat(3);
  EXPECT_EQ(partition().leader, 3);
  EXPECT_EQ(history(), "1");
  run({});
  beat(2);
  EXPECT_TRUE(elect_leader(state(), ElectionType::kUnclean, first).ok());
  EXPECT_EQ(history(), "2");
}

TEST_F(ControllerPartitions, EnablingUncleanElectionsElectsAtOnce) {
  lose_all();
  beat(3);
  EXPECT_TRUE(alter_topic(state(), "t", {{"unclean.leader.election.enable", "true"}}, {}).ok());
  EXPECT_EQ(partition().leader, 3);
  EXPECT_EQ(partition().elr, NodeIds{});
  EXPECT_EQ(unclean_elections(), 1U);
}

TEST_F(ControllerPartitions, ReplicasThatAreDownAtCreationAreEligibleBelowMinIsr) {
  run({1}, std::chrono::seconds(5));
  create({{1, 2, 3}});
  EXPECT_EQ(partition().isr, NodeIds{1});
  EXPECT_EQ(partition().elr, (NodeIds{2, 3}));
}

TEST_F(ControllerPartitions, LoweringMinIsrToTheSizeOfTheIsrClearsTheElr) {
  create({{1, 2, 3}}, {{"min.insync.replicas", "3"}});
  EXPECT_EQ(set_isr({1}), error::kNone);
  EXPECT_EQ(partition().elr, (NodeIds{2, 3}));
  EXPECT_TRUE(alter_topic(state(), "t", {}, {"min.insync.replicas"}).ok());
  EXPECT_EQ(partition().elr, (NodeIds{2, 3}));
  EXPECT_TRUE(alter_topic(state(), "t", {{"min.insync.replicas", "1"}}, {}).ok());
  EXPECT_EQ(partition().elr, NodeIds{});
}

TEST_F(ControllerPartitions, LoweringMinIsrLeavesAnOfflinePartitionItsCandidates) {
  lose_all();
  EXPECT_TRUE(alter_topic(state(), "t", {{"min.insync.replicas", "1"}}, {}).ok());
  beat(2);
  EXPECT_EQ(partition().leader, 2);
  EXPECT_EQ(partition().elr, NodeIds{});
}

TEST_F(ControllerPartitions, AnExpansionFromBeforeADiskReplacementIsRefusedKip903) {
  create({{1, 2, 3}});
  run({1, 2});
  IsrChange stale = isr_change({1, 2, 3});
  replace_disk(3);
  EXPECT_EQ(alter_partition(state(), 1, stale).code, error::kIneligibleReplica);
  stale.partition_epoch = partition().partition_epoch;
  stale.isr.back().broker_epoch = -1;
  EXPECT_EQ(alter_partition(state(), 1, stale).code, error::kIneligibleReplica);
}

TEST_F(ControllerPartitions, ARefusedExpansionNeverSucceedsLaterKip841) {
  create({{1, 2, 3}});
  run({1, 2});
  const IsrChange change = isr_change({1, 2, 3});
  EXPECT_EQ(alter_partition(state(), 1, change).code, error::kIneligibleReplica);
  beat(3);
  EXPECT_EQ(alter_partition(state(), 1, change).code, error::kInvalidUpdateVersion);
  EXPECT_EQ(partition().isr, (NodeIds{1, 2}));
}

TEST_F(ControllerPartitions, AlterPartitionIsValidatedInKafkasOrderKafka14154) {
  create({{3, 1, 2}});
  run({1, 2});
  IsrChange change = isr_change({2, 2, 3});
  const auto code = [&](NodeId sender) { return alter_partition(state(), sender, change).code; };
  change.partition = PartitionId(-1);
  EXPECT_EQ(code(2), error::kUnknownTopicOrPartition);
  change.partition = PartitionId(0);
  change.leader_epoch = LeaderEpoch(0);
  change.partition_epoch = 2;
  EXPECT_EQ(code(2), error::kNotController);
  change.partition_epoch = 0;
  EXPECT_EQ(code(2), error::kFencedLeaderEpoch);
  change.leader_epoch = LeaderEpoch(1);
  EXPECT_EQ(code(2), error::kInvalidRequest);
  EXPECT_EQ(code(1), error::kInvalidUpdateVersion);
  for (const NodeIds& isr : {NodeIds{2}, NodeIds{1, 1}, NodeIds{1, 7}, NodeIds{}}) {
    EXPECT_EQ(set_isr(isr), error::kInvalidRequest);
  }
}

TEST_F(ControllerPartitions, AnUnfitLeaderYieldsAsSoonAsAFitReplicaIsInSync) {
  create({{1, 2, 3}});
  set_unfit(state(), 2, {first});
  EXPECT_EQ(set_isr({1, 2}), error::kNone);
  set_unfit(state(), 1, {first, {"gone", PartitionId(0)}});
  EXPECT_EQ(partition().leader, 1);
  EXPECT_EQ(set_isr({1, 2, 3}), error::kNewLeaderElected);
  EXPECT_EQ(partition().leader, 3);
  EXPECT_EQ(elect_leader(state(), ElectionType::kPreferred, first).code,
            error::kPreferredLeaderNotAvailable);
  set_unfit(state(), 1, {});
  EXPECT_TRUE(elect_leader(state(), ElectionType::kPreferred, first).ok());
  EXPECT_EQ(partition().leader, 1);
}

TEST_F(ControllerPartitions, PreferredLeadersReturnAtTheInterval) {
  settings.leader_rebalance_interval = std::chrono::seconds(3);
  fail_over();
  create({{1, 2, 3}});
  start({1});
  EXPECT_EQ(set_isr({1, 2, 3}), error::kNone);
  run({1, 2, 3});
  EXPECT_EQ(active->health().imbalanced_partitions, 1U);
  run({1, 2, 3});
  EXPECT_EQ(partition().leader, 1);
  EXPECT_EQ(active->health().imbalanced_partitions, 0U);
}

TEST_F(ControllerPartitions, AReassignmentNeedsEveryTargetInSyncKafka15665) {
  create({{1, 2}});
  EXPECT_TRUE(reassign(state(), {first, NodeIds{3, 2}}).ok());
  EXPECT_EQ(set_isr({1, 3}), error::kNone);
  EXPECT_EQ(partition().replicas, (NodeIds{3, 2, 1}));
  EXPECT_EQ(set_isr({1, 2, 3}), error::kNewLeaderElected);
  EXPECT_EQ(partition().replicas, (NodeIds{3, 2}));
  EXPECT_EQ(partition().leader, 3);
  EXPECT_EQ(partition().directories, (std::vector{nodes[3].directory, nodes[2].directory}));
}

TEST_F(ControllerPartitions, ANewControllerCompletesAReassignmentKafka9672) {
  create({{1}});
  EXPECT_TRUE(reassign(state(), {first, NodeIds{2}}).ok());
  fail_over();
  set_isr({1, 2});
  fail_over(1);
  EXPECT_EQ(committed.partition(first)->removing, NodeIds{1});
  EXPECT_EQ(partition().replicas, NodeIds{2});
  EXPECT_EQ(partition().isr, NodeIds{2});
}

TEST_F(ControllerPartitions, CancellingRemovesTheAddedReplicasUnlessOnlyTheyAreInSync) {
  create({{1}});
  EXPECT_EQ(reassign(state(), {first, std::nullopt}).code, error::kNoReassignmentInProgress);
  EXPECT_TRUE(reassign(state(), {first, NodeIds{2, 3}}).ok());
  EXPECT_EQ(set_isr({1, 2}), error::kNone);
  run({2, 3});
  EXPECT_EQ(reassign(state(), {first, std::nullopt}).code, error::kInvalidReplicaAssignment);
  beat(1);
  EXPECT_EQ(set_isr({1, 2}), error::kNone);
  EXPECT_TRUE(reassign(state(), {first, std::nullopt}).ok());
  EXPECT_EQ(partition().replicas, NodeIds{1});
  EXPECT_EQ(partition().leader, 1);
  for (const NodeIds& target : {NodeIds{}, NodeIds{1, 1}, NodeIds{9}}) {
    EXPECT_EQ(reassign(state(), {first, target}).code, error::kInvalidReplicaAssignment);
  }
}

}  // namespace
}  // namespace weir::log::control::partition_control_test
