#include "log/server/broker/scheduler.h"
#include "tests/server/broker/broker_fixture.h"

#include <new>

// Small requests must not cause large amounts of work or memory.

namespace weir::log::broker_test {
namespace {

class BrokerBounds : public EachDeployment {
 protected:
  BrokerBounds() { await_coordinators(); }
};

TEST_P(BrokerBounds, AJoinWithTooManyProtocolsIsRefused) {
  wire::JoinGroupRequest request{"g", 45'000, 60'000, "", {}, "consumer", {}};
  request.protocols.resize(32);
  EXPECT_EQ(client.call(request).error_code, 79);
  request.protocols.resize(33);
  EXPECT_EQ(client.call(request).error_code, 42);
  request.protocols.resize(1);
  request.protocols[0].metadata.data.assign(5U << 20U, 'm');
  EXPECT_EQ(client.call(request).error_code, 42);
}

TEST_P(BrokerBounds, OffsetFetchAnswersARepeatedPartitionOnce) {
  wire::OffsetFetchRequest request{.group_id = "g"};
  request.topics.emplace(3, wire::OffsetFetchRequest::Topic{"lines", {0}});
  const auto topics = client.call(request, 7).topics;
  ASSERT_EQ(topics.size(), 1U);
  EXPECT_EQ(topics[0].partitions.size(), 1U);
}

TEST_P(BrokerBounds, FetchAndListOffsetsRefuseARepeatedPartition) {
  wire::FetchRequest fetch = fetch_request("lines", 0);
  fetch.topics.push_back(fetch.topics[0]);
  const auto fetched = client.call(fetch).responses;
  EXPECT_EQ(fetched.at(0).partitions.at(0).error_code, 0);
  EXPECT_EQ(fetched.at(1).partitions.at(0).error_code, 42);

  wire::ListOffsetsRequest list;
  list.topics.emplace_back().name = "lines";
  list.topics[0].partitions.resize(2);
  const auto listed = client.call(list).topics.at(0).partitions;
  EXPECT_EQ(listed.at(0).error_code, 0);
  EXPECT_EQ(listed.at(1).error_code, 42);
}

TEST_P(BrokerBounds, ProduceListsALimitedNumberOfRecordErrors) {
  create_topic("table", {{"cleanup.policy", "compact"}}, 11);
  wire::ProduceRequest request =
      produce_request("table", batch_of(std::vector<std::string>(1000, "v")));
  request.topic_data.resize(11, request.topic_data[0]);
  for (std::size_t i = 0; i < request.topic_data.size(); ++i) {
    request.topic_data[i].partition_data[0].index = static_cast<std::int32_t>(i);
  }
  const auto responses = client.call(request).responses;
  EXPECT_EQ(responses.at(9).partition_responses.at(0).record_errors.size(), 1000U);
  EXPECT_EQ(responses.at(10).partition_responses.at(0).record_errors.size(), 0U);
  EXPECT_EQ(responses.at(10).partition_responses.at(0).error_code, 87);
}

TEST_P(BrokerBounds, ALongErrorMessageIsCut) {
  wire::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = "new";
  topic.configs.push_back({std::string(32'767, 'k'), std::nullopt});
  EXPECT_EQ(client.call(request).topics.at(0).error_message.value().size(), 32'767U);
}

TEST_P(BrokerBounds, TheSchedulerStopsAfterATaskHasThrown) {
  broker::Scheduler scheduler({*storage, *coordination}, clock);
  EXPECT_THROW(scheduler.run([] { throw std::bad_alloc(); }), std::bad_alloc);
  scheduler.stop();
}

WEIR_TEST_EACH_DEPLOYMENT(BrokerBounds);

}  // namespace
}  // namespace weir::log::broker_test
