#include "log/cluster/replica/log_matching.h"

#include <weir/runtime/rng.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <vector>

namespace weir::log::log_matching_test {
namespace {

using Epochs = std::vector<std::int32_t>;
using Kind = LogMatch::Kind;

// The epoch of the record at each offset.
struct ModelLog {
  Epochs records;
  std::int32_t led_epoch = -1;  // begins at the end
  std::int64_t start = 0;

  std::int64_t end() const { return static_cast<std::int64_t>(records.size()); }
  EpochHistory history() const {
    std::map<std::int32_t, std::int64_t> starts;
    for (std::int64_t offset = start; offset < end(); ++offset) {
      starts.try_emplace(records[static_cast<std::size_t>(offset)], offset);
    }
    if (led_epoch >= 0) {
      starts.try_emplace(led_epoch, end());
    }
    const LeaderEpoch last(starts.empty() ? -1 : starts.rbegin()->first);
    const auto find = [starts, last,
                       size = end()](LeaderEpoch epoch) -> std::optional<ReplicaLog::EpochEnd> {
      if (starts.empty() || epoch > last) {
        return std::nullopt;
      }
      const auto higher = starts.upper_bound(epoch.value());
      return ReplicaLog::EpochEnd{
          higher == starts.begin() ? epoch : LeaderEpoch(std::prev(higher)->first),
          Offset(higher == starts.end() ? size : higher->second)};
    };
    return {Offset(start), Offset(end()), last, find};
  }
  FetchPosition position() const {
    return {.last_epoch = history().epoch_of_last_batch().value(),
            .log_start = start,
            .high_watermark = start,
            .log_end = end()};
  }
};

// Truncates `follower` until the leader accepts it, and returns the number of truncations.
int reconcile(const ModelLog& leader, ModelLog& follower) {
  int rounds = 0;
  for (; rounds < 100; ++rounds) {
    const LogMatch match = match_logs(leader.history(), follower.position());
    if (match.kind != Kind::kDiverging) {
      break;
    }
    const Offset end = truncation_point(follower.history(), match.diverging);
    follower.records.resize(static_cast<std::size_t>(end.value()));
    follower.led_epoch = -1;
  }
  return rounds;
}

// KIP-101. Epoch 0 is an epoch like any other (KAFKA-10432).
TEST(LogMatching, KeepsWhatIsAboveTheFollowersHighWatermark) {
  ModelLog follower{.records = {0, 0}};
  EXPECT_EQ(reconcile({.records = {0, 0, 0}, .led_epoch = 1}, follower), 0);
}

// KIP-279 and KAFKA-6361.
TEST(LogMatching, StepsBackThroughEpochsThatOnlyOneLogHas) {
  ModelLog follower{.records = {0, 1, 3}};
  EXPECT_EQ(reconcile({.records = {0, 0, 2, 2}, .led_epoch = 4}, follower), 2);
  EXPECT_EQ(follower.records, Epochs{0});
}

// KAFKA-7415.
TEST(LogMatching, ALeaderWithoutRecordsInItsEpochStillEndsThePreviousOne) {
  ModelLog follower{.records = {1, 1, 1}};
  EXPECT_EQ(reconcile({.records = {1, 1}, .led_epoch = 2}, follower), 1);
  EXPECT_EQ(follower.records, (Epochs{1, 1}));
}

// KAFKA-10706.
TEST(LogMatching, ElectionsWithoutRecordsNeedNoTruncation) {
  ModelLog follower{.records = {1, 1}, .led_epoch = 2};
  EXPECT_EQ(reconcile({.records = {1, 1}, .led_epoch = 3}, follower), 0);
  ModelLog empty{.records = {}, .led_epoch = 2};
  EXPECT_EQ(reconcile({.records = {}, .led_epoch = 3}, empty), 0);
}

// KAFKA-12996.
TEST(LogMatching, AFollowerBehindTheLogStartRestartsEvenIfItDiverges) {
  const ModelLog leader{.records = {0, 2, 2, 2}, .led_epoch = 2, .start = 3};
  EXPECT_EQ(match_logs(leader.history(), ModelLog{.records = {0, 1}}.position()).kind,
            Kind::kBehindStart);
}

TEST(LogMatching, RecordsThatEndAtTheLeadersStartAreKeptOnlyIfValidatedBefore) {
  const ModelLog leader{.records = {0, 2, 2}, .led_epoch = 2, .start = 2};
  FetchPosition position = ModelLog{.records = {0, 1}}.position();
  EXPECT_EQ(match_logs(leader.history(), position).kind, Kind::kBehindStart);
  position = ModelLog{.records = {0, 2}}.position();
  position.is_validated = true;
  EXPECT_EQ(match_logs(leader.history(), position).kind, Kind::kPrefix);
  position = ModelLog{.records = {0, 1}, .start = 2}.position();
  EXPECT_EQ(match_logs(leader.history(), position).kind, Kind::kPrefix);
}

TEST(LogMatching, RecognizesABatchByItsEpochAndOffsets) {
  const EpochHistory history = ModelLog{.records = {0, 2, 2, 5}}.history();
  const auto contains = [&](std::int64_t offset, std::int32_t epoch) {
    return history.contains({.base_offset = Offset(offset), .leader_epoch = LeaderEpoch(epoch)});
  };
  EXPECT_TRUE(contains(0, 0) && contains(1, 2) && contains(2, 2) && contains(3, 5));
  EXPECT_FALSE(contains(1, 0) || contains(0, 1) || contains(0, 2) || contains(3, 2));
  EXPECT_FALSE(contains(4, 5) || contains(3, 6) || contains(0, -1));
}

TEST(LogMatching, AlwaysEndsAtTheLongestCommonPrefix) {
  Rng rng(20);
  std::vector<ModelLog> logs(3);
  for (std::int32_t epoch = 0; epoch < 300; ++epoch) {
    ModelLog& leader = logs[rng.below(3)];
    leader.led_epoch = epoch;
    leader.records.insert(leader.records.end(), rng.below(3), epoch);
    ModelLog& follower = logs[rng.below(3)];
    if (&follower == &leader) {
      continue;
    }
    const auto common = std::ranges::mismatch(leader.records, follower.records).in1;
    reconcile(leader, follower);
    ASSERT_EQ(follower.records, Epochs(leader.records.begin(), common));
    follower = {.records =
                    Epochs(leader.records.begin(),
                           leader.records.begin() + rng.between(follower.end(), leader.end()))};
  }
}

}  // namespace
}  // namespace weir::log::log_matching_test
