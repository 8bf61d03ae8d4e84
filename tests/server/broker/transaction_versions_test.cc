#include "tests/server/broker/broker_fixture.h"

// Transaction version 2, delayed requests of older clients, and the requests of kafka-transactions.
// The error codes are those of Kafka 4.3.1.

namespace weir::log::broker_test::transaction_versions_test {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

struct BrokerTransactions : EachDeployment {
  BrokerTransactions() {
    await_coordinators();
    const auto given = client.call(wire::InitProducerIdRequest{"t", 600'000});
    producer = given.producer_id;
    epoch = given.producer_epoch;
  }

  // While a node writes the markers of a transaction, clients retry on CONCURRENT_TRANSACTIONS.
  template <class Ask>
  static auto after_markers(const Ask& ask) {
    decltype(ask()) result;
    net_testing::eventually([&] { return (result = ask()).error_code != 51; });
    return result;
  }
  int write(std::int32_t sequence, std::int16_t version = 12) const {
    wire::ProduceRequest request = produce_request(
        "lines", batch_of({"a"}, {ProducerId(producer), ProducerEpoch(epoch), sequence, true}));
    request.transactional_id = "t";
    return after_markers([&] {
             return client.call(request, version).responses.at(0).partition_responses.at(0);
           })
        .error_code;
  }
  int add_partition() const {
    int code = 0;
    net_testing::eventually([&] {
      code = client.call(wire::AddPartitionsToTxnRequest{"t", producer, epoch, {{"lines", {0}}}})
                 .results_by_topic_v3_and_below.at(0)
                 .results_by_partition.at(0)
                 .partition_error_code;
      return code != 51;
    });
    return code;
  }
  wire::EndTxnResponse end(bool commits, std::int16_t version = 5) const {
    return after_markers(
        [&] { return client.call(wire::EndTxnRequest{"t", producer, epoch, commits}, version); });
  }
  // Waits until the last stable offset is `offset`, and returns where the aborted transactions begin.
  std::vector<std::int64_t> aborted_below(std::int64_t offset) const {
    wire::FetchRequest request = fetch_request("lines", 0);
    request.isolation_level = 1;
    EXPECT_TRUE(net_testing::eventually(
        [&] { return client.fetch(request).last_stable_offset == offset; }));
    std::vector<std::int64_t> firsts;
    const wire::FetchResponse::Partition fetched = client.fetch(request);
    for (const auto& aborted : fetched.aborted_transactions.value()) {
      firsts.push_back(aborted.first_offset);
    }
    return firsts;
  }
  std::vector<std::string> listed(std::int64_t duration_ms, const std::string& pattern) const {
    const auto response = client.call(wire::ListTransactionsRequest{{}, {}, duration_ms, pattern});
    std::vector<std::string> ids;
    ids.reserve(response.transaction_states.size());
    for (const auto& state : response.transaction_states) {
      ids.push_back(state.transactional_id);
    }
    return ids;
  }

  std::int64_t producer = -1;
  std::int16_t epoch = -1;
};

TEST_P(BrokerTransactions, ApiVersionsFinalizesVersion2) {
  const auto response = client.call(wire::ApiVersionsRequest{"test", "1"}, 4);
  EXPECT_GE(response.finalized_features_epoch, 0);
  EXPECT_THAT(response.finalized_features,
              Contains(wire::ApiVersionsResponse::FinalizedFeature{"transaction.version", 2, 2}));
  EXPECT_THAT(response.supported_features,
              Contains(wire::ApiVersionsResponse::SupportedFeature{"transaction.version", 0, 2}));
  for (const auto& feature :
       client.call(wire::ApiVersionsRequest{"test", "1"}, 3).supported_features) {
    EXPECT_GT(feature.min_version, 0) << feature.name;
  }
}

TEST_P(BrokerTransactions, Version2AddsPartitionsAndRaisesTheEpoch) {
  EXPECT_EQ(end(true), (wire::EndTxnResponse{0, 48, -1, -1}));
  EXPECT_EQ(write(0, 10), 48);
  EXPECT_EQ(write(0, 11), 120);
  EXPECT_EQ(write(1), 45);
  ASSERT_EQ(write(0), 0);
  ASSERT_EQ(write(1), 0);
  const wire::EndTxnResponse committed{0, 0, producer, static_cast<std::int16_t>(epoch + 1)};
  EXPECT_EQ(end(true), committed);
  EXPECT_EQ(end(true), committed);
  EXPECT_EQ(write(2), 47);
  EXPECT_EQ(end(false).error_code, 48);

  ++epoch;
  ASSERT_EQ(write(0), 0);
  --epoch;
  EXPECT_EQ(end(true), (wire::EndTxnResponse{0, 90, -1, -1}));
  ++epoch;
  ASSERT_EQ(end(false).error_code, 0);
  EXPECT_THAT(aborted_below(5), ElementsAre(3));
}

// On a node, the marker of each transaction arrives while the next one is being added.
TEST_P(BrokerTransactions, Version2CommitsRecordsAndOffsetsBackToBack) {
  constexpr int kCount = 20;
  for (int number = 0; number < kCount; ++number) {
    const wire::TxnOffsetCommitRequest offsets{"t", "g", producer, epoch,
                                               -1,  "",  {},       {{"lines", {{0, number}}}}};
    const auto send_offsets = [&] {
      return client.call(offsets, 5).topics.at(0).partitions.at(0).error_code;
    };
    ASSERT_EQ(number % 2 == 0 ? write(0) : send_offsets(), 0) << number;
    ASSERT_EQ(number % 2 == 0 ? send_offsets() : write(0), 0) << number;
    epoch = end(true).producer_epoch;
  }
  EXPECT_THAT(aborted_below(std::int64_t{2} * kCount), IsEmpty());
  const wire::OffsetFetchRequest request{"g", {{{"lines", {0}}}}, {}, true};
  EXPECT_TRUE(net_testing::eventually([&] {
    return client.call(request, 7).topics.at(0).partitions.at(0).committed_offset == kCount - 1;
  }));
}

// KAFKA-17754. Kafka commits the first half of the second transaction.
TEST_P(BrokerTransactions, ADelayedEndOfAnOlderClientClosesItsConnection) {
  ASSERT_EQ(add_partition(), 0);
  ASSERT_EQ(write(0, 9), 0);
  const Client abandoned = std::exchange(client, connect());
  ASSERT_EQ(end(true, 3).error_code, 0);
  ASSERT_EQ(add_partition(), 0);
  ASSERT_EQ(write(1, 9), 0);
  const Reply reply =
      abandoned.send(wire::EndTxnRequest{"t", producer, epoch, true}, 3).reply.get();
  EXPECT_THAT(reply.close_reason, ::testing::HasSubstr("delayed copy"));
  EXPECT_EQ(write(2, 9), 0);
  EXPECT_EQ(end(false, 3).error_code, 0);
  EXPECT_THAT(aborted_below(5), ElementsAre(2));
}

TEST_P(BrokerTransactions, ToolsDescribeAndListTransactions) {
  ASSERT_EQ(write(0), 0);
  const auto states =
      client.call(wire::DescribeTransactionsRequest{{"t", "absent", "t"}}).transaction_states;
  ASSERT_EQ(states.size(), 2U);
  const Timestamp start = states[0].transaction_start_time_ms;
  EXPECT_GE(start, kNow);
  EXPECT_EQ(states[0], (wire::DescribeTransactionsResponse::TransactionState{
                           0, "t", "Ongoing", 600'000, start, producer, epoch, {{"lines", {0}}}}));
  EXPECT_EQ(states[1].error_code, 105);

  clock.advance(std::chrono::seconds(1));
  EXPECT_TRUE(net_testing::eventually([&] { return listed(0, "").size() == 1; }));
  EXPECT_THAT(listed(600'000, ""), IsEmpty());
  EXPECT_THAT(listed(-1, "[s-u]"), ElementsAre("t"));
  EXPECT_THAT(listed(-1, "t."), IsEmpty());
  EXPECT_EQ(client.call(wire::ListTransactionsRequest{{}, {}, -1, "(?=t)"}).error_code, 128);

  restart({.authorizes = true, .super_users = {"User:admin"}});
  ASSERT_EQ(client.call(wire::CreateAclsRequest{{{5, "t", 3, "User:eve", "*", 8, 3}}})
                .results.at(0)
                .error_code,
            0);
  const auto seen = connect("User:eve").call(wire::DescribeTransactionsRequest{{"t", "absent"}});
  EXPECT_EQ(seen.transaction_states.at(0).transaction_state, "Ongoing");
  EXPECT_THAT(seen.transaction_states.at(0).topics, IsEmpty());
  EXPECT_EQ(seen.transaction_states.at(1).error_code, 53);
}

TEST_P(BrokerTransactions, AnOperatorFindsAndAbortsAnOpenTransaction) {
  ASSERT_EQ(write(0), 0);
  ASSERT_EQ(write(1), 0);
  restart({.authorizes = true, .super_users = {"User:admin"}});
  const wire::DescribeProducersRequest describe{{{"lines", {0, 1}}}};
  const auto partitions = client.call(describe).topics.at(0).partitions;
  // A batch with old timestamps counts as written when it was appended.
  const Timestamp written = partitions.at(0).active_producers.at(0).last_timestamp;
  EXPECT_GE(written, kNow);
  EXPECT_THAT(partitions.at(0).active_producers,
              ElementsAre(wire::DescribeProducersResponse::ActiveProducer{producer, epoch, 1,
                                                                          written, -1, 0}));
  EXPECT_EQ(partitions.at(1).error_code, 3);
  const Client eve = connect("User:eve");
  EXPECT_EQ(eve.call(describe).topics.at(0).partitions.at(0).error_code, 29);

  const auto mark = [&](const Client& asking, bool commits) {
    const wire::WriteTxnMarkersRequest request{{{producer, epoch, commits, {{"lines", {0}}}, 0}}};
    return asking.call(request).markers.at(0).topics.at(0).partitions.at(0).error_code;
  };
  EXPECT_EQ(mark(eve, false), 31);
  EXPECT_EQ(mark(client, true), 42);
  EXPECT_EQ(mark(client, false), 0);
  EXPECT_THAT(aborted_below(3), ElementsAre(0));
  EXPECT_EQ(mark(client, false), 48);
}

WEIR_TEST_EACH_DEPLOYMENT(BrokerTransactions);

}  // namespace
}  // namespace weir::log::broker_test::transaction_versions_test
