#include "log/client/common/partition_delays.h"

#include "log/client/common/record_router.h"

#include <weir/log/producer.h>
#include <weir/runtime/testing/memory_backend.h>

#include <gtest/gtest.h>

#include <array>
#include <chrono>

namespace weir::log::partition_delays_test {
namespace {

using std::chrono::milliseconds;

std::array<int, 4> draws_of(PartitionDelays& delays) {
  Rng rng(7);
  std::array<int, 4> counts{};
  for (int i = 0; i < 10'000; ++i) {
    ++counts.at(static_cast<std::size_t>(delays.draw(4, rng).value()));
  }
  return counts;
}

TEST(PartitionDelays, OrdinaryDifferencesChangeNothing) {
  PartitionDelays unaware;
  PartitionDelays delays;
  delays.observe(PartitionId(0), milliseconds(5));
  delays.observe(PartitionId(1), milliseconds(20));
  EXPECT_EQ(draws_of(delays), draws_of(unaware));
}

// 20 ms are tolerated, so the weights are 1, 1/4, 1/16 (the floor) and 1 (unknown).
TEST(PartitionDelays, ASlowPartitionIsDrawnLessUntilItRecovers) {
  PartitionDelays delays;
  delays.observe(PartitionId(0), milliseconds(5));
  delays.observe(PartitionId(1), milliseconds(80));
  delays.observe(PartitionId(2), milliseconds(5000));
  const std::array<int, 4> counts = draws_of(delays);
  EXPECT_NEAR(counts[0], 4324, 200);
  EXPECT_NEAR(counts[1], 1081, 120);
  EXPECT_NEAR(counts[2], 270, 70);
  EXPECT_NEAR(counts[3], 4324, 200);
  for (int round = 0; round < 10; ++round) {
    delays.observe(PartitionId(1), milliseconds(5));
    delays.observe(PartitionId(2), milliseconds(5));
  }
  for (const int count : draws_of(delays)) {
    EXPECT_NEAR(count, 2500, 200);
  }
}

TEST(PartitionDelays, ARouterLearnsFromTheRoundsThatWereWritten) {
  for (const bool is_adaptive : {true, false}) {
    weir::testing::MemoryBackend backend(system_clock());
    ASSERT_TRUE(backend.admin().create_topic({"t", 2, {}}).ok());
    ProducerOptions options = ProducerOptions::parse({{"partitioner.adaptive.partitioning.enable",
                                                       is_adaptive ? "true" : "false"}})
                                  .value();
    options.batch_size = 0;  // each record chooses a partition
    RecordRouter router(backend.make_sink({}).value(), options);
    ProducerRecord record;
    record.topic = "t";
    const std::string* const topic = router.route(record)->topic;
    router.observe({{{topic, PartitionId(0)}, milliseconds(1)},
                    {{topic, PartitionId(1)}, milliseconds(1000)}});
    int slow = 0;
    for (int i = 0; i < 2000; ++i) {
      slow += router.route(record)->partition.value();
    }
    // The router seeds itself; these bounds are more than ten standard deviations away.
    EXPECT_EQ(slow < 400, is_adaptive) << slow;
    EXPECT_GT(slow, 0);
  }
}

}  // namespace
}  // namespace weir::log::partition_delays_test
