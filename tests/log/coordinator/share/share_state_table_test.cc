#include "log/coordinator/share/share_state_table.h"

#include "log/coordinator/runtime/key_partition.h"
#include "tests/support/hex.h"
#include "tests/support/size_of_run.h"

#include <gtest/gtest.h>

namespace weir::log::share_state_table_test {
namespace {

using enum DeliveryState;
using enum ShareOperation;
using weir::testing::from_hex;
using weir::testing::to_hex;

constexpr Timestamp kNow = 1'700'000'000'000;

// Serialized by the classes of Apache Kafka 4.3.1.
constexpr std::string_view kSnapshotKey =
    "000000046a6f62730102030405060708090a0b0c0d0e0f1000000002";
constexpr std::string_view kSnapshotValue =
    "0000000000000000000300000000ffffffffffffffff0000018bcfe568000000018bcfe568000100";
constexpr std::string_view kUpdateKey = "000100046a6f62730102030405060708090a0b0c0d0e0f1000000002";
constexpr std::string_view kUpdateValue =
    "00000000000000000007000000000000000503000000000000000500000000000000050000020000000000000000"
    "0700000000000000090200010001000400000003";

struct ShareStateTableTest : ::testing::Test {
  ShareStateTable::Decision run(ShareOperation operation, ShareState state = {},
                                std::int32_t new_epoch = 3) {
    ShareStateTable::Decision decision =
        table.decide({operation, key, std::move(state), new_epoch}, kNow);
    if (decision.record) {
      EXPECT_TRUE(table.apply(Offset(0), decision.record->key, decision.record->value).ok());
    }
    return decision;
  }
  ShareState stored() { return run(kDescribe).state; }
  int write(std::int32_t leader_epoch, ShareGeneration generation, std::int64_t start) {
    return run(kWrite, {generation, LeaderEpoch(leader_epoch), {.start = Offset(start)}}).code;
  }

  const ShareKey key{
      "jobs", {Uuid{{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}}, PartitionId(2)}};
  ShareStateTable table;
};

TEST_F(ShareStateTableTest, WritesKafkasBytesToKafkasPartition) {
  EXPECT_EQ(partition_for_group(coordinator_key(key), 50), PartitionId(33));
  const ShareStateTable::Record snapshot = run(kInitialize).record.value();
  EXPECT_EQ(to_hex(snapshot.key), kSnapshotKey);
  EXPECT_EQ(to_hex(snapshot.value.value()), kSnapshotValue);
  const ShareProgress change{
      Offset(5), {{Offset(5), Offset(5), kAvailable, 2}, {Offset(7), Offset(9), kAcknowledged, 1}}};
  const ShareStateTable::Record update =
      run(kWrite, {stored().generation, LeaderEpoch(7), change}).record.value();
  EXPECT_EQ(to_hex(update.key), kUpdateKey);
  EXPECT_EQ(to_hex(update.value.value()), kUpdateValue);
  EXPECT_EQ(stored().progress, change);
}

TEST_F(ShareStateTableTest, FencesEarlierLeadersAndGenerations) {
  EXPECT_EQ(run(kClaim, {.leader_epoch = LeaderEpoch(1)}).code, 3);
  run(kInitialize);
  const ShareGeneration first = stored().generation;
  EXPECT_EQ(write(1, first, 10), 0);
  EXPECT_EQ(run(kClaim, {.leader_epoch = LeaderEpoch(2)}).state.progress.start, Offset(10));
  EXPECT_EQ(write(1, first, 20), 74);

  EXPECT_EQ(run(kRemove, {.generation = first}).code, 0);
  run(kInitialize);  // with the same state epoch, in the same millisecond
  EXPECT_EQ(write(2, first, 20), 124);
  EXPECT_EQ(stored().progress.start, kNoOffset);
}

TEST_F(ShareStateTableTest, LateCopiesOfRequestsChangeNothing) {
  run(kInitialize);
  const ShareState reset{.generation = stored().generation, .progress = {.start = Offset(4)}};
  EXPECT_EQ(run(kReset, reset, 4).code, 0);
  EXPECT_EQ(write(0, stored().generation, 10), 0);
  EXPECT_EQ(run(kReset, reset, 4).code, 124);
  EXPECT_EQ(run(kRemove, reset).code, 124);
  EXPECT_EQ(run(kInitialize).code, 0);
  EXPECT_EQ(write(0, stored().generation, 7), 0);
  EXPECT_EQ(stored().progress.start, Offset(10));
}

TEST_F(ShareStateTableTest, WritesASnapshotAfter500Updates) {
  run(kInitialize);
  ShareState change{.generation = stored().generation, .leader_epoch = LeaderEpoch(0)};
  for (int i = 0; i < 500; ++i) {
    change.progress = {Offset(0), {{Offset(i + 1), Offset(i + 1), kArchived, 1}}};
    ASSERT_EQ(to_hex(run(kWrite, change).record.value().key), kUpdateKey);
  }
  const ShareStateTable::Record snapshot = run(kWrite, change).record.value();
  table = {};
  // As after a trim: the update has lost its snapshot.
  ASSERT_TRUE(table.apply(Offset(0), from_hex(kUpdateKey), from_hex(kUpdateValue)).ok());
  EXPECT_TRUE(table.entries().empty());
  ASSERT_TRUE(table.apply(Offset(1), snapshot.key, snapshot.value).ok());
  EXPECT_EQ(stored().progress,
            (ShareProgress{Offset(0), {{Offset(1), Offset(500), kArchived, 1}}}));
}

TEST_F(ShareStateTableTest, ADamagedRecordIsRefusedOrLeavesValidRanges) {
  Rng rng(weir::testing::seed_of_run());
  for (int round = 0; round < weir::testing::rounds(500, 100'000); ++round) {
    std::string value = from_hex(kUpdateValue);
    value[rng.below(value.size())] = static_cast<char>(rng.next());
    value.resize(rng.chance(1, 10) ? rng.below(value.size()) : value.size());
    ASSERT_TRUE(table.apply(Offset(0), from_hex(kSnapshotKey), from_hex(kSnapshotValue)).ok());
    const bool is_read = table.apply(Offset(1), from_hex(kUpdateKey), value).ok();
    const ShareProgress progress = stored().progress;
    ASSERT_TRUE(is_read || progress == ShareProgress());
    Offset next = progress.start;
    for (const DeliveryRange& range : progress.ranges) {
      ASSERT_TRUE(next <= range.first && range.first <= range.last) << to_hex(value);
      next = range.last.next();
    }
  }
}

}  // namespace
}  // namespace weir::log::share_state_table_test
