#include "log/format/metadata/topic_defaults.h"
#include "tests/cluster/controller/controller_rig.h"

#include <gmock/gmock.h>

namespace weir::log::control::feature_control_test {

using ::testing::HasSubstr;

// Three nodes of release 0.2 with a topic.
struct FeatureLevels : ::testing::Test, ControllerRig {
  FeatureLevels() {
    start({1, 2, 3});
    create({{1}});
  }

  ControllerResult restart(NodeId id, std::int16_t level) {
    Registration request = registration(id, true);
    request.weir_level_max = level;
    return brokers().register_node(request, now);
  }
  void report(NodeId id, std::int16_t level) {
    Heartbeat message = heartbeat_of(id);
    message.weir_level_max = level;
    brokers().heartbeat(message, now);
  }
  ControllerResult change(const MetadataRecord& record) const {
    return brokers().features().change_settings({record});
  }
  Features features() const { return state().image().features(); }

  const FeatureLevelMetadataRecord upgrade{"weir.version", 1};
};

TEST_F(FeatureLevels, TurnOnWithTheLastNode) {
  restart(1, 1);
  restart(2, 1);
  report(3, 0);
  EXPECT_EQ(features(), Features{});
  restart(3, 1);
  const Features all{.weir = 1, .transaction = 2, .group = 1, .share = 1, .epoch = 1};
  EXPECT_EQ(features(), all);
  fail_over();
  report(1, 1);
  EXPECT_EQ(features(), all);
}

TEST_F(FeatureLevels, ANodeThatWasRolledBackHoldsThemBack) {
  restart(1, 1);
  restart(2, 1);
  EXPECT_TRUE(restart(1, 0).ok());
  restart(3, 1);
  EXPECT_FALSE(features().has_0_3());
}

TEST_F(FeatureLevels, ANewControllerLearnsTheSupportFromHeartbeats) {
  restart(1, 1);
  restart(2, 1);
  fail_over();
  restart(3, 1);
  report(1, 1);
  EXPECT_FALSE(features().has_0_3());
  report(2, 1);
  EXPECT_TRUE(features().has_0_3());
}

TEST_F(FeatureLevels, AStoppedNodeHoldsThemBackUntilItIsUnregistered) {
  run({1, 2}, std::chrono::seconds(3));
  restart(1, 1);
  restart(2, 1);
  EXPECT_THAT(change(upgrade).message, HasSubstr("the nodes [3]"));
  EXPECT_TRUE(brokers().unregister_node(3).ok());
  EXPECT_TRUE(features().has_0_3());
}

TEST_F(FeatureLevels, AnOldNodeCannotRegisterAfterwards) {
  for (const NodeId id : {1, 2, 3}) {
    restart(id, 1);
  }
  const std::int64_t epoch = epoch_of(2);
  for (const NodeId id : {2, 4}) {
    const ControllerResult refused = restart(id, 0);
    EXPECT_EQ(refused.code, 35);
    EXPECT_THAT(refused.message, HasSubstr("run the same release as the other nodes"));
  }
  EXPECT_EQ(epoch_of(2), epoch);
  EXPECT_FALSE(change(FeatureLevelMetadataRecord{"weir.version", 0}).ok());
}

TEST_F(FeatureLevels, TheOperatorMayChooseTheMoment) {
  settings.upgrades_features = false;
  fail_over();
  for (const NodeId id : {1, 2, 3}) {
    restart(id, 1);
  }
  EXPECT_FALSE(features().has_0_3());
  EXPECT_TRUE(brokers().features().change_settings({upgrade}, {.validate_only = true}).ok());
  EXPECT_FALSE(features().has_0_3());
  EXPECT_TRUE(change(upgrade).ok());
  EXPECT_TRUE(features().has_0_3());
}

TEST_F(FeatureLevels, OrderedGrowthWaitsForTheLastNodeOfRelease03) {
  restart(1, 2);
  restart(2, 2);
  restart(3, 1);
  EXPECT_EQ(features().weir, 1);
  const ControllerResult refused = alter_topic(state(), "t", {{"weir.key.hash", "crc32"}}, {});
  EXPECT_EQ(refused.code, 40);
  EXPECT_THAT(refused.message, HasSubstr("run Weir 0.4 or later on every registered node"));
  restart(3, 2);
  EXPECT_EQ(features().weir, 2);
  EXPECT_TRUE(alter_topic(state(), "t", {{"weir.key.hash", "crc32"}}, {}).ok());
}

TEST(NewCluster, HasEveryFeatureWhateverTheSettingsSay) {
  ControllerRig rig({.upgrades_features = false});
  Registration request = rig.registration(1);
  request.weir_level_max = 1;
  ASSERT_TRUE(rig.brokers().register_node(request, rig.now).ok());
  EXPECT_TRUE(rig.state().image().features().has_0_3());
}

TEST_F(FeatureLevels, NothingThatAnOldNodeWouldIgnoreIsStored) {
  commit();
  for (const MetadataRecord& record : std::vector<MetadataRecord>{
           ConfigMetadataRecord{32, "g", "consumer.session.timeout.ms", "50000"},
           ClientQuotaMetadataRecord{{{"user", "alice"}}, "producer_byte_rate", 1.0},
           ScramMetadataRecord{"alice", 1, "salt", "stored", "server", 4096},
           FeatureLevelMetadataRecord{"group.version", 1}}) {
    EXPECT_THAT(change(record).message, HasSubstr("the cluster is at weir.version 0"));
  }
  EXPECT_FALSE(alter_topic(state(), std::string(kAllTopics), {{"retention.ms", "-1"}}, {}).ok());
  EXPECT_FALSE(alter_topic(state(), "t", {{"remote.storage.enable", "true"}}, {}).ok());
  EXPECT_FALSE(create_internal_topic(state(), "__share_group_state", rng.uuid()).ok());
  EXPECT_EQ(state().queued(), 0U);
}

}  // namespace weir::log::control::feature_control_test
