#include "tests/cluster/sim/swarm.h"

#include "tests/support/size_of_run.h"

#include <gtest/gtest.h>

namespace weir::log::sim {
namespace {

constexpr std::uint64_t kShards = 4;

using SimulatedSwarm = ::testing::TestWithParam<std::uint64_t>;

std::vector<std::uint64_t> seeds_of(std::uint64_t shard) {
  if (const std::optional<std::uint64_t> given = weir::testing::given_seed()) {
    return std::vector(*given % kShards == shard ? 1U : 0U, *given);
  }
  const std::uint64_t usual = weir::testing::is_sanitized() ? 8 : 200;
  const std::uint64_t count =
      weir::testing::is_full_run() && !weir::testing::is_sanitized() ? 10'000 : usual;
  std::vector<std::uint64_t> seeds;
  for (std::uint64_t seed = shard; seed < count; seed += kShards) {
    seeds.push_back(seed);
  }
  return seeds;
}

TEST_P(SimulatedSwarm, KeepsEveryInvariant) {
  const std::vector<std::uint64_t> seeds = seeds_of(GetParam());
  Counts total;
  for (const std::uint64_t seed : seeds) {
    const RunResult result = run_seed(seed);
    EXPECT_TRUE(result.failure.empty()) << result.failure;
    for (const auto& [what, count] : result.counts) {
      total[what] += count;
    }
  }
  if (seeds.size() < 50) {
    return;
  }
  fmt::print("{} seeds: {}\n", seeds.size(), total);
  for (const char* what :
       {"acknowledged batches", "committed transactions", "aborted transactions", "offset commits",
        "follower fetches", "controller elections", "partition elections", "elections from the ELR",
        "truncations", "installed snapshots", "compacted records", "repairs", "replaced disks",
        "crashes", "power cuts", "controlled shutdowns", "recopied replicas",
        "handovers of a full disk"}) {
    EXPECT_GT(total[what], 0) << what;
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, SimulatedSwarm, ::testing::Range(std::uint64_t{0}, kShards));

// With these seeds, an I/O error ends a leader's compaction while it swaps segments.
TEST(SimulatedCompaction, AFailedLeaderDoesNotKeepItsPartition) {
  for (const std::uint64_t seed : {230U, 496U}) {
    EXPECT_EQ(run_seed(seed).failure, "");
  }
}

// With this seed, a paused follower repeats the first request of a session that has expired.
TEST(SimulatedPause, AFollowerCatchesUpOnAPartitionWithoutNewWrites) {
  EXPECT_EQ(run_seed(1054).failure, "");
}

// With this seed, a follower restarts inside a batch, and a power cut takes that batch's segment.
TEST(SimulatedPowerCut, TheFirstBatchOfARestartedReplicaIsReplayed) {
  EXPECT_EQ(run_seed(6551).failure, "");
}

// With this seed, a new replica moves its log start, and loses power before its folder is durable.
TEST(SimulatedPowerCut, ARestartedReplicaWithoutAFolderOpens) {
  EXPECT_EQ(run_seed(5392).failure, "");
}

// With this seed, a coordinator with a full disk does not learn of a topic that was just created.
TEST(SimulatedTransaction, ACoordinatorWithOutdatedMetadataOmitsNoMarker) {
  EXPECT_EQ(run_seed(6435).failure, "");
}

TEST(SimulatedTrace, ASeedRepeatsIt) {
  std::set<std::uint64_t> hashes;
  const std::uint64_t seeds = weir::testing::rounds<std::uint64_t>(4, 200);
  for (std::uint64_t seed = 0; seed < seeds; ++seed) {
    const std::uint64_t hash = run_seed(seed).trace_hash;
    EXPECT_EQ(run_seed(seed).trace_hash, hash) << "seed " << seed;
    hashes.insert(hash);
  }
  EXPECT_EQ(hashes.size(), seeds);
}

}  // namespace
}  // namespace weir::log::sim
