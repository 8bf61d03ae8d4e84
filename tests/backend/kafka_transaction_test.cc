#include "log/client/kafka/transaction.h"
#include "tests/backend/backend_fixture.h"
#include "tests/support/sanitizer.h"

#include <librdkafka/rdkafka_mock.h>

// librdkafka's mock broker, which can refuse chosen requests.

namespace weir::backend_test::kafka_transaction_test {
namespace {

using log::kafka::Client;

std::unique_ptr<Client> make_producer(const log::kafka::Properties& required) {
  return must(Client::create(std::make_shared<log::kafka::ClientContext>(
                                 must(log::kafka::ClientConfig::parse("127.0.0.1:1", {}))),
                             {.type = RD_KAFKA_PRODUCER, .required = required}));
}

TEST(KafkaTransaction, SendsOffsetsOnceTheGroupHasACoordinator) {
#if defined(WEIR_TEST_ASAN)
  GTEST_SKIP() << "librdkafka leaks a lookup that it has abandoned";
#endif
  const auto owner = make_producer({{"bootstrap.servers", ""}});
  const log::kafka::Owned<rd_kafka_mock_cluster_t, rd_kafka_mock_cluster_destroy> broker(
      rd_kafka_mock_cluster_new(owner->get(), 1));
  ASSERT_EQ(rd_kafka_mock_topic_create(broker.get(), "t", 1, 1), RD_KAFKA_RESP_ERR_NO_ERROR);
  const auto producer =
      make_producer({{"bootstrap.servers", rd_kafka_mock_cluster_bootstraps(broker.get())},
                     {"transactional.id", "tx"},
                     {"retry.backoff.ms", "20"},
                     {"transaction.timeout.ms", "300000"}});
  log::kafka::Transaction transaction(*producer, "tx", std::chrono::minutes(2));
  must(transaction.init());
  must(transaction.begin());

  // As a new Kafka broker does while it creates __consumer_offsets. librdkafka stops after three.
  constexpr std::int16_t kFindCoordinator = 10;
  const std::vector refusals(7, RD_KAFKA_RESP_ERR_COORDINATOR_NOT_AVAILABLE);
  rd_kafka_mock_push_request_errors_array(broker.get(), kFindCoordinator, refusals.size(),
                                          refusals.data());
  must(transaction.send_offsets(offset_at({"t", PartitionId(0)}, 7), {"g", -1, "", ""}));
  EXPECT_EQ(must(transaction.end(true)), TransactionOutcome::kCommitted);
}

}  // namespace
}  // namespace weir::backend_test::kafka_transaction_test
