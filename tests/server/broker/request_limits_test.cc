#include "tests/server/broker/allocation_meter.h"
#include "tests/server/broker/broker_fixture.h"

#include <numeric>

// The answers at the limits of docs/reference/limits.md. Error codes are written as Kafka's numbers.

namespace weir::log::broker_test::request_limits_test {

using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr std::size_t kMiB = 1U << 20U;

template <class Items>
std::vector<int> codes_of(const Items& items) {
  std::vector<int> codes;
  codes.reserve(items.size());
  for (const auto& item : items) {
    codes.push_back(item.error_code);
  }
  return codes;
}

std::string compressed_batch(std::size_t value_bytes, Codec codec = Codec::kZstd) {
  const std::string value(value_bytes, 'v');
  BatchBuilder builder(1024, {.codec = codec});
  builder.append(RecordRef{{}, ByteView(value), kNow, {}});
  return std::string(builder.seal().view());
}

struct RequestLimits : EachDeployment {
  std::vector<int> produce(const std::string& topic, const std::string& batch,
                           const std::vector<std::int32_t>& partitions) const {
    wire::ProduceRequest request{.acks = -1, .timeout_ms = 60'000, .topic_data = {{topic, {}}}};
    for (const std::int32_t index : partitions) {
      request.topic_data[0].partition_data.push_back({index, {{slice_of(batch)}}});
    }
    return codes_of(client.call(request).responses.at(0).partition_responses);
  }
  std::vector<int> create(const std::vector<wire::CreateTopicsRequest::Topic>& topics,
                          bool validate_only) const {
    return codes_of(client.call(wire::CreateTopicsRequest{topics, 30'000, validate_only}).topics);
  }
};

TEST_P(RequestLimits, ElectLeadersDoesNotCopyALongNameForEachPartition) {
  restart({.authorizes = true, .super_users = {"User:admin"}});
  wire::ElectLeadersRequest request;
  auto& topic = request.topic_partitions.emplace().emplace_back();
  topic.topic.assign(32'767, 't');
  topic.partitions.resize(249'000);
  std::iota(topic.partitions.begin(), topic.partitions.end(), 0);
  for (const auto& [principal, code] : {std::pair("User:eve", 31), std::pair("User:admin", 3)}) {
    const AllocationMeter meter(256 * kMiB);
    const auto response = connect(principal).call(request);
    const auto& results = response.replica_election_results.at(0).partition_result;
    ASSERT_EQ(results.size(), 249'000);
    EXPECT_EQ(results.back().error_code, code);
  }
}

TEST_P(RequestLimits, ARequestCreatesAtMost10000Partitions) {
  EXPECT_THAT(create({{"a", 6000, 1}, {"b", 4000, 1}}, true), ElementsAre(0, 0));
  EXPECT_THAT(create({{"a", 6000, 1}, {"b", 4001, 1}}, true), ElementsAre(44, 44));
  EXPECT_THAT(create({{"a", 1, 1}, {"b", 100'000, 1}}, false), ElementsAre(44, 44));
  EXPECT_THAT(create({{"a", INT32_MAX, 1}, {"b", INT32_MIN, 1}}, false), ElementsAre(44, 44));
  EXPECT_EQ(directory->list_topics().size(), 1);

  create_topic("other");
  const auto grow = [&](std::int32_t count) {
    const wire::CreatePartitionsRequest request{{{"lines", 5001}, {"other", count}}, 30'000, true};
    return codes_of(client.call(request).results);
  };
  EXPECT_THAT(grow(5001), ElementsAre(0, 0));
  EXPECT_THAT(grow(5002), ElementsAre(44, 44));
  EXPECT_THAT(grow(100'001), ElementsAre(0, 37));
}

TEST_P(RequestLimits, MetadataCreatesAtMost100Topics) {
  restart({.auto_create_topics = true});
  wire::MetadataRequest request;
  request.topics.emplace();
  for (int i = 0; i < 101; ++i) {
    request.topics->push_back({.name = fmt::format("t{}", i)});
  }
  EXPECT_EQ(client.call(request).topics.at(100).error_code, 5);
  EXPECT_FALSE(directory->describe_topic("t100").ok());
  EXPECT_TRUE(
      net_testing::eventually([&] { return client.call(request).topics.at(100).error_code == 0; }));
}

TEST_P(RequestLimits, TheBatchesOfARequestShareADecompressionBudget) {
  create_topic("three", {}, 3);
  EXPECT_THAT(produce("three", compressed_batch(7 * kMiB), {0, 1, 2}), ElementsAre(0, 0, 7));
  EXPECT_THAT(produce("three", compressed_batch(7 * kMiB), {2}), ElementsAre(0));
  EXPECT_THAT(produce("three", compressed_batch(20 * kMiB), {0, 1}), ElementsAre(10, 7));

  const std::string large = compressed_batch(20 * kMiB);
  EXPECT_THAT(client.produce("lines", large).error_message.value(), HasSubstr("max.message.bytes"));
  create_topic("large", {{"max.message.bytes", "30000000"}});
  EXPECT_EQ(client.produce("large", large).error_code, 0);
  create_topic("converted", {{"compression.type", "lz4"}});
  EXPECT_EQ(client.produce("converted", large).error_code, 10);
}

TEST_P(RequestLimits, TheDecompressionBudgetGrowsWithTheRequest) {
  // Snappy compresses this about 20 times, gzip and LZ4 more than 200 times.
  EXPECT_EQ(client.produce("lines", compressed_batch(18 * kMiB, Codec::kSnappy)).error_code, 0);
  EXPECT_EQ(client.produce("lines", compressed_batch(20 * kMiB, Codec::kGzip)).error_code, 10);
  EXPECT_EQ(client.produce("lines", compressed_batch(32 * kMiB, Codec::kLz4)).error_code, 10);
}

TEST_P(RequestLimits, RepetitionsAreRefused) {
  EXPECT_THAT(produce("lines", batch_of({"a"}), {0, 0}), ElementsAre(0, 42));
  EXPECT_EQ(client.fetch(fetch_request("lines", 0)).high_watermark, 1);
  const wire::DeleteRecordsRequest trim{{{"lines", {{0, 0}, {0, 1}}}}};
  EXPECT_THAT(codes_of(client.call(trim).topics.at(0).partitions), ElementsAre(0, 42));
  const wire::DeleteTopicsRequest remove{
      .topics = {{"lines", {}}, {std::nullopt, directory->describe_topic("lines").value().id}}};
  EXPECT_THAT(codes_of(client.call(remove).responses), ElementsAre(0, 42));
}

TEST_P(RequestLimits, AtMost100UnknownOrRepeatedPartitionsReachTheController) {
  std::vector<std::int32_t> indexes(102, 0);
  indexes[0] = 1;
  wire::ElectLeadersRequest elect{.timeout_ms = 30'000};
  elect.topic_partitions.emplace().push_back({"lines", indexes});
  const auto elected = client.call(elect).replica_election_results.at(0).partition_result;
  EXPECT_EQ(elected.at(0).error_code, 3);
  EXPECT_EQ(elected.at(100).error_code, 84);
  EXPECT_EQ(elected.at(101).error_code, 42);

  wire::AlterPartitionReassignmentsRequest move{30'000, {{"lines", {}}}};
  for (const std::int32_t index : indexes) {
    move.topics[0].partitions.push_back({index, NodeIds{2}});
  }
  const auto moved = client.call(move).responses.at(0).partitions;
  EXPECT_EQ(moved.at(0).error_code, 3);
  EXPECT_EQ(moved.at(100).error_code, 39);
  EXPECT_EQ(moved.at(101).error_code, 42);
}

TEST_P(RequestLimits, TheLastOffsetOfARepeatedPartitionIsCommitted) {
  await_coordinators();
  const wire::OffsetCommitRequest commit{"g", -1, "", -1, {}, {{"lines", {{0, 9}, {0, 4}}}}};
  EXPECT_THAT(codes_of(client.call(commit).topics.at(0).partitions), ElementsAre(0, 0));
  const auto fetched = client.call(wire::OffsetFetchRequest{"g"}, 7);
  EXPECT_EQ(fetched.topics.at(0).partitions.at(0).committed_offset, 4);
  EXPECT_THAT(codes_of(client.call(wire::DeleteGroupsRequest{{"g", "g"}}).results), ElementsAre(0));
}

TEST_P(RequestLimits, ACommitThatRepeatsALongGroupIdIsRefused) {
  await_coordinators();
  create_topic("wide", {}, 40);
  wire::OffsetCommitRequest commit{std::string(32'000, 'g'), -1, "", -1, {}, {{"wide", {}}}};
  for (std::int32_t index = 0; index < 40; ++index) {
    commit.topics[0].partitions.push_back({index, 1});
  }
  EXPECT_THAT(codes_of(client.call(commit).topics.at(0).partitions), Each(28));
}

TEST_P(RequestLimits, ValidationGivesTheErrorOfTheChange) {
  await_coordinators();
  client.call(wire::OffsetCommitRequest{"g", -1, "", -1, {}, {{"lines", {{0, 1}}}}});
  create_topic("a.b");
  for (const bool validates : {true, false}) {
    SCOPED_TRACE(validates);
    EXPECT_THAT(create({{"a_b", 1, 1}, {"a.b", 1, 3}, {"__cluster_metadata", 1, 1}}, validates),
                ElementsAre(17, 36, 17));
    const wire::IncrementalAlterConfigsRequest alter{
        {{2, "lines", {{"no.such.setting", 1, std::nullopt}}},
         {2, "__consumer_offsets", {{"weir.durability", 0, "memory"}}}},
        validates};
    EXPECT_THAT(codes_of(client.call(alter).responses), ElementsAre(40, 40));
    const wire::CreatePartitionsRequest grow{{{"__consumer_offsets", 2}}, 30'000, validates};
    EXPECT_THAT(codes_of(client.call(grow).results), ElementsAre(17));
  }
}

WEIR_TEST_EACH_DEPLOYMENT(RequestLimits);

using StandaloneLimits = BrokerFixture;

// Release 0.2 created topics of this size on request, and the embedded API still does.
TEST_F(StandaloneLimits, DescribingALargeTopicDoesNotOpenItsPartitions) {
  create_topic("wide", {}, 12'000);
  const AllocationMeter meter(1024 * kMiB);
  EXPECT_EQ(client.call(wire::MetadataRequest{}).topics.at(1).partitions.size(), 12'000);
  EXPECT_EQ(
      client.call(wire::DescribeLogDirsRequest{}).results.at(0).topics.at(1).partitions.size(),
      12'000);
  // An open partition alone keeps more than this (docs/performance.md).
  EXPECT_LT(meter.bytes(), 12'000 * 3000);
  EXPECT_EQ(client.produce("wide", batch_of({"a"})).error_code, 0);
}

TEST_F(StandaloneLimits, MetadataHasTheEpochOfAPartitionThatIsAheadOfTheMetadataLog) {
  client.produce("lines", batch_of({"a"}));
  ASSERT_TRUE(directory->partition({"lines", PartitionId(0)})
                  .value()
                  ->set_leader_epoch(LeaderEpoch(4))
                  .ok());
  EXPECT_EQ(client.call(wire::MetadataRequest{}).topics.at(0).partitions.at(0).leader_epoch, 4);
}

TEST_F(StandaloneLimits, ACommitThatDoesNotFitIntoABatchIsAnError) {
  create_topic("wide", {}, 2200);
  std::vector<PartitionOffset> offsets;
  offsets.reserve(2200);
  for (std::int32_t index = 0; index < 2200; ++index) {
    offsets.emplace_back(TopicPartition{"wide", PartitionId(index)}, CommittedOffset{Offset(1)});
  }
  DirectoryGroups& stored = directory->groups();
  const GroupIdentity who{std::string(32'000, 'g'), -1, "", {}};
  EXPECT_EQ(stored.commit(who, offsets).error().code(), Errc::kRecordTooLarge);
  const TransactionalCommit request{"tx", {ProducerId(1), ProducerEpoch(0)}, who, offsets};
  EXPECT_EQ(stored.commit_in_transaction(request).error().code(), Errc::kRecordTooLarge);
  EXPECT_TRUE(stored.all_committed(who.group).value().empty());
  offsets.resize(1);
  EXPECT_EQ(stored.commit({std::string(32'768, 'g'), -1, "", {}}, offsets).error().code(),
            Errc::kInvalidArgument);
  EXPECT_TRUE(stored.commit(who, offsets).ok());
}

struct ThrowingClock : weir::testing::ManualClock {
  MonotonicTime monotonic() const override {
    if (throws.exchange(false)) {
      throw std::bad_alloc();
    }
    return ManualClock::monotonic();
  }
  mutable std::atomic<bool> throws = false;
};

TEST(BrokerFailure, AHandlerThatThrowsClosesOnlyItsConnection) {
  const ThrowingClock clock;
  const BrokerHost host(Deployment::kStandalone, &clock);
  const Client failing = host.connect();
  wire::FetchRequest fetch = fetch_request("lines", 0);
  fetch.max_wait_ms = 600'000;
  auto waiting = failing.send(fetch);
  failing.sync();
  clock.throws = true;
  auto thrown = failing.send(wire::DescribeQuorumRequest{{{"__cluster_metadata", {{0}}}}});
  auto queued = failing.send(produce_request("lines", batch_of({"a"})));
  EXPECT_THAT(thrown.reply.get().close_reason, HasSubstr("failed to handle a request"));
  EXPECT_NE(waiting.reply.get().close_reason, "");
  EXPECT_NE(queued.reply.get().close_reason, "");
  EXPECT_NE(failing.send(fetch).reply.get().close_reason, "");
  EXPECT_EQ(host.client.produce("lines", batch_of({"b"})).base_offset, 0);
}

}  // namespace weir::log::broker_test::request_limits_test
