#include "log/directory/kafka_files.h"
#include "log/directory/topic_rules.h"
#include "tests/cluster/controller/controller_rig.h"

#include <gmock/gmock.h>

namespace weir::log::control::broker_control_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::HasSubstr;

struct ControllerBrokers : ThreeNodes {};

TEST_F(ControllerBrokers, TheFirstControllerWritesTheFeatureLevels) {
  EXPECT_FALSE(state().image().is_empty());
  fail_over();
  EXPECT_EQ(state().queued(), 0U);
}

TEST_F(ControllerBrokers, ARestartIsAcceptedAtOnceAndRaisesTheLeaderEpoch) {
  create({{1}});
  const std::int64_t before = epoch_of(1);
  start({1});
  EXPECT_GT(epoch_of(1), before);
  EXPECT_EQ(partition().leader, 1);
  EXPECT_EQ(partition().leader_epoch, LeaderEpoch(2));
  EXPECT_EQ(unclean_elections(), 0U);
}

TEST_F(ControllerBrokers, ARepeatedRegistrationKeepsItsEpochKafka16952) {
  const Registration request = registration(1);
  EXPECT_TRUE(brokers().register_node(request, now).ok());
  const std::uint64_t written = state().written();
  EXPECT_TRUE(brokers().register_node(request, now).ok());
  EXPECT_EQ(state().written(), written);
}

TEST_F(ControllerBrokers, ADelayedRegistrationDoesNotDisplaceItsSuccessor) {
  const Registration delayed = registration(1);
  start({1});
  EXPECT_EQ(brokers().register_node(delayed, now).code, error::kStaleBrokerEpoch);
  EXPECT_TRUE(state().is_active(1));
}

TEST_F(ControllerBrokers, AnotherDirectoryOrAddressIsADuplicateUntilTheSessionExpires) {
  Registration moved = registration(1);
  moved.node.endpoints.back().host = "elsewhere";
  EXPECT_EQ(brokers().register_node(moved, now).code, error::kDuplicateBrokerRegistration);
  Registration wiped = registration(1);
  wiped.node.directory = rng.uuid();
  const ControllerResult refused = brokers().register_node(wiped, now);
  EXPECT_EQ(refused.code, error::kDuplicateBrokerRegistration);
  EXPECT_THAT(refused.message, HasSubstr("node:1"));
  run({2, 3});
  EXPECT_TRUE(brokers().register_node(wiped, now).ok());
}

TEST_F(ControllerBrokers, AHeartbeatOfAnEarlierIncarnationIsRefused) {
  const Heartbeat old = heartbeat_of(1);
  start({1});
  EXPECT_EQ(brokers().heartbeat(old, now).result.code, error::kStaleBrokerEpoch);
  EXPECT_EQ(beat(9).result.code, error::kBrokerIdNotRegistered);
}

TEST_F(ControllerBrokers, UnfencingNeedsOnlyTheRegistrationKafka13959) {
  ASSERT_TRUE(brokers().register_node(registration(4), now).ok());
  create({{1, 2, 3}});
  for (const std::int64_t applied : {0, 1}) {
    EXPECT_FALSE(state().is_active(4));
    Heartbeat behind = heartbeat_of(4);
    behind.metadata_offset = Offset(epoch_of(4) + applied);
    brokers().heartbeat(behind, now);
  }
  EXPECT_TRUE(state().is_active(4));
}

TEST_F(ControllerBrokers, NodesThatExpireTogetherDoNotSucceedEachOtherKafka13173) {
  create({{1, 2, 3}});
  run({3});
  EXPECT_EQ(partition().leader, 3);
  EXPECT_EQ(partition().leader_epoch, LeaderEpoch(1));
  EXPECT_EQ(partition().elr, (NodeIds{1, 2}));
  EXPECT_EQ(active->health().fenced_brokers, 2U);
  EXPECT_EQ(active->health().active_brokers, 1U);
}

TEST_F(ControllerBrokers, APausedControllerFencesNobody) {
  now += seconds(60);
  active->tick(now);
  EXPECT_EQ(active->health().fenced_brokers, 0U);
  run({1, 2});
  EXPECT_EQ(active->health().fenced_brokers, 1U);
}

TEST_F(ControllerBrokers, TheFormerLeadersSessionStartsAtItsLastContact) {
  now += seconds(1);
  fail_over();
  brokers().note_silence(1, now - seconds(1));
  run({3}, milliseconds(750));
  EXPECT_TRUE(state().is_active(1));
  run({3}, milliseconds(250));
  EXPECT_FALSE(state().is_active(1));
  EXPECT_TRUE(state().is_active(2));
}

TEST_F(ControllerBrokers, ShutdownWaitsForAFixedOffsetOnTheOtherNodesKafka14292) {
  create({{1, 2, 3}, {1, 3, 2}});
  const Heartbeat overtaken = heartbeat_of(1);
  EXPECT_FALSE(beat(1, true).may_stop);
  EXPECT_EQ(partition(0).leader, 2);
  EXPECT_EQ(partition(1).isr, (NodeIds{3, 2}));
  beat(2);
  EXPECT_FALSE(beat(1, true).may_stop);
  beat(3);
  create({{2, 3, 1}}, {}, "later");
  EXPECT_TRUE(beat(1, true).may_stop);
  brokers().heartbeat(overtaken, now);
  EXPECT_TRUE(state().image().broker(1)->fenced);
}

TEST_F(ControllerBrokers, AClusterThatStopsAsAWholeRestartsFromItsElr) {
  create({{1, 2, 3}});
  beat(1, true);
  beat(2, true);
  EXPECT_TRUE(beat(3, true).may_stop);
  EXPECT_TRUE(beat(1, true).may_stop);
  EXPECT_EQ(partition().leader, kNoNode);
  EXPECT_EQ(partition().elr, (NodeIds{2, 3}));
  fail_over();
  start({1}, true);
  EXPECT_EQ(partition().leader, kNoNode);
  start({2}, true);
  EXPECT_EQ(partition().leader, 2);
  EXPECT_EQ(unclean_elections(), 0U);
}

TEST_F(ControllerBrokers, ANewControllerCompletesTheElectionsOfAnUnfencedNode) {
  create({{1}, {1}});
  run({2, 3});
  fail_over();
  beat(1);
  fail_over(2);
  EXPECT_EQ(committed.partition({"t", PartitionId(1)})->leader, kNoNode);
  EXPECT_EQ(partition(1).leader, 1);
}

TEST_F(ControllerBrokers, OnlyAFencedNodeWithoutReplicasIsUnregistered) {
  create({{1, 3}});
  EXPECT_THAT(brokers().unregister_node(3).message, HasSubstr("is running"));
  run({1, 2});
  EXPECT_THAT(brokers().unregister_node(3).message, HasSubstr("t-0"));
  EXPECT_TRUE(reassign(state(), {first, NodeIds{1}}).ok());
  const Registration delayed = registration(3);
  EXPECT_TRUE(brokers().unregister_node(3).ok());
  EXPECT_FALSE(brokers().register_node(delayed, now).ok());
  EXPECT_EQ(brokers().unregister_node(3).code, error::kBrokerIdNotRegistered);
  EXPECT_TRUE(brokers().unregister_node(3, {.is_repeated = true}).ok());
}

TEST(ControllerStart, PlacementWaitsForStartingVotersForALimitedTime) {
  ControllerRig rig({.voters = {1, 2, 3}});
  rig.start({1});
  ASSERT_TRUE(rig.brokers().register_node(rig.registration(2), rig.now).ok());
  EXPECT_EQ(rig.brokers().starting_voters(), (NodeIds{2, 3}));
  rig.run({1, 2});
  EXPECT_EQ(rig.brokers().starting_voters(), (NodeIds{3}));
  rig.run({1, 2}, seconds(5));
  EXPECT_EQ(rig.brokers().starting_voters(), NodeIds{});
}

TEST(ControllerStart, AGrownDirectoryKeepsItsPartitionsAndReplicatesInternalTopics) {
  ControllerRig rig;
  const Uuid directory = rig.nodes[1].directory = rig.rng.uuid();
  const std::string offsets = "__consumer_offsets";
  for (const auto& records :
       {first_metadata_records({.broker_id = 1, .incarnation_id = {}, .directory = directory},
                               Offset(1)),
        plan_topic_creation({}, {"t", 1, {}}, rig.rng.uuid(), standalone_placement(directory))
            .value(),
        plan_topic_creation({}, internal_topic_spec(offsets, 2), rig.rng.uuid(),
                            standalone_placement(directory))
            .value()}) {
    for (const MetadataRecord& record : records) {
      ASSERT_TRUE(rig.committed.apply(record).ok());
      rig.log_end = rig.log_end.next();
    }
  }
  rig.fail_over(0);
  EXPECT_EQ(rig.partition().elr, NodeIds{1});
  rig.start({2, 1}, true);
  rig.run({1, 2});
  EXPECT_EQ(rig.partition().leader, 1);
  EXPECT_EQ(rig.partition(1, offsets).replicas, NodeIds{1});
  rig.start({3});
  rig.run({1, 2, 3});
  EXPECT_THAT(rig.partition(1, offsets).adding, ::testing::UnorderedElementsAre(2, 3));
  EXPECT_EQ(rig.partition().replicas, NodeIds{1});
}

TEST(ControllerBatches, ALargeShutdownIsCutButATopicCreationIsNot) {
  ControllerRig rig;
  rig.start({1, 2});
  rig.create({{1, 2}}, {}, "small");
  rig.commit();
  rig.create(std::vector<NodeIds>(10'000, {1, 2}));
  EXPECT_EQ(rig.state().next_batch().size(), 10'001U);
  rig.state().pop_batch(rig.state().next_offset());
  rig.beat(1, true);
  EXPECT_EQ(rig.state().queued(), 10'002U);
  EXPECT_EQ(rig.state().next_batch().size(), 10'000U);
}

}  // namespace
}  // namespace weir::log::control::broker_control_test
