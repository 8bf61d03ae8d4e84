#include "log/server/broker/producer_nudges.h"

#include "log/directory/growth_control.h"
#include "tests/server/broker/broker_fixture.h"

namespace weir::log::producer_nudges_test {

using std::chrono::milliseconds;

constexpr std::int16_t kNotLeader = 6;
constexpr std::int16_t kNotEnoughReplicas = 19;

// One connection that has written to "lines", which then begins to grow from 1 to 2 partitions.
struct Nudged : broker_test::BrokerFixture {
  Nudged() {
    EXPECT_TRUE(directory->alter_topic("lines", {{"weir.key.hash", "murmur2"}}, {}).ok());
    EXPECT_EQ(admit(0, {"first"}), 0);
    EXPECT_TRUE(directory->grow_topic("lines", 2, OrderedGrowth::kRefuse).ok());
  }

  std::shared_ptr<Partition> at(std::int32_t index) const {
    return directory->partition({"lines", PartitionId(index)}).value();
  }
  std::int16_t admit(std::int32_t index, const std::vector<std::string>& values,
                     const BatchBuilder::Producer& producer = {}) {
    const std::string batch = broker_test::batch_of(values, producer);
    return nudges.admit(session, *at(index), read_batch_header(batch).value(), batch, after_refusal)
        .code;
  }

  AfterRefusal after_refusal = AfterRefusal::kRetry;
  const BrokerOptions options;
  const std::unique_ptr<broker::Mode> mode = broker::make_standalone_mode(*directory);
  broker::Session session{*directory, options, *mode, {}, clock, [] {}};
  const broker::ProducerNudges nudges{*directory};
};

TEST_F(Nudged, TheBatchesBehindTheRefusedOneWaitForItsRetry) {
  EXPECT_EQ(admit(0, {"a"}), kNotLeader);
  EXPECT_EQ(admit(0, {"b"}), kNotLeader);
  EXPECT_EQ(admit(0, {"a", "b"}), 0);
  EXPECT_EQ(admit(0, {"c"}), 0);
}

TEST_F(Nudged, ALateRefusalGetsTheWholeQuietTimeForItsRetry) {
  ParentWatch watch;
  const auto is_ready = [&] {
    ParentFacts facts = parent_facts(*at(0), LeaderEpoch(0)).value();
    facts.replicated_end = facts.log_end;
    return watch.observe(facts, clock.monotonic()).end != kNoOffset;
  };
  EXPECT_FALSE(is_ready());
  clock.advance(milliseconds(700));
  EXPECT_EQ(admit(0, {"a"}), kNotLeader);
  EXPECT_FALSE(is_ready());
  clock.advance(milliseconds(749));
  EXPECT_FALSE(is_ready());
  clock.advance(milliseconds(1));
  EXPECT_TRUE(is_ready());
}

TEST_F(Nudged, AProducerThatDoesNotRetryContinuesAfterASecond) {
  EXPECT_EQ(admit(0, {"a"}), kNotLeader);
  clock.advance(milliseconds(999));
  EXPECT_EQ(admit(0, {"b"}), kNotLeader);
  clock.advance(milliseconds(1));
  EXPECT_EQ(admit(0, {"c"}), 0);
}

// The log would accept any sequence from a producer that it does not know.
TEST_F(Nudged, NoBatchOvertakesAnotherWhenAChildOpens) {
  const auto from = [](std::int32_t sequence) {
    return BatchBuilder::Producer{ProducerId(7), ProducerEpoch(0), sequence};
  };
  EXPECT_EQ(admit(1, {"a"}, from(0)), kNotEnoughReplicas);
  EXPECT_EQ(admit(1, {"a"}, from(1)), kNotEnoughReplicas);
  EXPECT_EQ(admit(0, {"b"}), 0);  // it knows the new partition count
  ASSERT_TRUE(directory->finish_growth(GrowthService::Topics::kAll).ok());
  clock.advance(milliseconds(5000));
  EXPECT_EQ(admit(1, {"a"}, from(2)), kNotEnoughReplicas);
  EXPECT_EQ(admit(1, {"a"}, from(0)), 0);
  EXPECT_EQ(admit(1, {"a"}, from(1)), 0);
}

TEST_F(Nudged, AMisplacedKeyRepeatsItAtMostTwiceASecond) {
  EXPECT_EQ(admit(0, {"a"}), kNotLeader);
  EXPECT_EQ(admit(0, {"a"}), 0);
  clock.advance(milliseconds(499));
  broker::ProducerNudges::on_misplaced_key(session, *at(0));
  EXPECT_EQ(admit(0, {"b"}), 0);
  clock.advance(milliseconds(1));
  broker::ProducerNudges::on_misplaced_key(session, *at(0));
  EXPECT_EQ(admit(0, {"c"}), kNotLeader);
}

TEST_F(Nudged, AfterTheGrowthEachRepetitionWaitsTwiceAsLong) {
  ASSERT_TRUE(directory->finish_growth(GrowthService::Topics::kAll).ok());
  for (const int wait_ms : {500, 1000, 2000}) {
    EXPECT_EQ(admit(0, {"a"}), kNotLeader);
    EXPECT_EQ(admit(0, {"a"}), 0);
    clock.advance(milliseconds(wait_ms - 1));
    broker::ProducerNudges::on_misplaced_key(session, *at(0));
    EXPECT_EQ(admit(0, {"b"}), 0);
    clock.advance(milliseconds(1));
    broker::ProducerNudges::on_misplaced_key(session, *at(0));
  }
}

TEST_F(Nudged, ABatchWithoutAcknowledgmentIsNeverRefused) {
  after_refusal = AfterRefusal::kNothing;
  EXPECT_EQ(admit(0, {"a"}), 0);
  EXPECT_EQ(admit(1, {"b"}), 0);
}

}  // namespace weir::log::producer_nudges_test
