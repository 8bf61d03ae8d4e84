#include "operators/app/frontier_check.h"

#include "tests/operators/support/app_world.h"

#include <weir/runtime/commit_metadata.h>

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace weir::internal::frontier_check_test {
namespace {

constexpr Stamp kTarget{1000, 0};

// "in" with two partitions feeds "middle" with one.
struct Stages : test::World {
  Stages() {
    make_topic("in", 2);
    make_topic("middle", 1);
    check.begin(kTarget);
  }
  void store(const std::string& topic, std::int32_t partition, std::size_t records) {
    produce(topic, partition, std::vector<RecordRef>(records, RecordRef{.timestamp = 1}));
  }
  void commit(const std::string& topic, std::int32_t partition, std::int64_t offset,
              const InputProgress& progress) {
    const PartitionOffset committed{
        {topic, PartitionId(partition)},
        {Offset(offset), kNoLeaderEpoch,
         encode_commit_metadata({.order = encode_input_progress(progress)})}};
    ASSERT_TRUE(memory.make_group("app").value()->commit({&committed, 1}).ok());
  }
  FrontierCheck::Outcome pass() { return check.pass(memory.admin()).value(); }

  FrontierCheck check{
      std::vector<OrderStage>{{.group = "app",
                               .partitions = {{"in", PartitionId(0)}, {"in", PartitionId(1)}},
                               .is_stable_only = {false, false}},
                              {.group = "app",
                               .partitions = {{"middle", PartitionId(0)}},
                               .is_stable_only = {false},
                               .holds = true,
                               .releases = true}}};
};

TEST(FrontierCheck, IgnoresEmptyAndCaughtUpPartitions) {
  Stages stages;
  stages.store("in", 0, 3);
  stages.commit("in", 0, 3, {.next = {5, 0}});

  EXPECT_EQ(stages.pass().frontier, kTarget);
  EXPECT_FALSE(stages.check.is_running());
}

TEST(FrontierCheck, WaitsForTheLowestPartitionWithUnreadRecords) {
  Stages stages;
  stages.store("in", 0, 10);
  stages.store("in", 1, 10);
  stages.commit("in", 0, 4, {.next = {70, 0}});
  EXPECT_EQ(stages.pass().frontier, Stamp()) << "partition 1 has no commit";

  stages.commit("in", 1, 3, {.next = {60, 2}});

  const FrontierCheck::Outcome outcome = stages.pass();
  EXPECT_EQ(outcome.frontier, (Stamp{60, 2}));
  EXPECT_EQ(outcome.wait, (TaskWait{{"in", PartitionId(1)}, 7, 60}));
}

TEST(FrontierCheck, EndsARoundAlthoughOldRecordsKeepComing) {
  Stages stages;
  stages.store("in", 0, 1);
  stages.pass();
  stages.store("in", 0, 1);
  stages.store("middle", 0, 1);
  stages.commit("in", 0, 1, {.next = {1, 0}});
  EXPECT_EQ(stages.pass().wait->partition.topic, "middle");

  stages.store("middle", 0, 1);
  stages.commit("middle", 0, 1, {.next = {1, 0}});

  EXPECT_EQ(stages.pass().frontier, kTarget);
}

TEST(FrontierCheck, WaitsForAWithheldResultOfATaskWithoutInput) {
  Stages stages;
  stages.commit("middle", 0, 0, {.release = 300});

  EXPECT_EQ(stages.pass().frontier, (Stamp{300, 0}));
}

TEST(FrontierCheck, StopsWaitingForATopicThatWasDeleted) {
  Stages stages;
  stages.store("in", 0, 10);
  stages.pass();

  ASSERT_TRUE(stages.memory.admin().delete_topic("in").ok());

  for (int pass = 0; pass < 20 && stages.check.is_running(); ++pass) {
    stages.pass();
  }
  EXPECT_FALSE(stages.check.is_running());
}

}  // namespace
}  // namespace weir::internal::frontier_check_test
