#include "tests/runtime/base/gated_reader.h"
#include "tests/runtime/base/growing_topic.h"

#include <weir/runtime/rng.h>

#include <gmock/gmock.h>

namespace weir::internal::growth_gate_test {
namespace {

using testing::GatedReader;
using testing::GrowingTopic;

constexpr Duration kAtOnce{0};

TEST(GrowthGate, AsksOnlyOnceAboutATopicThatNeverGrew) {
  GrowingTopic topic(3);
  GatedReader reader(topic.log, {.known_partitions = 3});
  EXPECT_EQ(reader.pending(1), "");
  ASSERT_TRUE(topic.log.admin().delete_topic("t").ok());
  for (const std::int32_t partition : {0, 1, 2}) {
    EXPECT_EQ(reader.pending(partition, std::chrono::hours(1)), "");
  }
}

TEST(GrowthGate, HoldsAChildUntilAllItsAncestorsReachTheirCuts) {
  GrowingTopic topic(2);
  topic.send(0, 3);
  topic.grow_in_order(4);
  topic.send(0, 1);
  topic.send(2, 2);
  topic.grow_in_order(8);
  GatedReader reader(topic.log);
  EXPECT_EQ(reader.pending(2), "0@3");
  EXPECT_EQ(reader.pending(4), "0@4");
  EXPECT_EQ(reader.pending(6), "2@2 0@3");
  EXPECT_EQ(reader.pending(7), "");
  reader.finished[2] = 2;
  EXPECT_EQ(reader.pending(6, kAtOnce), "0@3");
  reader.finished[0] = 3;
  EXPECT_EQ(reader.pending(6, kAtOnce), "");
  EXPECT_EQ(reader.pending(4, kAtOnce), "0@4");
  reader.finished[0] = 1;
  EXPECT_EQ(reader.pending(6), "0@3");
  EXPECT_THAT(reader.gate.explain(PartitionId(6), {PartitionId(0), Offset(3)}),
              ::testing::StartsWith("t-6 waits until t-0 is finished up to offset 3"));
}

TEST(GrowthGate, FollowsAGrowthThroughItsPhases) {
  GrowingTopic topic(1);
  topic.send(0, 2);
  GatedReader reader(topic.log);
  EXPECT_EQ(reader.pending(1), "0@?");
  topic.grow(2);
  topic.stage("1>2:announced");
  reader.finished[0] = 2;
  EXPECT_EQ(reader.pending(1), "0@?");
  EXPECT_FALSE(reader.gate.has_early_records(PartitionId(1)));
  topic.send(1, 1);
  EXPECT_EQ(reader.pending(1), "0@?");
  EXPECT_TRUE(reader.gate.has_early_records(PartitionId(1)));
  topic.stage("1>2:2");
  EXPECT_EQ(reader.pending(1, kAtOnce), "0@?");
  reader.gate.ask_again();
  EXPECT_EQ(reader.pending(1, kAtOnce), "");
  EXPECT_FALSE(reader.gate.has_early_records(PartitionId(1)));
}

TEST(GrowthGate, PassesACutAtTheLogStartOrAboveTheEnd) {
  GrowingTopic topic(4);
  topic.send(0, 3);
  topic.send(1, 2);
  topic.stage("2>4:3/50");
  GatedReader reader(topic.log);
  topic.delete_before(0, 2);
  EXPECT_EQ(reader.pending(2), "0@3");
  topic.delete_before(0, 3);
  EXPECT_EQ(reader.pending(2), "");
  EXPECT_EQ(reader.pending(3), "1@50");
  topic.send(1, 5);
  reader.finished[1] = 2;
  EXPECT_EQ(reader.pending(3), "");
}

TEST(GrowthGate, HoldsTheChildAfterAnError) {
  GrowingTopic topic(1);
  topic.send(0, 1);
  topic.grow_in_order(2);
  topic.log.fail_next(testing::MemoryBackend::FaultPoint::kPoll, Error(Errc::kTimedOut, "away"));
  GatedReader reader(topic.log);
  EXPECT_EQ(reader.pending(1), "REQUEST_TIMED_OUT");
  EXPECT_EQ(reader.pending(1, kAtOnce), "0@1");
}

TEST(GrowthGate, InfersTheCutAfterTheLastKeyThatMoved) {
  for (const KeyHash hash : {KeyHash::kMurmur2, KeyHash::kCrc32}) {
    GrowingTopic topic(2);
    topic.hash = hash;
    topic.send(0, 2, 2, 4);
    topic.grow(4);
    GatedReader reader(topic.log, {.known_partitions = 2});
    EXPECT_EQ(reader.pending(2), "0@?");
    topic.send(0, 1, 2);  // from a stale producer
    topic.send(0, 20);
    topic.send(2, 20);
    EXPECT_EQ(reader.pending(2), "0@3");
    EXPECT_EQ(reader.pending(3), "1@?");
    reader.finished[0] = 3;
    EXPECT_EQ(reader.pending(2), "");
  }
}

TEST(GrowthGate, WaitsForTheParentsEndIfNoHashFits) {
  GrowingTopic topic(1);
  topic.send(0, 4, 0, 2);
  topic.grow(2);
  for (int key = 0; key < 30; ++key) {
    ASSERT_TRUE(topic.try_send(1, std::to_string(key)).ok());
  }
  EXPECT_EQ(GatedReader(topic.log, {.known_partitions = 1}).pending(1), "0@4");
}

TEST(GrowthGate, LeavesAChildOpenThatTheReaderHasBegun) {
  GrowingTopic topic(1);
  topic.grow(2);
  topic.send(1, 20);
  topic.send(0, 2, 1);
  GatedReader restarted(topic.log, {.known_partitions = 1});
  restarted.finished = {{0, 0}, {1, 1}};
  EXPECT_EQ(restarted.pending(1), "");
  GatedReader waiting(topic.log, {.known_partitions = 1});
  waiting.finished = {{0, 0}, {1, 0}};
  EXPECT_EQ(waiting.pending(1), "0@2");
}

TEST(GrowthGate, HoldsNothingAfterAGrowthByAnotherNumber) {
  GrowingTopic topic(2);
  topic.send(0, 5);
  topic.grow(3);
  EXPECT_EQ(GatedReader(topic.log, {.known_partitions = 2}).pending(2), "");
}

// Each record has a key and a timestamp that rises with the key's order.
void write_history(GrowingTopic& topic, Rng& rng) {
  std::int32_t count = 2;
  for (int round = 0; round < 4; ++round) {
    if (round > 0) {
      count *= rng.below(3) == 0 ? 3 : 2;
      ASSERT_TRUE(topic.log.admin().alter_topic("t", {}, {kKeyHashSetting}).ok());
      rng.below(2) == 0 ? topic.grow(count) : topic.grow_in_order(count);
    }
    for (std::uint64_t left = rng.below(4) * 20; left > 0; --left) {
      const std::string key = std::to_string(rng.below(25));
      topic.clock.advance(std::chrono::milliseconds(1));
      ASSERT_TRUE(topic.try_send(place_key(topic.hash, key, count).value(), key).ok());
    }
  }
}

TEST(GrowthGate, KeepsEachKeysOrderThroughAnyMixOfGrowths) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    GrowingTopic topic(2);
    Rng rng(seed);
    write_history(topic, rng);
    GatedReader reader(topic.log, {.known_partitions = 2});
    std::map<std::string, Timestamp> latest;
    const std::int32_t count = topic.log.admin().describe_topic("t")->partitions;
    // The worst reader always prefers the highest partition that is open.
    for (std::int32_t partition = count - 1; partition >= 0; --partition) {
      const auto records = topic.log.records({"t", PartitionId(partition)});
      std::int64_t& next = reader.finished[partition];
      if (next < std::ssize(records) && reader.pending(partition).empty()) {
        for (; next < std::ssize(records); ++next) {
          const auto& record = records[static_cast<std::size_t>(next)];
          ASSERT_LT(std::exchange(latest[*record.key], record.timestamp), record.timestamp) << seed;
        }
        partition = count;
      }
    }
    for (std::int32_t partition = 0; partition < count; ++partition) {
      EXPECT_EQ(Offset(reader.finished[partition]),
                topic.log.admin().offsets({"t", PartitionId(partition)})->log_end);
    }
  }
}

}  // namespace
}  // namespace weir::internal::growth_gate_test
