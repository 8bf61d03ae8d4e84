#include "log/format/record/batch_builder.h"
#include "tests/server/net/served_log.h"
#include "tests/server/node/node_testing.h"

#include <weir/runtime/testing/manual_clock.h>

namespace weir::log::idle_producers_test {

using net_testing::RawClient;
using net_testing::request_bytes;

constexpr std::int16_t kInvalidRecord = 87;

// Kafka's murmur2 hash of "foobar" is even, so it moves from partition 0 of 2 to 2 of 4.
protocol::ProduceRequest moving_key_for(std::int32_t partition,
                                        const std::string& topic = "keyed") {
  BatchBuilder builder(1024);
  builder.append({ByteView("foobar"), ByteView("v"), 0, {}});
  const SharedBytes batch = builder.seal();
  protocol::ProduceRequest request{.acks = -1, .timeout_ms = 60'000};
  request.topic_data.push_back({topic, {{partition, {{{batch, batch.view()}}}}}});
  return request;
}

std::int16_t produce(const RawClient& client, const protocol::ProduceRequest& request) {
  return client.call(request, 8).responses.at(0).partition_responses.at(0).error_code;
}

// The log's clock stands still, so a growth stays announced until complete_growth().
class IdleProducers : public net_testing::ServedLog {
 public:
  IdleProducers() {
    log_ = EmbeddedLog::open(
               scratch_.path("growing"),
               {.clock = &clock_, .wal_file_bytes_min = 1U << 16U, .disk_reserve_bytes = 0})
               .value();
    WEIR_ASSERT(log_->admin().create_topic({"keyed", 2, {{"weir.key.hash", "murmur2"}}}).ok());
    WEIR_ASSERT(log_->admin().create_topic({"plain", 2}).ok());
    address_ = serve();
  }
  ~IdleProducers() override {
    server_.reset();
    log_.reset();
  }

 protected:
  std::string growth() { return log_->admin().describe_topic("keyed")->config["weir.growth"]; }
  void complete_growth() {
    ASSERT_TRUE(net_testing::eventually([this] {
      clock_.advance(std::chrono::milliseconds(growth().ends_with("announced") ? 100 : 0));
      return !growth().ends_with("ed");
    }));
  }

  weir::testing::ManualClock clock_;
  std::string address_;
};

TEST_F(IdleProducers, AnAnnouncementEndsOnlyTheConnectionsOfTheTopicsIdleProducers) {
  const RawClient idle(address_);
  const RawClient plain(address_);
  EXPECT_EQ(produce(idle, moving_key_for(0)), 0);
  EXPECT_EQ(produce(plain, moving_key_for(0, "plain")), 0);
  ASSERT_TRUE(log_->admin().grow_topic("plain", 4).ok());
  ASSERT_TRUE(log_->admin().grow_topic("keyed", 4).ok());
  EXPECT_EQ(idle.receive(), std::nullopt);
  EXPECT_EQ(produce(plain, moving_key_for(0, "plain")), 0);
  idle.send(request_bytes(moving_key_for(0), 8));
  complete_growth();
  EXPECT_EQ(growth(), "2>4:1/0");
  EXPECT_EQ(produce(RawClient(address_), moving_key_for(0)), 0);
  ASSERT_TRUE(log_->admin().alter_topic("keyed", {{"weir.ordered", "true"}}, {}).ok());
  EXPECT_EQ(produce(RawClient(address_), moving_key_for(0)), kInvalidRecord);
}

TEST_F(IdleProducers, AConnectionThatHasWrittenWithoutAcknowledgmentStaysOpen) {
  const RawClient unacknowledged(address_);
  const RawClient idle(address_);
  protocol::ProduceRequest request = moving_key_for(0, "plain");
  request.acks = 0;
  unacknowledged.send(request_bytes(request, 8));
  EXPECT_EQ(produce(unacknowledged, moving_key_for(0)), 0);
  EXPECT_EQ(produce(idle, moving_key_for(0)), 0);
  ASSERT_TRUE(log_->admin().grow_topic("keyed", 4).ok());
  EXPECT_EQ(idle.receive(), std::nullopt);
  EXPECT_EQ(produce(unacknowledged, moving_key_for(0, "plain")), 0);
}

}  // namespace weir::log::idle_producers_test
