#include "log/cluster/controller/call_history.h"
#include "log/cluster/controller/replica_placement.h"
#include "tests/cluster/controller/controller_rig.h"

#include <gmock/gmock.h>

namespace weir::log::control::topic_control_test {
namespace {

using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::Pair;

struct ControllerTopics : ThreeNodes {
  ControllerResult try_create(TopicSpec spec, std::vector<NodeIds> assignment = {}) {
    return create_topic(state(), std::move(spec), rng.uuid(), std::move(assignment));
  }
};

TEST_F(ControllerTopics, AFencedNodeIsAReplicaButNotInTheFirstIsr) {
  run({1, 2});
  EXPECT_TRUE(try_create({"t", 4, {}}).ok());
  for (std::int32_t i = 0; i < 4; ++i) {
    EXPECT_EQ(partition(i).replicas.back(), 3);
    EXPECT_EQ(partition(i).isr, without(partition(i).replicas, {3}));
  }
  EXPECT_EQ(try_create({"u", 1, {}}, {{3}}).code, error::kInvalidReplicaAssignment);
}

TEST_F(ControllerTopics, InvalidRequestsWriteNothing) {
  create({{1}}, {}, "a.b");
  const std::uint64_t written = state().written();
  EXPECT_THAT(try_create({"t", 1, {}, 4}).message, HasSubstr("registered nodes are [1,2,3]"));
  EXPECT_EQ(try_create({"t", 1, {}, 0}).code, error::kInvalidReplicationFactor);
  EXPECT_EQ(try_create({"t", 0, {}}).code, error::kInvalidPartitions);
  EXPECT_EQ(try_create({"t", 10'001, {}}).code, error::kInvalidPartitions);
  EXPECT_EQ(try_create({"t", 1, {{"no.such", "1"}}}).code, error::kInvalidConfig);
  EXPECT_EQ(try_create({"a.b", 1, {}}).code, error::kTopicAlreadyExists);
  EXPECT_EQ(try_create({"a_b", 1, {}}).code, error::kInvalidTopic);
  EXPECT_EQ(try_create({"t", 1, {}}, {{1, 2}, {3}}).code, error::kInvalidReplicaAssignment);
  EXPECT_EQ(try_create({"t", 1, {}}, {NodeIds{}}).code, error::kInvalidReplicaAssignment);
  EXPECT_EQ(grow_topic(state(), "a.b", 3, {{1}}).code, error::kInvalidReplicaAssignment);
  EXPECT_EQ(alter_topic(state(), "t", {}, {}).code, error::kUnknownTopicOrPartition);
  EXPECT_TRUE(create_topic(state(), {"t", 1, {}}, rng.uuid(), {}, {.validate_only = true}).ok());
  EXPECT_EQ(state().written(), written);
}

TEST_F(ControllerTopics, RequestsThatAreRepeatedToANewControllerSucceed) {
  const Uuid id = rng.uuid();
  const CallFlags repeated{.is_repeated = true};
  EXPECT_TRUE(create_topic(state(), {"t", 1, {}}, id).ok());
  EXPECT_TRUE(grow_topic(state(), "t", 2).ok());
  fail_over();
  EXPECT_TRUE(create_topic(state(), {"t", 1, {}}, id).ok());
  EXPECT_TRUE(grow_topic(state(), "t", 2, {}, repeated).ok());
  EXPECT_EQ(grow_topic(state(), "t", 2).code, error::kInvalidPartitions);
  EXPECT_EQ(partition(1).replicas.size(), 3U);
  EXPECT_TRUE(delete_topic(state(), id).ok());
  fail_over();
  EXPECT_TRUE(delete_topic(state(), id, repeated).ok());
  EXPECT_EQ(delete_topic(state(), id).code, error::kUnknownTopicId);
  EXPECT_TRUE(create_topic(state(), {"t", 1, {}}, id).ok());
  EXPECT_EQ(state().image().find("t"), nullptr);
}

TEST_F(ControllerTopics, OrderedAndInternalTopicsDoNotGrow) {
  create({{1}}, {{"weir.ordered", "true"}});
  EXPECT_THAT(grow_topic(state(), "t", 2).message, HasSubstr("weir.ordered=true"));
  settings.offsets_partitions = 2;
  fail_over();
  const std::string name = "__consumer_offsets";
  EXPECT_TRUE(create_internal_topic(state(), name, rng.uuid()).ok());
  EXPECT_TRUE(create_internal_topic(state(), name, rng.uuid()).ok());
  EXPECT_EQ(state().image().find(name)->config.at("cleanup.policy"), "compact");
  EXPECT_EQ(partition(1, name).isr.size(), 3U);
  EXPECT_EQ(grow_topic(state(), name, 3).code, error::kInvalidTopic);
  EXPECT_EQ(delete_topic(state(), state().image().find(name)->id).code, error::kInvalidTopic);
}

TEST(ControllerPlacement, SeventyTwoPartitionsSpreadEvenlyOverNineNodesInThreeZones) {
  std::vector<PlacementNode> nodes;
  nodes.reserve(9);
  for (NodeId id = 0; id < 9; ++id) {
    nodes.push_back({id, std::to_string(id / 3)});
  }
  for (std::uint64_t seed = 0; seed < 5; ++seed) {
    Rng rng(seed);
    std::map<NodeId, int> leaders;
    std::map<NodeId, int> replicas;
    std::set<NodeId> successors_of_first;
    for (const NodeIds& placed : place_replicas(nodes, 72, 3, rng)) {
      EXPECT_EQ((std::set{placed.at(0) / 3, placed.at(1) / 3, placed.at(2) / 3}).size(), 3U);
      ++leaders[placed[0]];
      for (const NodeId id : placed) {
        ++replicas[id];
      }
      if (placed[0] == 0) {
        successors_of_first.insert(placed[1]);
      }
    }
    EXPECT_THAT(leaders, Each(Pair(::testing::_, 8)));
    EXPECT_THAT(replicas, Each(Pair(::testing::_, 24)));
    EXPECT_GT(successors_of_first.size(), 1U);
  }
}

TEST(ControllerPlacement, AnotherRackCountsMoreThanAnActiveNode) {
  Rng rng(1);
  for (const NodeIds& placed : place_replicas({{1, "a"}, {2, "a"}, {3, "b", false}}, 4, 2, rng)) {
    EXPECT_EQ(placed.back(), 3);
  }
}

TEST(ControllerCallHistory, ACallIsExecutedOnceUnlessItWasDeferred) {
  Rng rng(1);
  CallHistory history;
  protocol::ControllerCall call;
  protocol::ControllerAnswer answer;
  answer.incarnation = rng.uuid();
  EXPECT_TRUE(history.admit(answer.incarnation, call));
  EXPECT_FALSE(history.admit(answer.incarnation, call));
  EXPECT_EQ(history.answer_to(0), nullptr);
  answer.is_deferred = true;
  history.complete(answer);
  EXPECT_TRUE(history.admit(answer.incarnation, call));
  answer.is_deferred = false;
  history.complete(answer);
  EXPECT_FALSE(history.admit(answer.incarnation, call));
  EXPECT_NE(history.answer_to(0), nullptr);

  protocol::ControllerCall later;
  later.id = later.oldest_id = 1;
  EXPECT_TRUE(history.admit(answer.incarnation, later));
  EXPECT_FALSE(history.admit(answer.incarnation, call));
  EXPECT_EQ(history.answer_to(0), nullptr);
  later.id += kCallsPendingMax;
  EXPECT_FALSE(history.admit(answer.incarnation, later));
  EXPECT_TRUE(history.admit(rng.uuid(), call));
}

}  // namespace
}  // namespace weir::log::control::topic_control_test
