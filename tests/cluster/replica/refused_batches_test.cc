#include "tests/cluster/replica/replica_fixture.h"

namespace weir::log::refused_batches_test {
namespace {

struct PipelinedBatches : replica_fixture::ThreeReplicas {
  PipelinedBatches() { create_topic(); }

  // nullopt: it was appended.
  std::optional<Errc> send(NodeId id, std::int32_t sequence, std::int64_t producer = 7) {
    BatchBuilder builder(1024);
    builder.append({.value = ByteView("value"), .timestamp = clock.now()});
    const auto appended =
        view(id)->append(builder.seal({ProducerId(producer), ProducerEpoch(0), sequence}));
    settle();
    return appended.ok() ? std::nullopt : std::optional(appended.error().code());
  }
  // The leader has not heard from its followers when it reads the batch, and then hears from them.
  void refuse_after_pause(std::int32_t sequence) {
    isolated = {1};
    pass(2500);
    ASSERT_EQ(send(1, sequence), Errc::kUnavailable);
    isolated.clear();
    pass(900);
  }
};

TEST_F(PipelinedBatches, GetTheErrorOfTheRefusedBatch) {
  ASSERT_EQ(send(1, 0), std::nullopt);
  refuse_after_pause(1);
  EXPECT_EQ(send(1, 0, 8), std::nullopt);
  EXPECT_EQ(send(1, 2), Errc::kUnavailable);
  pass(5000);
  EXPECT_EQ(send(1, 3), Errc::kUnavailable);
  EXPECT_EQ(send(1, 1), std::nullopt);
  EXPECT_EQ(send(1, 4), Errc::kUnavailable);
  for (const std::int32_t sequence : {2, 3, 4}) {
    EXPECT_EQ(send(1, sequence), std::nullopt);
  }
  EXPECT_EQ(send(1, 6), Errc::kOutOfOrderSequence);
}

TEST_F(PipelinedBatches, DoNotOvertakeTheFirstBatchOfAProducer) {
  refuse_after_pause(0);
  EXPECT_EQ(send(1, 1), Errc::kUnavailable);
  EXPECT_EQ(send(1, 0), std::nullopt);
  EXPECT_EQ(send(1, 1), std::nullopt);
}

TEST_F(PipelinedBatches, AreRefusedByAReplicaThatHasBecomeTheLeaderInBetween) {
  ASSERT_EQ(send(1, 0), std::nullopt);
  EXPECT_EQ(send(2, 1), Errc::kClosed);
  elect(2, {1, 2, 3});
  EXPECT_EQ(send(2, 2), Errc::kClosed);
  EXPECT_EQ(send(2, 1), std::nullopt);
  EXPECT_EQ(send(2, 2), std::nullopt);
}

TEST_F(PipelinedBatches, ContinueIfAnotherLeaderHasStoredTheRefusedBatch) {
  EXPECT_EQ(send(2, 0), Errc::kClosed);
  ASSERT_EQ(send(1, 0), std::nullopt);
  pass(1000);
  elect(2, {1, 2, 3});
  EXPECT_EQ(send(2, 1), std::nullopt);
}

TEST_F(PipelinedBatches, RevealAGapThatIsNeverFilled) {
  ASSERT_EQ(send(1, 0), std::nullopt);
  refuse_after_pause(1);
  clock.advance(std::chrono::seconds(30));
  pass(1000);
  EXPECT_EQ(send(1, 2), Errc::kOutOfOrderSequence);
}

}  // namespace
}  // namespace weir::log::refused_batches_test
