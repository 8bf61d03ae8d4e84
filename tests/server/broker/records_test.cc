#include "tests/server/broker/broker_fixture.h"
#include "tests/support/hex.h"

#include <weir/runtime/memory_budget.h>

#include <map>

namespace weir::log::broker_test {
namespace {

using ::testing::HasSubstr;
using BrokerRecords = EachDeployment;
using StandaloneRecords = BrokerFixture;

TEST_P(BrokerRecords, ApiVersionsKeepsTopicIdsFromAClientThatCrashesOnThem) {
  const auto versions = client.call(wire::ApiVersionsRequest{"weir-without-topic-ids", "2.8.0"});
  std::map<int, int> newest;
  for (const auto& api : versions.api_keys) {
    EXPECT_LE(api.min_version, api.max_version) << api.api_key;
    newest[api.api_key] = api.max_version;
  }
  EXPECT_EQ(newest.at(0), 7);   // Produce
  EXPECT_EQ(newest.at(1), 11);  // Fetch
  EXPECT_EQ(newest.at(3), 4);   // Metadata
}

TEST_P(BrokerRecords, ApiVersionsListsProduceFromZeroAndFallsBackToVersionZero) {
  const auto versions = client.call(wire::ApiVersionsRequest{"probe", "1.0"});
  EXPECT_EQ(versions.api_keys.at(0), (wire::ApiVersionsResponse::ApiKey{0, 0, 12}));
  EXPECT_EQ(client.call(wire::ApiVersionsRequest{"a b", "1"}).error_code, 42);
  EXPECT_EQ(bytes_of(client.send_frame(18, 99, "?").get().frame),
            weir::testing::from_hex("00000010 00000007 0023 00000001 0012 0000 0004"));
}

TEST_P(BrokerRecords, UnusableRequestsCloseTheConnection) {
  EXPECT_THAT(client.send_frame(0, 2, "").get().close_reason, HasSubstr("key 0 version 2"));
  EXPECT_THAT(client.send_frame(-5, 0, "").get().close_reason, HasSubstr("not supported"));
  EXPECT_THAT(client.send_frame(1, 4, "x").get().close_reason, HasSubstr("malformed Fetch"));
  const std::string long_group = weir::testing::from_hex("00 818002") + std::string(32'768, 'g');
  EXPECT_THAT(client.send_frame(12, 4, long_group).get().close_reason,
              HasSubstr("longer than 32,767"));
  EXPECT_EQ(client.call(wire::SaslHandshakeRequest{"PLAIN"}).error_code, 34);
}

TEST_P(BrokerRecords, PipelinedBatchesKeepTheirOrderAndComeBackWhole) {
  std::vector<Pending<wire::ProduceResponse>> sent;
  sent.reserve(40);
  for (int i = 0; i < 40; ++i) {
    sent.push_back(client.send(produce_request("lines", batch_of({"a", std::to_string(i)}))));
  }
  for (std::size_t i = 0; i < sent.size(); ++i) {
    EXPECT_EQ(sent[i].get().responses.at(0).partition_responses.at(0).base_offset, 2 * i);
  }
  const auto fetched = client.fetch(fetch_request("lines", 79));
  EXPECT_EQ(fetched.high_watermark, 80);
  EXPECT_EQ(fetched.log_start_offset, 0);
  EXPECT_FALSE(fetched.aborted_transactions.has_value());
  EXPECT_EQ(bytes_of(fetched.records.slices).substr(16), batch_of({"a", "39"}).substr(16));
}

TEST_P(BrokerRecords, ProduceWaitsForTheSyncWithoutAThread) {
  ASSERT_EQ(client.produce("lines", batch_of({"a"})).error_code, 0);
  disk.hold_submits(true);
  auto waiting = client.send(produce_request("lines", batch_of({"b"})));
  wire::ProduceRequest hasty = produce_request("lines", batch_of({"c"}));
  hasty.timeout_ms = 1;
  EXPECT_EQ(client.call(hasty).responses.at(0).partition_responses.at(0).error_code, 7);
  EXPECT_FALSE(waiting.is_ready());
  disk.hold_submits(false);
  disk.run_submitted();
  EXPECT_EQ(waiting.get().responses.at(0).partition_responses.at(0).base_offset, 1);
}

TEST_P(BrokerRecords, ProduceErrorsHaveKafkasCodes) {
  create_topic("small", {{"max.message.bytes", "64"}});
  create_topic("table", {{"cleanup.policy", "compact"}});
  const std::string batch = batch_of({"a", "b"});
  std::string damaged = batch;
  damaged.back() = 'x';
  EXPECT_EQ(client.produce("absent", batch).error_code, 3);
  EXPECT_EQ(client.produce("lines", damaged).error_code, 2);
  EXPECT_EQ(client.produce("lines", batch + batch).error_code, 87);
  EXPECT_EQ(client.produce("lines", "").error_code, 87);
  EXPECT_EQ(client.produce("small", batch).error_code, 10);
  EXPECT_EQ(client.produce("__cluster_metadata", batch).error_code, 17);
  const auto keyless = client.produce("table", batch);
  EXPECT_EQ(keyless.error_code, 87);
  EXPECT_EQ(keyless.base_offset, -1);
  EXPECT_EQ(keyless.record_errors.size(), 2);
}

TEST_P(BrokerRecords, AcksZeroGetsNoResponseAndAnErrorClosesTheConnection) {
  wire::ProduceRequest request = produce_request("lines", batch_of({"a"}));
  request.acks = 0;
  const Reply reply = client.send(request).reply.get();
  EXPECT_TRUE(reply.frame.empty() && reply.close_reason.empty());
  request.topic_data[0].name = "absent";
  EXPECT_THAT(client.send(request).reply.get().close_reason, HasSubstr("error code 3"));
}

TEST_P(BrokerRecords, ARetriedBatchGetsItsOriginalOffset) {
  const ProducerId id(client.call(wire::InitProducerIdRequest{}).producer_id);
  const auto send = [&](std::int32_t sequence) {
    return client.produce("lines", batch_of({"a"}, {id, ProducerEpoch(0), sequence}));
  };
  EXPECT_EQ(send(0).base_offset, 0);
  EXPECT_EQ(send(1).base_offset, 1);
  EXPECT_EQ(send(0).base_offset, 0);
  EXPECT_EQ(send(3).error_code, 45);
}

TEST_P(BrokerRecords, ALongPollEndsWithEnoughBytesItsTimeoutOrTheTopic) {
  wire::FetchRequest request = fetch_request("lines", 0);
  request.max_wait_ms = 1;
  EXPECT_EQ(client.fetch(request).records.size_bytes(), 0);

  request.max_wait_ms = 600'000;
  request.min_bytes = 100;  // a batch of one letter has 69 bytes
  auto waiting = client.send(request);
  client.produce("lines", batch_of({"a"}));
  EXPECT_FALSE(waiting.is_ready());
  connect().produce("lines", batch_of({"b"}));
  EXPECT_EQ(waiting.get().responses.at(0).partitions.at(0).records.size_bytes(), 138);

  request.topics[0].partitions[0].fetch_offset = 2;
  waiting = client.send(request);
  client.sync();
  ASSERT_EQ(client.call(wire::DeleteTopicsRequest{{"lines"}}, 5).responses.at(0).error_code, 0);
  EXPECT_EQ(waiting.get().responses.at(0).partitions.at(0).error_code, 6);
  EXPECT_EQ(client.fetch(request).error_code, 3);
  create_topic("lines");
  EXPECT_EQ(client.produce("lines", batch_of({"c"})).base_offset, 0);
}

TEST_P(BrokerRecords, ClosingDropsWaitingFetchesButNotWrites) {
  wire::FetchRequest request = fetch_request("lines", 0);
  request.max_wait_ms = 600'000;
  request.min_bytes = 1000;
  const Client leaving = connect();
  auto dropped = leaving.send(request);
  leaving.send(produce_request("lines", batch_of({"a"})));
  leaving.connection->close();
  EXPECT_THROW(dropped.reply.get(), std::future_error);

  dropped = client.send(request);
  request.min_bytes = 1;
  EXPECT_EQ(client.fetch(request).high_watermark, 1);
  server.reset();
  EXPECT_THROW(dropped.reply.get(), std::future_error);
}

TEST_P(BrokerRecords, OnlyTheFirstBatchOfAResponseExceedsTheLimits) {
  create_topic("other");
  for (const char* topic : {"lines", "lines", "other"}) {
    client.produce(topic, batch_of({"a"}));
  }
  const auto sizes = [&](std::int32_t bytes_max) {
    wire::FetchRequest request = fetch_request("lines", 0);
    request.topics.push_back(fetch_request("other", 0).topics[0]);
    request.max_bytes = bytes_max;
    const auto topics = client.call(request).responses;
    return std::pair(topics.at(0).partitions.at(0).records.size_bytes(),
                     topics.at(1).partitions.at(0).records.size_bytes());
  };
  EXPECT_THAT(sizes(1), ::testing::Pair(69, 0));
  EXPECT_THAT(sizes(206), ::testing::Pair(138, 0));
  EXPECT_THAT(sizes(207), ::testing::Pair(138, 69));
}

TEST_P(BrokerRecords, UnsentResponsesShrinkLaterFetches) {
  restart({.fetch_memory_bytes = 150'000});
  const std::string batch = batch_of({std::string(70'000, 'x')});
  client.produce("lines", batch);
  client.produce("lines", batch);
  Reply unsent = client.send(fetch_request("lines", 0)).reply.get();
  EXPECT_EQ(client.fetch(fetch_request("lines", 0)).records.size_bytes(), batch.size());
  unsent = {};
  client.sync();
  EXPECT_EQ(client.fetch(fetch_request("lines", 0)).records.size_bytes(), 2 * batch.size());
}

TEST_F(StandaloneRecords, AFetchWaitsWhileRecentResponsesTakeHalfOfTheShare) {
  const std::string batch = batch_of({std::string(70'000, 'x')});
  client.produce("lines", batch);
  const MemoryBudget::Limit limit(1 << 20);  // half of the share is less than two batches
  wire::FetchRequest request = fetch_request("lines", 0);
  request.max_wait_ms = 3'600'000;
  const MonotonicTime start = system_clock().monotonic();
  const Reply stalled = client.send(request).reply.get();
  const Reply also_stalled = client.send(request).reply.get();
  auto waiting = client.send(request);
  // A fetch that cannot wait is served.
  EXPECT_EQ(connect().fetch(fetch_request("lines", 0)).records.size_bytes(), batch.size());
  EXPECT_EQ(waiting.get().responses.at(0).partitions.at(0).records.size_bytes(), batch.size());
  EXPECT_GE(system_clock().monotonic() - start, std::chrono::seconds(1));
}

TEST_F(StandaloneRecords, OneFetchTakesASixteenthOfTheShareOr64KiB) {
  const std::string batch = batch_of({std::string(30'000, 'x')});
  for (int i = 0; i < 8; ++i) {
    client.produce("lines", batch);
  }
  const auto batches = [&](std::int64_t budget) {
    const MemoryBudget::Limit limit(budget);
    return client.fetch(fetch_request("lines", 0)).records.size_bytes() / batch.size();
  };
  EXPECT_EQ(batches(64 << 20), 8U);
  EXPECT_EQ(batches(8 << 20), 4U);
  EXPECT_EQ(batches(1 << 20), 2U);
}

TEST_P(BrokerRecords, FetchErrorsHaveKafkasCodes) {
  EXPECT_EQ(client.fetch(fetch_request("lines", 1)).error_code, 1);
  EXPECT_EQ(client.fetch(fetch_request("__cluster_metadata", 0)).error_code, 3);
  wire::FetchRequest request = fetch_request("lines", 0);
  request.topics[0].partitions[0].current_leader_epoch = 1;
  EXPECT_EQ(client.fetch(request).error_code, 75);
  request.session_epoch = 1;
  EXPECT_EQ(client.call(request).error_code, 70);
}

// On a node only an election raises the epoch; tests/cluster/broker covers that.
TEST_F(StandaloneRecords, OffsetsComeWithTheEpochOfTheirRecord) {
  client.produce("lines", batch_of({"a", "b", "c"}));
  ASSERT_TRUE(directory->partition({"lines", PartitionId(0)})
                  .value()
                  ->set_leader_epoch(LeaderEpoch(4))
                  .ok());
  using Found = wire::ListOffsetsResponse::Partition;
  const auto find = [&](Timestamp time) {
    return client.call(wire::ListOffsetsRequest{.topics = {{"lines", {{.timestamp = time}}}}})
        .topics.at(0)
        .partitions.at(0);
  };
  EXPECT_EQ(find(-2), (Found{0, 0, -1, 0, 0}));
  EXPECT_EQ(find(-1), (Found{0, 0, -1, 3, 4}));
  EXPECT_EQ(find(kNow + 5), (Found{0, 0, kNow + 10, 1, 0}));
  EXPECT_EQ(find(kNow + 21), (Found{0, 0, -1, -1, -1}));
  const auto ends =
      client.call(wire::OffsetForLeaderEpochRequest{.topics = {{"lines", {{0, 4, 2}, {0, 3, 2}}}}});
  EXPECT_EQ(ends.topics.at(0).partitions.at(0),
            (wire::OffsetForLeaderEpochResponse::Partition{0, 0, 0, 3}));
  EXPECT_EQ(ends.topics.at(0).partitions.at(1).error_code, 74);
}

TEST_P(BrokerRecords, DeleteRecordsStopsAtTheHighWatermark) {
  client.produce("lines", batch_of({"a", "b", "c"}));
  const auto trim = [&](std::int64_t offset) {
    return client.call(wire::DeleteRecordsRequest{{{"lines", {{0, offset}}}}})
        .topics.at(0)
        .partitions.at(0);
  };
  EXPECT_EQ(trim(2).low_watermark, 2);
  EXPECT_EQ(trim(9).error_code, 1);
}

TEST_P(BrokerRecords, MetricsCountRequestsAndErrors) {
  restart({.metrics = &metrics});
  client.produce("lines", batch_of({"a"}));
  client.produce("absent", batch_of({"a"}));
  EXPECT_THAT(
      metrics.prometheus_text(),
      ::testing::AllOf(HasSubstr("weir_broker_requests_total{api=\"Produce\"} 2\n"),
                       HasSubstr("weir_broker_errors_total{api=\"Produce\",code=\"3\"} 1\n")));
}

WEIR_TEST_EACH_DEPLOYMENT(BrokerRecords);

}  // namespace
}  // namespace weir::log::broker_test
