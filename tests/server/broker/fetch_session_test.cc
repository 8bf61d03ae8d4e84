#include "log/server/broker/fetch_session.h"

#include "tests/server/broker/broker_fixture.h"

// Topic IDs, fetch sessions and the named offsets of ListOffsets.

namespace weir::log::broker_test::fetch_session_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Positions = std::map<std::int32_t, std::int64_t>;

struct BrokerFetching : EachDeployment {
  BrokerFetching() { create_topic("wide", {}, 3); }

  Uuid id_of(const std::string& name) const { return directory->describe_topic(name)->id; }
  static wire::MetadataResponse::Topic metadata_by_id(const Client& asking, const Uuid& id) {
    wire::MetadataRequest request;
    request.topics.emplace().push_back({.topic_id = id});
    return asking.call(request, 12).topics.at(0);
  }
  void write(std::int32_t partition, const std::string& batch = batch_of({"a"})) const {
    wire::ProduceRequest request = produce_request("wide", batch);
    request.topic_data[0].partition_data[0].index = partition;
    ASSERT_EQ(client.call(request).responses.at(0).partition_responses.at(0).error_code, 0);
  }
  wire::FetchRequest request_of(std::int32_t epoch, const Positions& positions) const {
    wire::FetchRequest request{
        .min_bytes = 1, .max_bytes = 1 << 20, .session_id = session, .session_epoch = epoch};
    for (const auto& [index, offset] : positions) {
      request.topics.push_back(
          {"wide",
           wide,
           {{.partition = index, .fetch_offset = offset, .partition_max_bytes = 999}}});
    }
    return request;
  }
  // The partitions of the response, in its order.
  std::vector<int> fetch(const wire::FetchRequest& request, bool only_with_records = false) {
    const wire::FetchResponse response = client.call(request, 18);
    EXPECT_EQ(response.error_code, 0);
    session = response.session_id;
    std::vector<int> indexes;
    for (const auto& topic : response.responses) {
      EXPECT_EQ(topic.topic_id, wide);
      for (const auto& partition : topic.partitions) {
        if (!only_with_records || partition.records.size_bytes() > 0) {
          indexes.push_back(partition.partition_index);
        }
      }
    }
    return indexes;
  }
  wire::ListOffsetsResponse::Partition offset_of(Timestamp time, std::int16_t version = 11) const {
    const wire::ListOffsetsRequest request{.topics = {{"wide", {{.timestamp = time}}}}};
    return client.call(request, version).topics.at(0).partitions.at(0);
  }
  void SetUp() override { wide = id_of("wide"); }

  Uuid wide;
  std::int32_t session = 0;
};

TEST_P(BrokerFetching, ARecreatedTopicIsNotFoundByItsOldId) {
  const auto fetch_error = [&](const Client& asking) {
    return asking.call(request_of(-1, {{0, 0}}), 13).responses.at(0).partitions.at(0).error_code;
  };
  EXPECT_EQ(metadata_by_id(client, wide).name, "wide");
  EXPECT_EQ(metadata_by_id(client, wide).partitions.size(), 3U);
  EXPECT_EQ(fetch_error(client), 0);
  ASSERT_EQ(client.call(wire::DeleteTopicsRequest{{"wide"}}, 5).responses.at(0).error_code, 0);
  create_topic("wide");
  EXPECT_EQ(fetch_error(client), 100);
  EXPECT_EQ(metadata_by_id(client, wide), (wire::MetadataResponse::Topic{100, std::nullopt, wide}));
  wide = client.call(wire::MetadataRequest{}, 10).topics.at(1).topic_id;
  EXPECT_EQ(wide, id_of("wide"));
  EXPECT_EQ(fetch_error(client), 0);

  restart({.authorizes = true, .super_users = {"User:admin"}});
  const Client eve = connect("User:eve");
  EXPECT_EQ(fetch_error(eve), 29);
  EXPECT_EQ(metadata_by_id(eve, wide), (wire::MetadataResponse::Topic{29, std::nullopt, wide}));
}

TEST_P(BrokerFetching, AnIncrementalResponseHasOnlyNews) {
  EXPECT_THAT(fetch(request_of(0, {{0, 0}, {1, 0}})), ElementsAre(0, 1));
  ASSERT_GT(session, 0);
  EXPECT_THAT(fetch(request_of(1, {})), IsEmpty());
  write(1);
  EXPECT_THAT(fetch(request_of(2, {}), true), ElementsAre(1));
  EXPECT_THAT(fetch(request_of(3, {{1, 1}, {2, 0}})), ElementsAre(2));

  wire::FetchRequest request = request_of(4, {});
  request.forgotten_topics_data = {{"", wide, {0}}};
  request.max_wait_ms = 600'000;
  auto waiting = client.send(request, 18);
  write(0);
  EXPECT_FALSE(waiting.is_ready());
  write(2);
  const auto partitions = waiting.get().responses.at(0).partitions;
  ASSERT_EQ(partitions.size(), 1U);
  EXPECT_EQ(partitions[0].partition_index, 2);

  // An error is repeated.
  EXPECT_THAT(fetch(request_of(5, {{2, 9}})), ElementsAre(2));
  EXPECT_THAT(fetch(request_of(6, {})), ElementsAre(2));
}

TEST_P(BrokerFetching, ASmallResponseStarvesNoPartitionOfASession) {
  for (const std::int32_t index : {0, 1, 2}) {
    write(index);
  }
  std::vector<int> served;
  for (std::int32_t epoch = 0; epoch < 4; ++epoch) {
    auto request = request_of(epoch, epoch == 0 ? Positions{{0, 0}, {1, 0}, {2, 0}} : Positions());
    request.max_bytes = 1;
    served.push_back(fetch(request, true).at(0));
  }
  EXPECT_THAT(served, ElementsAre(0, 1, 2, 0));
}

TEST_P(BrokerFetching, ASessionChecksItsEpochAndEnds) {
  fetch(request_of(0, {{0, 0}}));
  EXPECT_EQ(client.call(request_of(2, {}), 18).error_code, 71);
  EXPECT_EQ(client.call(request_of(1, {}), 12).error_code, 106);
  EXPECT_EQ(connect().call(request_of(1, {}), 18).error_code, 70);
  EXPECT_EQ(client.call(request_of(1, {}), 18).session_id, session);
  EXPECT_EQ(client.call(request_of(-1, {}), 18).session_id, 0);
  EXPECT_EQ(client.call(request_of(2, {}), 18).error_code, 70);
}

TEST_P(BrokerFetching, ListOffsetsFindsTheLargestTimestampThatIsLeft) {
  using Found = wire::ListOffsetsResponse::Partition;
  EXPECT_EQ(offset_of(-3), (Found{0, 0, -1, -1, -1}));
  write(0, batch_of({"a", "b", "c", "d"}));
  EXPECT_EQ(offset_of(-3), (Found{0, 0, kNow + 30, 3, 0}));
  write(0, batch_of({"e", "f", "g"}));
  write(0, batch_of({"h", "i", "j"}));
  write(0);
  EXPECT_EQ(offset_of(-3), (Found{0, 0, kNow + 30, 3, 0}));
  client.call(wire::DeleteRecordsRequest{{{"wide", {{0, 4}}}}, 60'000});
  EXPECT_EQ(offset_of(-3), (Found{0, 0, kNow + 20, 6, 0}));

  EXPECT_EQ(offset_of(-4), (Found{0, 0, -1, 4, 0}));
  EXPECT_EQ(offset_of(-5), (Found{0, 0, -1, -1, -1}));
  EXPECT_EQ(offset_of(-6), (Found{0, 0, -1, -1, -1}));
  EXPECT_EQ(offset_of(-3, 6).error_code, 35);
  EXPECT_EQ(offset_of(-6, 10).error_code, 35);
  EXPECT_EQ(offset_of(-7).error_code, 35);
}

WEIR_TEST_EACH_DEPLOYMENT(BrokerFetching);

TEST(FetchSessionBudget, DeclinesASessionAndDropsOneThatGrows) {
  using broker::FetchSession;
  const auto budget = std::make_shared<broker::FetchSessionBudget>();
  budget->bytes_max = 2000;
  const auto enter = [&](std::shared_ptr<FetchSession>& slot, std::int32_t epoch, int partitions) {
    wire::FetchRequest request{.session_id = 1, .session_epoch = epoch, .topics = {{"t"}}};
    for (int index = 0; index < partitions; ++index) {
      request.topics[0].partitions.push_back({index});
    }
    return FetchSession::enter(request, false, budget, slot).error_code;
  };
  std::shared_ptr<FetchSession> first;
  std::shared_ptr<FetchSession> second;
  EXPECT_EQ(enter(first, 0, 8), 0);
  EXPECT_NE(first, nullptr);
  EXPECT_EQ(enter(second, 0, 8), 0);
  EXPECT_EQ(second, nullptr);
  EXPECT_EQ(enter(first, 1, 9), 0);
  EXPECT_EQ(enter(first, 2, 20), 70);
  EXPECT_EQ(budget->bytes.load(), 0U);
}

}  // namespace
}  // namespace weir::log::broker_test::fetch_session_test
