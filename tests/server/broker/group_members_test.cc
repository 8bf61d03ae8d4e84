#include "tests/server/broker/broker_fixture.h"

namespace weir::log::broker_test::group_members_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Heartbeat = wire::ConsumerGroupHeartbeatRequest;
using Names = std::vector<std::string>;

struct GroupMembers : EachDeployment {
  GroupMembers() {
    await_coordinators();
    for (const char* group : {"g", "jobs"}) {
      EXPECT_EQ(configure(group, "consumer.assignment.interval.ms", "0"), 0);
      EXPECT_EQ(configure(group, "share.assignment.interval.ms", "0"), 0);
    }
  }

  int configure(const std::string& group, const std::string& name, const std::string& value) const {
    const wire::IncrementalAlterConfigsRequest request{{{32, group, {{name, 0, value}}}}};
    return client.call(request).responses.at(0).error_code;
  }
  static Heartbeat joining(const std::string& member, const Names& topics = {"lines"}) {
    return {.group_id = "g",
            .member_id = member,
            .rebalance_timeout_ms = 60'000,
            .subscribed_topic_names = topics,
            .topic_partitions = std::vector<Heartbeat::TopicPartitions>()};
  }
  // Repeats the join until the member has partitions of `count` topics.
  template <class Request>
  static typename Request::Response await_topics(const Client& from, const Request& join,
                                                 std::size_t count) {
    typename Request::Response response;
    EXPECT_TRUE(net_testing::eventually([&] {
      response = from.call(join);
      return response.assignment && response.assignment->topic_partitions.size() == count;
    }));
    return response;
  }
  int commit(const std::string& member, std::int32_t epoch, std::int16_t version = 9) const {
    wire::OffsetCommitRequest request{"g", epoch, member};
    request.topics = {{"lines", {{0, 5}}}};
    return client.call(request, version).topics.at(0).partitions.at(0).error_code;
  }
  Names list(const Names& states, const Names& types) const {
    Names groups;
    for (const auto& group : client.call(wire::ListGroupsRequest{states, types}).groups) {
      groups.push_back(group.group_id + " " + group.group_type + " " + group.group_state);
    }
    return groups;
  }
  int remove(const std::string& group) const {
    return client.call(wire::DeleteGroupsRequest{{group}}).results.at(0).error_code;
  }
  void allow(std::int8_t type, const std::string& name, std::int8_t operation) const {
    const wire::CreateAclsRequest request{{{type, name, 3, "User:eve", "*", operation, 3}}};
    ASSERT_EQ(client.call(request).results.at(0).error_code, 0);
  }

  const wire::ShareGroupHeartbeatRequest share_join{"jobs", "S", 0, std::nullopt, Names{"lines"}};
};
WEIR_TEST_EACH_DEPLOYMENT(GroupMembers);

TEST_P(GroupMembers, AConsumerJoinsCommitsAndLeaves) {
  EXPECT_EQ(configure("g", "consumer.heartbeat.interval.ms", "100"), 40);
  ASSERT_EQ(configure("g", "consumer.heartbeat.interval.ms", "6000"), 0);
  EXPECT_EQ(client.call(joining("")).error_code, 42);
  const auto joined = client.call(joining("A"));
  EXPECT_EQ(joined.member_epoch, 2);
  EXPECT_EQ(joined.heartbeat_interval_ms, 6000);
  EXPECT_THAT(joined.assignment.value().topic_partitions.at(0).partitions, ElementsAre(0));
  EXPECT_FALSE(client.call(Heartbeat{"g", "A", 2}).assignment);

  EXPECT_EQ(commit("A", 2, 8), 35);
  EXPECT_EQ(commit("A", 3), 113);
  EXPECT_EQ(commit("A", 2), 0);
  const auto fetch = [this](std::int32_t epoch) {
    return client.call(wire::OffsetFetchRequest{.groups = {{"g", "A", epoch}}}).groups.at(0);
  };
  EXPECT_EQ(fetch(1).error_code, 113);
  EXPECT_EQ(fetch(2).topics.at(0).partitions.at(0).committed_offset, 5);
  const auto deleted = client.call(wire::OffsetDeleteRequest{"g", {{"lines", {{0}}}}});
  EXPECT_EQ(deleted.topics.at(0).partitions.at(0).error_code, 86);

  EXPECT_EQ(remove("g"), 68);
  EXPECT_EQ(client.call(Heartbeat{"g", "A", -1}).member_epoch, -1);
  EXPECT_EQ(commit("", -1), 0);
  EXPECT_EQ(remove("g"), 0);
  EXPECT_THAT(list({}, {}), ElementsAre());
}

TEST_P(GroupMembers, AreDescribedAndListedByType) {
  client.call(joining("A"));
  await_topics(client, share_join, 1);
  EXPECT_THAT(list({"STABLE"}, {}), ElementsAre("g consumer Stable", "jobs share Stable"));
  EXPECT_THAT(list({}, {"Share", "classic"}), ElementsAre("jobs share Stable"));

  const auto consumers = client.call(wire::ConsumerGroupDescribeRequest{{"g", "jobs", "none"}});
  EXPECT_EQ(consumers.groups.at(0).assignor_name, "uniform");
  const auto& member = consumers.groups.at(0).members.at(0);
  EXPECT_EQ(member.client_host, "/10.0.0.7");
  EXPECT_EQ(member.member_type, 1);
  EXPECT_EQ(member.target_assignment.topic_partitions.at(0).topic_name, "lines");
  EXPECT_THAT(consumers.groups.at(1).error_message.value(), HasSubstr("is a share group"));
  EXPECT_EQ(consumers.groups.at(2).error_code, 69);
  const auto shares = client.call(wire::ShareGroupDescribeRequest{{"jobs", "g"}});
  EXPECT_THAT(shares.groups.at(0).members.at(0).assignment.topic_partitions.at(0).partitions,
              ElementsAre(0));
  EXPECT_EQ(shares.groups.at(1).error_code, 69);

  const wire::DescribeGroupsRequest classic{{"g"}};
  EXPECT_EQ(client.call(classic, 6).groups.at(0).error_code, 69);
  EXPECT_EQ(client.call(classic, 5).groups.at(0).error_code, 0);
  EXPECT_EQ(client.call(classic, 5).groups.at(0).group_state, "Dead");
  EXPECT_EQ(connect("User:admin", true).call(classic).groups.at(0).members.size(), 1U);
}

TEST_P(GroupMembers, AShareGroupIsDeletedWithItsState) {
  await_topics(client, share_join, 1);
  EXPECT_EQ(remove("jobs"), 68);
  client.call(wire::ShareGroupHeartbeatRequest{"jobs", "S", -1});
  EXPECT_EQ(remove("jobs"), 0);
  EXPECT_EQ(remove("jobs"), 69);
}

TEST_P(GroupMembers, ARegularExpressionMatchesWholeNamesThatTheMemberMayDescribe) {
  for (const char* topic : {"lines-2", "lines-3", "headlines"}) {
    create_topic(topic);
  }
  restart({.authorizes = true, .super_users = {"User:admin"}});
  const Client eve = connect("User:eve");
  EXPECT_EQ(eve.call(joining("A")).error_code, 30);
  EXPECT_EQ(eve.call(share_join).error_code, 30);
  EXPECT_EQ(eve.call(wire::ConsumerGroupDescribeRequest{{"g"}}).groups.at(0).error_code, 30);
  allow(3, "g", 3);
  EXPECT_EQ(eve.call(joining("A")).error_code, 29);
  for (const char* topic : {"lines", "lines-2", "headlines"}) {
    allow(2, topic, 8);
  }

  Heartbeat request = joining("A", {});
  request.subscribed_topic_regex = "(?=l)lines";
  EXPECT_EQ(eve.call(request).error_code, 128);
  request.subscribed_topic_regex = "lines.*";
  await_topics(eve, request, 2);
  const auto described = eve.call(wire::ConsumerGroupDescribeRequest{{"g"}});
  Names topics;
  for (const auto& topic : described.groups.at(0).members.at(0).assignment.topic_partitions) {
    topics.push_back(topic.topic_name);
  }
  EXPECT_THAT(topics, ::testing::UnorderedElementsAre("lines", "lines-2"));

  client.call(joining("B", {"lines-3"}));
  EXPECT_EQ(eve.call(wire::ConsumerGroupDescribeRequest{{"g"}}).groups.at(0).error_code, 29);
}

TEST_P(GroupMembers, NeedTheirFeature) {
  const wire::UpdateFeaturesRequest disable{60'000, {{"group.version", 0, false, 2}}};
  ASSERT_EQ(client.call(disable).error_code, 0);
  const auto refused = client.call(joining("A"));
  EXPECT_EQ(refused.error_code, 35);
  EXPECT_THAT(refused.error_message.value(), HasSubstr("group.version"));
  EXPECT_EQ(client.call(wire::ConsumerGroupDescribeRequest{{"g"}}).groups.at(0).error_code, 35);
  EXPECT_EQ(client.call(share_join).error_code, 0);
}

}  // namespace
}  // namespace weir::log::broker_test::group_members_test
