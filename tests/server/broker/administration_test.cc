#include "tests/server/broker/broker_fixture.h"
#include "tests/support/captured_log.h"

namespace weir::log::broker_test {
namespace {

class BrokerAdministration : public EachDeployment {
 protected:
  static wire::MetadataResponse::Topic topic_of(const Client& asking, const std::string& name) {
    wire::MetadataRequest request{.include_topic_authorized_operations = true};
    request.topics.emplace().push_back({.name = name});
    return asking.call(request).topics.at(0);
  }
  int create(const wire::CreateTopicsRequest::Topic& topic, bool validate_only = false) const {
    return client.call(wire::CreateTopicsRequest{{topic}, 0, validate_only})
        .topics.at(0)
        .error_code;
  }
  wire::DescribeConfigsResponse::Config setting(std::int8_t type, const std::string& resource,
                                                const std::string& key) const {
    const auto configs =
        client.call(wire::DescribeConfigsRequest{{{type, resource, std::vector{key}}}})
            .results.at(0)
            .configs;
    EXPECT_EQ(configs.size(), 1);
    return configs.at(0);
  }
  int alter(const std::string& key, std::int8_t operation, const std::string& value) const {
    const wire::IncrementalAlterConfigsRequest request{{{2, "lines", {{key, operation, value}}}}};
    return client.call(request).responses.at(0).error_code;
  }
  int add_acl(const wire::CreateAclsRequest::Creation& acl) const {
    return client.call(wire::CreateAclsRequest{{acl}}).results.at(0).error_code;
  }
  void enforce_acls(bool allows_without_acl = false) {
    restart({.authorizes = true,
             .super_users = {"User:admin"},
             .allows_without_acl = allows_without_acl});
  }
};

template <class Request>
void expect_replies_to_empty(const Client& client) {
  for (std::int16_t version = Request::kInfo.version_min; version <= Request::kInfo.version_max;
       ++version) {
    EXPECT_EQ(client.send(Request(), version).reply.get().close_reason, "")
        << Request::kInfo.name << version;
  }
}

template <class... Requests>
void expect_replies(wire::MessageList<Requests...> /*list*/, const Client& client) {
  (expect_replies_to_empty<Requests>(client), ...);
}

TEST_P(BrokerAdministration, EveryAdvertisedVersionIsServed) {
  expect_replies(wire::Requests(), client);
}

TEST_P(BrokerAdministration, MetadataNamesTheListenerAndCreatesTopicsOnlyIfEnabled) {
  const auto all = client.call(wire::MetadataRequest{}, 0);
  EXPECT_EQ(all.brokers.at(0), (wire::MetadataResponse::Broker{1, "weir.example", 9092}));
  EXPECT_EQ(all.topics.at(0).name, "lines");
  await_coordinators();
  EXPECT_EQ(client.call(wire::FindCoordinatorRequest{.key = "g"}, 0).host, "weir.example");
  EXPECT_EQ(client.call(wire::DescribeClusterRequest{}).cluster_id.size(), 22);
  EXPECT_EQ(topic_of(client, "fresh").error_code, 3);
  EXPECT_EQ(topic_of(client, "a/b").error_code, 17);
  restart({.auto_create_topics = true, .default_partitions = 4});
  // A node waits only a second for the controller.
  auto fresh = topic_of(client, "fresh");
  while (cluster != nullptr && fresh.error_code == 5) {
    fresh = topic_of(client, "fresh");
  }
  EXPECT_EQ(fresh.partitions.size(), 4);
}

TEST_P(BrokerAdministration, WarnsOnceOfATopicThatClientsKeepAskingToCreate) {
  const weir::testing::CapturedLog log;
  const std::string warning = "auto.create.topics.enable=true topic=fresh";
  topic_of(client, "fresh");
  EXPECT_EQ(log.text().find(warning), std::string::npos) << "a client may ask before it creates";
  for (int i = 0; i < 100; ++i) {
    topic_of(client, "fresh");
  }
  const std::string text = log.text();
  EXPECT_NE(text.find(warning), std::string::npos) << text;
  EXPECT_EQ(text.find(warning), text.rfind(warning)) << text;
}

TEST_P(BrokerAdministration, TopicsAreCreatedGrownAndDeleted) {
  EXPECT_EQ(create({"lines", 1, 1}, true), 36);
  EXPECT_EQ(create({"t", 0, 1}), 37);
  EXPECT_EQ(create({"t", 1, 3}), 38);
  EXPECT_EQ(create({"t", -1, -1, {{1, {1}}}}), 39);
  EXPECT_EQ(create({"t", 1, 1, {}, {{"retention", "1"}}}), 40);
  EXPECT_EQ(create({"t", 1, 1}, true), 0);
  EXPECT_EQ(create({"t",
                    -1,
                    -1,
                    {},
                    {{"weir.durability", "memory"},
                     {"retention.ms", "9223372036854775807"},
                     {"leader.replication.throttled.replicas", "*"}}}),
            0);
  const auto grow = [&] {
    return client.call(wire::CreatePartitionsRequest{{{"t", 3}}}).results.at(0).error_code;
  };
  EXPECT_EQ(grow(), 0);
  EXPECT_EQ(grow(), 37);

  const wire::DeleteTopicsRequest by_id{
      .topics = {{std::nullopt, directory->describe_topic("t").value().id}}};
  EXPECT_EQ(client.call(by_id).responses.at(0).name, "t");
  EXPECT_EQ(client.call(by_id).responses.at(0).error_code, 100);
  const auto unknown = client.call(wire::DeleteTopicsRequest{{"line"}}, 5).responses.at(0);
  EXPECT_EQ(unknown.error_code, 3);
  EXPECT_EQ(unknown.error_message, std::nullopt);  // it must not suggest other topics
}

TEST_P(BrokerAdministration, PartitionsAreDescribedInPagesKip966) {
  ASSERT_EQ(create({"a", 3, 1}), 0);
  wire::DescribeTopicPartitionsRequest request{.response_partition_limit = 2};
  const auto first = client.call(request);
  ASSERT_EQ(first.topics.size(), 1);
  EXPECT_EQ(first.topics[0].partitions.size(), 2);
  EXPECT_EQ(first.next_cursor, (wire::DescribeTopicPartitionsResponse::Cursor{"a", 2}));
  request.cursor = wire::DescribeTopicPartitionsRequest::Cursor{"a", 2};
  const auto second = client.call(request);
  EXPECT_EQ(second.topics.at(0).partitions.at(0).partition_index, 2);
  EXPECT_EQ(second.topics.at(1).name, "lines");
  EXPECT_FALSE(second.next_cursor.has_value());
}

TEST_P(BrokerAdministration, ClusterRequestsNeedTheClusterAcls) {
  enforce_acls();
  client = connect("User:eve");
  EXPECT_EQ(client.call(wire::ElectLeadersRequest{}).error_code, 31);
  EXPECT_EQ(client.call(wire::AlterPartitionReassignmentsRequest{}).error_code, 31);
  EXPECT_EQ(client.call(wire::ListPartitionReassignmentsRequest{}).error_code, 31);
  EXPECT_EQ(client.call(wire::DescribeQuorumRequest{}).error_code, 31);
  EXPECT_EQ(client.call(wire::UnregisterBrokerRequest{}).error_code, 31);
  EXPECT_EQ(client.call(wire::DescribeTopicPartitionsRequest{}).topics.size(), 0);
  EXPECT_EQ(client.call(wire::DescribeTopicPartitionsRequest{{{"lines"}}}).topics.at(0).error_code,
            29);
}

TEST_P(BrokerAdministration, LogDirsShowTheSizeOfPartitions) {
  client.produce("lines", batch_of({"a"}));
  const auto dirs = client.call(wire::DescribeLogDirsRequest{}).results;
  EXPECT_EQ(dirs.at(0).topics.at(0).partitions.at(0).partition_size, 69);
}

TEST_P(BrokerAdministration, SettingsAreDescribedAndAltered) {
  EXPECT_EQ(setting(4, "1", "num.partitions").value, "1");
  EXPECT_EQ(setting(2, "lines", "cleanup.policy").config_source, 5);
  EXPECT_EQ(alter("cleanup.policy", 2, "compact"), 0);
  EXPECT_EQ(setting(2, "lines", "cleanup.policy").value, "delete,compact");
  EXPECT_EQ(alter("cleanup.policy", 3, "delete"), 0);
  EXPECT_EQ(setting(2, "lines", "cleanup.policy").value, "compact");
  EXPECT_EQ(alter("retention.ms", 2, "1"), 40);
  EXPECT_EQ(alter("retention.ms", 0, "soon"), 40);

  EXPECT_EQ(alter("weir.restored.ms", 0, "1"), 0);
  client.call(wire::AlterConfigsRequest{{{2, "lines", {{"retention.ms", "5"}}}}});
  EXPECT_EQ(setting(2, "lines", "weir.restored.ms").value, "1");
  EXPECT_EQ(setting(2, "lines", "retention.ms").config_source, 1);
  EXPECT_EQ(setting(2, "lines", "cleanup.policy").value, "delete");
}

TEST_P(BrokerAdministration, TheRecordOfGrowthIsReadOnlyButSurvivesToolsThatReplaceAllSettings) {
  EXPECT_EQ(alter("weir.key.hash", 0, "crc32"), 0);
  EXPECT_EQ(alter("weir.ordered", 0, "true"), 0);
  EXPECT_EQ(client.call(wire::CreatePartitionsRequest{{{"lines", 2}}}).results.at(0).error_code, 0);
  EXPECT_TRUE(setting(2, "lines", "weir.growth").read_only);
  EXPECT_EQ(alter("weir.growth", 0, "1>2:7"), 40);
  const wire::AlterConfigsRequest outdated{
      {{2, "lines", {{"weir.key.hash", "crc32"}, {"weir.growth", std::string(300, 'x')}}}}};
  EXPECT_EQ(client.call(outdated).responses.at(0).error_code, 0);
  EXPECT_THAT(setting(2, "lines", "weir.growth").value.value(), ::testing::StartsWith("1>2:"));
}

TEST_P(BrokerAdministration, AClientWithoutAclsCanDoNothing) {
  EXPECT_EQ(add_acl({2, "lines", 3, "User:eve", "*", 3, 3}), 54);
  enforce_acls();
  client = connect("User:eve");
  EXPECT_EQ(client.call(wire::MetadataRequest{}).topics.size(), 0);
  EXPECT_EQ(topic_of(client, "absent").error_code, 29);
  EXPECT_EQ(client.produce("lines", batch_of({"a"})).error_code, 29);
  EXPECT_EQ(client.fetch(fetch_request("lines", 0)).error_code, 29);
  EXPECT_EQ(create({"t", 1, 1}), 29);
  EXPECT_EQ(alter("retention.ms", 0, "1"), 29);
  EXPECT_EQ(client.call(wire::DeleteTopicsRequest{{"lines"}}, 5).responses.at(0).error_code, 29);
  EXPECT_EQ(client.call(wire::DeleteRecordsRequest{{{"lines", {{0, 0}}}}})
                .topics.at(0)
                .partitions.at(0)
                .error_code,
            29);
  EXPECT_EQ(client.call(wire::JoinGroupRequest{"g"}).error_code, 30);
  EXPECT_EQ(client.call(wire::OffsetFetchRequest{"g"}, 7).error_code, 30);
  EXPECT_EQ(client.call(wire::InitProducerIdRequest{}).error_code, 31);
  EXPECT_EQ(client.call(wire::InitProducerIdRequest{"t", 1000}).error_code, 53);
  EXPECT_EQ(client.call(wire::EndTxnRequest{"t"}).error_code, 53);
  EXPECT_EQ(add_acl({2, "lines", 3, "User:eve", "*", 3, 3}), 31);
  EXPECT_EQ(connect("User:eve", true).produce("lines", batch_of({"a"})).error_code, 0);
}

TEST_P(BrokerAdministration, AclsFollowKafkasRules) {
  enforce_acls();
  const Client alice = connect("User:alice");
  EXPECT_EQ(add_acl({2, "li", 2, "User:alice", "*", 4, 3}), 42);
  ASSERT_EQ(add_acl({2, "li", 4, "User:alice", "*", 4, 3}), 0);        // allow WRITE on a prefix
  ASSERT_EQ(add_acl({2, "*", 3, "User:alice", "10.0.0.8", 3, 3}), 0);  // READ, from another host
  EXPECT_EQ(topic_of(alice, "lines").topic_authorized_operations, (1 << 4) | (1 << 8));
  EXPECT_EQ(alice.call(wire::InitProducerIdRequest{}).error_code, 0);

  ASSERT_EQ(add_acl({2, "lines", 3, "User:*", "10.0.0.7", 4, 2}), 0);  // deny WRITE
  EXPECT_EQ(topic_of(alice, "lines").topic_authorized_operations, 1 << 8);
  EXPECT_EQ(client.call(wire::DescribeAclsRequest{2, "lines", 2, {}, {}, 1, 1}).resources.size(),
            3);
  EXPECT_EQ(client.call(wire::DescribeAclsRequest{2, "lines", 1, {}, {}, 1, 1}).resources.size(),
            1);
  const auto deleted = client.call(wire::DeleteAclsRequest{{{1, {}, 1, {}, {}, 1, 2}}});
  EXPECT_EQ(deleted.filter_results.at(0).matching_acls.size(), 1);
  EXPECT_EQ(alice.produce("lines", batch_of({"a"})).error_code, 0);
}

TEST_P(BrokerAdministration, TheDefaultOpensOnlyResourcesWithoutAnAcl) {
  enforce_acls(true);
  const Client bob = connect("User:bob");
  EXPECT_EQ(topic_of(bob, "lines").error_code, 0);
  ASSERT_EQ(add_acl({2, "lines", 3, "User:alice", "*", 3, 3}), 0);
  EXPECT_EQ(topic_of(bob, "lines").error_code, 29);
}

WEIR_TEST_EACH_DEPLOYMENT(BrokerAdministration);

}  // namespace
}  // namespace weir::log::broker_test
