#include "log/client/kafka/transaction.h"
#include "tests/backend/backend_fixture.h"
#include "tests/support/sanitizer.h"

#include <librdkafka/rdkafka_mock.h>

// librdkafka's mock broker, which can refuse chosen requests.

namespace weir::backend_test::kafka_transaction_test {
namespace {

using log::kafka::Client;

class KafkaTransaction : public ::testing::Test {
 protected:
#if defined(WEIR_TEST_ASAN)
  void SetUp() override { GTEST_SKIP() << "librdkafka leaks a lookup that it has abandoned"; }
#endif

  static std::shared_ptr<Client> make_client(const std::string& servers,
                                             const log::kafka::Properties& required) {
    return must(Client::create(std::make_shared<log::kafka::ClientContext>(
                                   must(log::kafka::ClientConfig::parse(servers, {}))),
                               {.type = RD_KAFKA_PRODUCER, .required = required}));
  }

  std::shared_ptr<Client> make_producer(const char* socket_timeout_ms) {
    return make_client(rd_kafka_mock_cluster_bootstraps(broker_.get()),
                       {{"transactional.id", "tx"},
                        {"retry.backoff.ms", "20"},
                        {"socket.timeout.ms", socket_timeout_ms},
                        {"transaction.timeout.ms", "300000"}});
  }

  // As a new Kafka broker does while it creates __consumer_offsets.
  void refuse_lookups(std::size_t count) {
    const std::vector errors(count, RD_KAFKA_RESP_ERR_COORDINATOR_NOT_AVAILABLE);
    rd_kafka_mock_push_request_errors_array(broker_.get(), kFindCoordinator, count, errors.data());
  }

  static constexpr std::int16_t kFindCoordinator = 10;
  const std::shared_ptr<Client> owner_ = make_client("127.0.0.1:1", {{"bootstrap.servers", ""}});
  const log::kafka::Owned<rd_kafka_mock_cluster_t, rd_kafka_mock_cluster_destroy> broker_{
      rd_kafka_mock_cluster_new(owner_->get(), 1)};
  const std::vector<PartitionOffset> offsets_ = offset_at({"t", PartitionId(0)}, 7);
  const GroupMetadata group_{"g", -1, "", ""};
};

TEST_F(KafkaTransaction, SendsOffsetsOnceTheGroupHasACoordinator) {
  log::kafka::Transaction transaction(make_producer("60000"), "tx", std::chrono::minutes(2));
  must(transaction.init());
  must(transaction.begin());
  refuse_lookups(3);  // librdkafka's first attempt and all its retries
  must(transaction.send_offsets(offsets_, group_));
  EXPECT_EQ(must(transaction.end(true)), TransactionOutcome::kCommitted);
}

TEST_F(KafkaTransaction, GivesUpOffsetsOfAGroupThatNeverHasACoordinator) {
  std::weak_ptr<Client> abandoned;
  {
    const std::shared_ptr<Client> producer = make_producer("1000");
    abandoned = producer;
    log::kafka::Transaction transaction(producer, "tx", std::chrono::seconds(1));
    eventually([&] { return transaction.init().ok(); });
    must(transaction.begin());
    refuse_lookups(1000);
    Status sent;
    eventually([&] {  // on a busy machine, the call can time out before the lookup
      sent = transaction.send_offsets(offsets_, group_);
      return sent.ok() || !is_retriable(sent.error().code());
    });
    EXPECT_TRUE(fails(sent, Errc::kFenced, "no reachable coordinator"));
    EXPECT_EQ(must(transaction.end(false)), TransactionOutcome::kFenced);
  }
  rd_kafka_mock_clear_request_errors(broker_.get(), kFindCoordinator);
  rd_kafka_mock_broker_set_down(broker_.get(), 1);
  rd_kafka_mock_broker_set_up(broker_.get(), 1);
  eventually([&] { return abandoned.expired(); });
}

}  // namespace
}  // namespace weir::backend_test::kafka_transaction_test
