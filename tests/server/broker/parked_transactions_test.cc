#include "tests/server/broker/broker_fixture.h"

namespace weir::log::broker_test::parked_transactions_test {
namespace {

struct RemoteProducer {
  Client client;
  std::string name;
  std::int64_t id = 0;
  std::int16_t epoch = 0;
};

// The broker has one coordination thread.
struct ParkedTransactions : BrokerFixture {
  ParkedTransactions() {
    for (int i = 0; i < 32; ++i) {
      const std::string name = std::to_string(i);
      const auto given = client.call(wire::InitProducerIdRequest{name, 600'000});
      producers.push_back({connect(), name, given.producer_id, given.producer_epoch});
    }
  }

  // Sends a request of each producer while the disk is stopped, and returns their responses.
  template <class MakeRequest>
  auto behind_one_sync(const MakeRequest& make_request, const Status& outcome = {}) {
    using Response = typename decltype(make_request(producers.front()))::Response;
    disk.hold_submits(true);
    std::vector<Pending<Response>> pending;
    pending.reserve(producers.size());
    for (const RemoteProducer& producer : producers) {
      pending.push_back(producer.client.send(make_request(producer)));
      producer.client.sync();
    }
    EXPECT_EQ(std::ranges::count_if(pending, &Pending<Response>::is_ready), 0);
    disk.set_fault([outcome](auto /*operation*/, const std::string& /*path*/) { return outcome; });
    disk.hold_submits(false);
    disk.run_submitted();
    std::vector<Response> responses(pending.size());
    std::ranges::transform(pending, responses.begin(), &Pending<Response>::get);
    return responses;
  }

  void begin_all() {
    for (const auto& response : behind_one_sync([](const RemoteProducer& one) {
           return wire::AddPartitionsToTxnRequest{one.name, one.id, one.epoch, {{"lines", {0}}}};
         })) {
      const auto& topic = response.results_by_topic_v3_and_below.at(0);
      EXPECT_EQ(topic.results_by_partition.at(0).partition_error_code, 0);
    }
  }
  static wire::EndTxnRequest commit(const RemoteProducer& one) {
    return {one.name, one.id, one.epoch, true};
  }

  std::vector<RemoteProducer> producers;
};

TEST_F(ParkedTransactions, MoreRequestsThanThreadsWaitForOneSync) {
  ASSERT_EQ(client.produce("lines", batch_of({"a"})).error_code, 0);
  const auto add_offsets = [](const RemoteProducer& one) {
    return wire::AddOffsetsToTxnRequest{one.name, one.id, one.epoch, "g"};
  };
  const auto send_offsets = [](const RemoteProducer& one) {
    return wire::TxnOffsetCommitRequest{one.name, "g", one.id, one.epoch,
                                        -1,       "",  {},     {{"lines", {{0, 1}}}}};
  };
  begin_all();
  ASSERT_EQ(client.call(add_offsets(producers.back())).error_code, 0);  // creates their topic
  for (const auto& response : behind_one_sync(add_offsets)) {
    EXPECT_EQ(response.error_code, 0);
  }
  for (const auto& response : behind_one_sync(send_offsets)) {
    EXPECT_EQ(response.topics.at(0).partitions.at(0).error_code, 0);
  }
  for (const auto& response : behind_one_sync(commit)) {
    EXPECT_EQ(response.error_code, 0);
  }
  EXPECT_EQ(client.fetch(fetch_request("lines", 0)).last_stable_offset, 33);  // with the markers
  for (const auto& response : behind_one_sync([](const RemoteProducer& one) {
         return wire::InitProducerIdRequest{one.name, 600'000};
       })) {
    EXPECT_EQ(response.producer_epoch, 1);
  }
}

TEST_F(ParkedTransactions, AFailedSyncAcknowledgesNone) {
  ASSERT_EQ(client.produce("lines", batch_of({"a"})).error_code, 0);
  begin_all();
  for (const auto& response : behind_one_sync(commit, Error(Errc::kIo, "the disk has failed"))) {
    EXPECT_EQ(response.error_code, 15);
  }
}

}  // namespace
}  // namespace weir::log::broker_test::parked_transactions_test
