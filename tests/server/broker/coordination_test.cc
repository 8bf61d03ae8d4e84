#include "log/coordinator/group/consumer_protocol.h"
#include "tests/server/broker/broker_fixture.h"

namespace weir::log::broker_test {
namespace {

struct BrokerCoordination : EachDeployment {
  BrokerCoordination() { await_coordinators(); }

  static wire::JoinGroupRequest join_request(const std::string& member_id) {
    return {"g",
            45'000,
            60'000,
            member_id,
            {},
            "consumer",
            {{"range", {encode_subscription({.topics = {"lines"}})}}}};
  }
  static std::string new_member_id(const Client& member) {
    const auto refused = member.call(join_request(""));
    EXPECT_EQ(refused.error_code, 79);
    return refused.member_id;
  }
  // Makes the client the only member of generation 1.
  static std::string join_alone(const Client& member) {
    std::string id = new_member_id(member);
    EXPECT_EQ(member.call(join_request(id)).generation_id, 1);
    const wire::SyncGroupRequest request{"g", 1, id, {}, {}, {}, {{id, {"all"}}}};
    EXPECT_EQ(member.call(request).assignment.data, "all");
    return id;
  }
  int commit(std::int32_t generation, const std::string& member_id,
             const std::string& metadata = "note") const {
    const wire::OffsetCommitRequest request{"g", generation, member_id,
                                            -1,  {},         {{"lines", {{0, 5, 3, metadata}}}}};
    return client.call(request).topics.at(0).partitions.at(0).error_code;
  }
  wire::OffsetFetchResponse::Partition committed() const {
    const wire::OffsetFetchRequest request{"g", {{{"lines", {0}}}}, {}, true};
    return client.call(request, 7).topics.at(0).partitions.at(0);
  }

  // While a node writes the markers of a transaction, clients retry on CONCURRENT_TRANSACTIONS.
  template <class Request>
  int code_after_markers(const Request& request) const {
    int code = 0;
    net_testing::eventually([&] {
      code = client.call(request).error_code;
      return cluster == nullptr || code != 51;
    });
    return code;
  }
  void init_producer() {
    const auto given = client.call(wire::InitProducerIdRequest{"t", 60'000});
    ASSERT_EQ(given.error_code, 0);
    producer = given.producer_id;
    epoch = given.producer_epoch;
  }
  int add_partition(std::int16_t version = 3) const {
    return client
        .call(wire::AddPartitionsToTxnRequest{"t", producer, epoch, {{"lines", {0}}}}, version)
        .results_by_topic_v3_and_below.at(0)
        .results_by_partition.at(0)
        .partition_error_code;
  }
  int write(std::int32_t sequence) const {
    return client
        .produce("lines",
                 batch_of({"a"}, {ProducerId(producer), ProducerEpoch(epoch), sequence, true}), "t")
        .error_code;
  }
  int end(bool commits) const {
    return code_after_markers(wire::EndTxnRequest{"t", producer, epoch, commits});
  }

  std::int64_t producer = -1;
  std::int16_t epoch = -1;
};

TEST_P(BrokerCoordination, ARemoteAndAnInProcessMemberShareAGroup) {
  if (cluster != nullptr) {
    GTEST_SKIP() << "the members of a node's process are remote too";
  }
  const std::string first = join_alone(client);
  std::promise<JoinGroupAnswer> local;
  ASSERT_TRUE(
      directory->groups()
          .join({.group = "g", .protocols = {{"range", "local"}}, .requires_known_id = false},
                [&](const JoinGroupAnswer& answer) { local.set_value(answer); })
          .ok());
  EXPECT_EQ(client.call(wire::HeartbeatRequest{"g", 1, first}).error_code, 27);
  const auto joined = client.call(join_request(first));
  EXPECT_EQ(joined.leader, first);
  EXPECT_EQ(joined.members.size(), 2);
  EXPECT_EQ(local.get_future().get().generation, 2);
}

TEST_P(BrokerCoordination, AFollowerWaitsForItsAssignmentAndCommitsAreValidated) {
  const std::string first = join_alone(client);
  const Client other = connect();
  const std::string second = new_member_id(other);
  auto joining = other.send(join_request(second));
  other.sync();
  EXPECT_FALSE(joining.is_ready());
  client.call(join_request(first));
  EXPECT_EQ(joining.get().generation_id, 2);
  auto syncing = other.send(wire::SyncGroupRequest{"g", 2, second});
  EXPECT_EQ(commit(2, first), 27);
  client.call(wire::SyncGroupRequest{"g", 2, first, {}, {}, {}, {{second, {"half"}}}});
  EXPECT_EQ(syncing.get().assignment.data, "half");

  EXPECT_EQ(commit(1, first), 22);
  EXPECT_EQ(commit(2, "stranger"), 25);
  EXPECT_EQ(commit(-1, ""), 25);
  EXPECT_EQ(commit(2, first, std::string(4097, 'm')), 12);
  EXPECT_EQ(committed(), (wire::OffsetFetchResponse::Partition{0, -1, -1, "", 0}));
  EXPECT_EQ(commit(2, first), 0);
  EXPECT_EQ(committed(), (wire::OffsetFetchResponse::Partition{0, 5, 3, "note", 0}));
  const auto all = client.call(wire::OffsetFetchRequest{.groups = {{"g", std::nullopt}}});
  EXPECT_EQ(all.groups.at(0).topics.at(0).partitions.at(0).committed_offset, 5);
}

TEST_P(BrokerCoordination, OnlyAnAttachedMemberLeavesWithItsConnection) {
  const Client attached = connect("User:local", true);
  join_alone(attached);
  Client remote = connect();
  const std::string id = new_member_id(remote);
  auto joining = remote.send(join_request(id));
  remote.sync();
  attached.connection->close();
  EXPECT_EQ(joining.get().members.size(), 1);  // the clock stands still, so no session timed out

  remote = {};
  client.sync();
  EXPECT_EQ(client.call(wire::HeartbeatRequest{"g", 2, id}).error_code, 0);
}

TEST_P(BrokerCoordination, ToolsDescribeAndDeleteGroups) {
  const std::string id = join_alone(client);
  ASSERT_EQ(commit(1, id), 0);
  const auto groups = client.call(wire::DescribeGroupsRequest{{"g", "absent"}}).groups;
  EXPECT_EQ(groups.at(0).protocol_data, "range");
  EXPECT_EQ(groups.at(0).members.at(0).client_host, "/10.0.0.7");
  EXPECT_EQ(groups.at(1).group_state, "Dead");
  EXPECT_EQ(client.call(wire::ListGroupsRequest{{"stable"}}).groups.size(), 1);
  EXPECT_EQ(client.call(wire::ListGroupsRequest{{"Empty"}}).groups.size(), 0);
  const wire::OffsetDeleteRequest forget{"g", {{"lines", {{0}}}}};
  const auto remove = [&] {
    return client.call(wire::DeleteGroupsRequest{{"g"}}).results.at(0).error_code;
  };
  EXPECT_EQ(client.call(forget).topics.at(0).partitions.at(0).error_code, 86);
  EXPECT_EQ(remove(), 68);

  EXPECT_EQ(client.call(wire::LeaveGroupRequest{"g", id}, 1).error_code, 0);
  EXPECT_EQ(client.call(forget).topics.at(0).partitions.at(0).error_code, 0);
  EXPECT_EQ(committed().committed_offset, -1);
  EXPECT_EQ(remove(), 0);
  EXPECT_EQ(remove(), 69);
}

TEST_P(BrokerCoordination, TheFirstWriteOfATransactionIsVerified) {
  init_producer();
  EXPECT_EQ(write(0), 48);
  ASSERT_EQ(add_partition(), 0);
  EXPECT_EQ(write(0), 0);
  EXPECT_EQ(end(true), 0);
  EXPECT_EQ(end(true), 0);
  EXPECT_EQ(end(false), 48);
  EXPECT_EQ(write(1), 48);
}

TEST_P(BrokerCoordination, AnAbortWakesReadCommittedFetches) {
  init_producer();
  ASSERT_EQ(add_partition(), 0);
  wire::FetchRequest request = fetch_request("lines", 0);
  request.isolation_level = 1;
  request.max_wait_ms = 600'000;
  auto waiting = client.send(request);
  ASSERT_EQ(write(0), 0);
  EXPECT_EQ(client.call(wire::ListTransactionsRequest{{"Ongoing"}}).transaction_states.size(), 1);
  EXPECT_FALSE(waiting.is_ready());
  ASSERT_EQ(end(false), 0);
  const auto fetched = waiting.get().responses.at(0).partitions.at(0);
  EXPECT_EQ(fetched.last_stable_offset, 2);
  EXPECT_THAT(fetched.aborted_transactions.value(),
              ::testing::ElementsAre(wire::FetchResponse::AbortedTransaction{producer, 0}));
}

TEST_P(BrokerCoordination, AFencedProducerGetsTheCodeOfItsVersion) {
  EXPECT_EQ(add_partition(), 49);
  EXPECT_EQ(client.call(wire::InitProducerIdRequest{"t", 900'001}).error_code, 50);
  init_producer();
  ASSERT_EQ(add_partition(), 0);
  ASSERT_EQ(write(0), 0);
  ASSERT_EQ(code_after_markers(wire::InitProducerIdRequest{"t", 60'000}), 0);
  EXPECT_EQ(write(1), 47);
  EXPECT_EQ(add_partition(0), 47);
  EXPECT_EQ(add_partition(2), 90);
  EXPECT_EQ(end(true), 90);
}

TEST_P(BrokerCoordination, TransactionalOffsetsAreUnstableUntilTheCommit) {
  const std::string id = join_alone(client);
  init_producer();
  const auto send_offsets = [&](std::int32_t generation) {
    const wire::TxnOffsetCommitRequest request{"t",        "g", producer, epoch,
                                               generation, id,  {},       {{"lines", {{0, 9}}}}};
    return client.call(request).topics.at(0).partitions.at(0).error_code;
  };
  EXPECT_EQ(send_offsets(1), 48);
  ASSERT_EQ(client.call(wire::AddOffsetsToTxnRequest{"t", producer, epoch, "g"}).error_code, 0);
  EXPECT_EQ(send_offsets(2), 22);
  EXPECT_EQ(send_offsets(1), 0);
  EXPECT_EQ(committed().error_code, 88);
  ASSERT_EQ(end(true), 0);
  if (cluster != nullptr) {
    net_testing::eventually([&] { return committed().error_code != 88; });
  }
  EXPECT_EQ(committed().committed_offset, 9);
}

WEIR_TEST_EACH_DEPLOYMENT(BrokerCoordination);

}  // namespace
}  // namespace weir::log::broker_test
