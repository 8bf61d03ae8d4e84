#include "tests/server/broker/broker_fixture.h"

#include <functional>

// A remote producer outlives a crash of the broker, and repeats no request that was acknowledged.

namespace weir::log::broker_test::transaction_crash_test {
namespace {

constexpr std::int64_t kCommittedOffset = 42;

using Request = std::function<int()>;  // returns the error code

struct CrashingHost : BrokerHost {
  CrashingHost() : BrokerHost(Deployment::kStandalone) {}

  // The disk is slow, so only the writes that the response has waited for precede the crash.
  int crash_after(const Request& request) {
    disk.hold_submits(true);
    std::future<int> code = std::async(std::launch::async, request);
    while (code.wait_for(std::chrono::milliseconds(20)) != std::future_status::ready) {
      disk.run_submitted();
    }
    disk.set_fault([](auto /*operation*/, const std::string& /*path*/) {
      return Status(Error(Errc::kIo, "the process has crashed"));
    });
    disk.hold_submits(false);
    disk.run_submitted();

    const LogDirectoryOptions options = directory->options();
    client = {};
    server.reset();
    directory.reset();
    disk.process_crash();
    disk.set_fault(nullptr);
    directory = LogDirectory::open("data", options).value();
    restart({});
    return code.get();
  }
};

// The requests of a transaction with one record and one offset.
std::vector<Request> transaction(const Client& client, bool is_version_2) {
  const auto given = client.call(wire::InitProducerIdRequest{"t", 600'000});
  const std::int64_t id = given.producer_id;
  const std::int16_t epoch = given.producer_epoch;
  const auto version = static_cast<std::int16_t>(is_version_2 ? 5 : 3);
  const auto add_partition = [=, &client] {
    return client.call(wire::AddPartitionsToTxnRequest{"t", id, epoch, {{"lines", {0}}}})
        .results_by_topic_v3_and_below.at(0)
        .results_by_partition.at(0)
        .partition_error_code;
  };
  const auto write = [=, &client] {
    wire::ProduceRequest request =
        produce_request("lines", batch_of({"a"}, {ProducerId(id), ProducerEpoch(epoch), 0, true}));
    request.transactional_id = "t";
    return client.call(request, is_version_2 ? 12 : 9)
        .responses.at(0)
        .partition_responses.at(0)
        .error_code;
  };
  const auto add_offsets = [=, &client] {
    return client.call(wire::AddOffsetsToTxnRequest{"t", id, epoch, "g"}).error_code;
  };
  const auto send_offsets = [=, &client] {
    const wire::TxnOffsetCommitRequest request{"t", "g", id, epoch,
                                               -1,  "",  {}, {{"lines", {{0, kCommittedOffset}}}}};
    return client.call(request, version).topics.at(0).partitions.at(0).error_code;
  };
  const auto commit = [=, &client] {
    return client.call(wire::EndTxnRequest{"t", id, epoch, true}, version).error_code;
  };
  if (is_version_2) {
    return {write, send_offsets, commit};
  }
  return {add_partition, write, add_offsets, send_offsets, commit};
}

struct TransactionCrash : ::testing::TestWithParam<bool> {};

TEST_P(TransactionCrash, NoAcknowledgedRequestIsLost) {
  const bool is_version_2 = GetParam();
  for (std::size_t last = 0; last < (is_version_2 ? 3U : 5U); ++last) {
    SCOPED_TRACE(last);
    CrashingHost host;
    const std::vector<Request> requests = transaction(host.client, is_version_2);
    for (std::size_t i = 0; i < requests.size(); ++i) {
      EXPECT_EQ(i == last ? host.crash_after(requests[i]) : requests[i](), 0) << i;
    }
    const wire::OffsetFetchRequest offsets{"g", {{{"lines", {0}}}}, {}, true};
    EXPECT_EQ(host.client.call(offsets, 7).topics.at(0).partitions.at(0).committed_offset,
              kCommittedOffset);
    wire::FetchRequest request = fetch_request("lines", 0);
    request.isolation_level = 1;
    const wire::FetchResponse::Partition fetched = host.client.fetch(request);
    EXPECT_EQ(fetched.last_stable_offset, 2);  // the record and its marker
    EXPECT_THAT(fetched.aborted_transactions, ::testing::Optional(::testing::IsEmpty()));
  }
}

INSTANTIATE_TEST_SUITE_P(, TransactionCrash, ::testing::Bool());

}  // namespace
}  // namespace weir::log::broker_test::transaction_crash_test
