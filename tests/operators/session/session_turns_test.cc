#include "operators/session/session_turns.h"

#include "tests/support/size_of_run.h"

#include <weir/runtime/rng.h>

#include <gtest/gtest.h>

#include <map>

namespace weir::internal::session_turns_test {
namespace {

TEST(SessionTurns, ChildrenWaitForWhatTheLeadHadFetchedBefore) {
  SessionTurns turns(PartitionId(1), Offset(7));
  turns.set_committed(PartitionId(1), Offset(6));
  EXPECT_TRUE(turns.needs_of(PartitionId(1)).empty());
  EXPECT_EQ(turns.needs_of(PartitionId(3)), (SessionTurns::Needs{{PartitionId(1), Offset(7)}}));
  turns.set_committed(PartitionId(1), Offset(7));
  EXPECT_TRUE(turns.needs_of(PartitionId(3)).empty());
}

TEST(SessionTurns, ARecordNeedsItsSessionsLastUncommittedRecordInAnotherPartition) {
  Rng rng(testing::seed_of_run());
  SessionTurns turns(PartitionId(0), kNoOffset);
  std::map<std::uint64_t, std::pair<PartitionId, std::int64_t>> last;
  std::map<PartitionId, std::int64_t> ends;
  std::map<PartitionId, std::int64_t> committed;
  for (int i = 0; i < 5'000; ++i) {
    const std::uint64_t session = rng.below(900) * 77;
    const PartitionId partition(static_cast<std::int32_t>(rng.below(3)));
    SessionTurns::Needs expected;
    if (const auto found = last.find(session); found != last.end()) {
      const auto& [other, end] = found->second;
      if (other != partition && committed[other] < end) {
        expected[other] = Offset(end);
      }
    }
    SessionTurns::Needs needs;
    turns.claim(session, partition, Offset(ends[partition]), needs);
    last[session] = {partition, ++ends[partition]};
    turns.settle(needs);
    ASSERT_EQ(needs, expected) << i;
    if (rng.below(200) == 0) {
      committed[partition] = ends[partition];
      turns.set_committed(partition, Offset(committed[partition]));
    }
  }
}

}  // namespace
}  // namespace weir::internal::session_turns_test
