#include "log/client/kafka/client.h"
#include "tests/backend/backend_fixture.h"
#include "tests/support/captured_log.h"

#include <weir/log/internal/remote_waits.h>

#include <librdkafka/rdkafka_mock.h>

#include <future>

namespace weir::backend_test::remote_waits_test {
namespace {

TEST(CancellableWaits, EndAQueryLongBeforeItsTimeout) {
  const testing::CapturedLog quiet;
  const auto owner = must(log::kafka::Client::create(
      std::make_shared<log::kafka::ClientContext>(
          must(log::kafka::ClientConfig::parse("127.0.0.1:1", {}))),
      {.type = RD_KAFKA_PRODUCER, .required = {{"bootstrap.servers", ""}}}));
  const log::kafka::Owned<rd_kafka_mock_cluster_t, rd_kafka_mock_cluster_destroy> broker(
      rd_kafka_mock_cluster_new(owner->get(), 1));
  const Duration timeout = std::chrono::minutes(30);
  const auto backend = must(log::KafkaBackend::open(rd_kafka_mock_cluster_bootstraps(broker.get()),
                                                    {.api_timeout = timeout}));
  EXPECT_EQ(log::api_timeout_of(*backend), timeout);
  rd_kafka_mock_broker_set_down(broker.get(), 1);

  std::atomic<bool> is_cancelled{false};
  std::future<Status> query = std::async(std::launch::async, [&] {
    const log::CancellableWaits waits(is_cancelled);
    return backend->admin().offsets({"t", PartitionId(0)}).status();
  });
  EXPECT_EQ(query.wait_for(std::chrono::milliseconds(1500)), std::future_status::timeout);
  is_cancelled = true;
  eventually([&] { return query.wait_for(Duration::zero()) == std::future_status::ready; });
  const Status status = query.get();
  ASSERT_FALSE(status.ok());
  EXPECT_TRUE(is_retriable(status.error().code()));
}

}  // namespace
}  // namespace weir::backend_test::remote_waits_test
