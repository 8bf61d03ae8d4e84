#include "operators/instances/shared_frontiers.h"

#include <gtest/gtest.h>

#include <chrono>

namespace weir::internal::shared_frontiers_test {
namespace {

using std::chrono::milliseconds;

constexpr MonotonicTime kStart(std::chrono::hours(1));

FrontierReport pass_of(std::uint32_t author, Timestamp time) {
  return {.sub_topology = 1, .author = author, .frontier = {.time = time}, .target_time = time};
}

// Its threads have the ranks 0 and 3 of 4.
SharedFrontiers instance() {
  SharedFrontiers frontiers;
  frontiers.set_ranks({{0, 0}, {1, 3}}, 4);
  return frontiers;
}

TEST(SharedFrontiers, TheSuccessorOfTheLastAuthorIsFirstAndTheAuthorLast) {
  SharedFrontiers frontiers = instance();
  ASSERT_TRUE(frontiers.receive(pass_of(2, 50), kStart));
  EXPECT_EQ(frontiers.turn_of(1, 1), kStart);
  EXPECT_EQ(frontiers.turn_of(0, 1), kStart + milliseconds(25));

  ASSERT_TRUE(frontiers.publish(1, pass_of(0, 60), kStart));
  EXPECT_EQ(frontiers.turn_of(0, 1), kStart);
  EXPECT_EQ(frontiers.turn_of(1, 1), kStart + milliseconds(75));
}

TEST(SharedFrontiers, ARoundThatContinuesIsLeftToItsAuthor) {
  SharedFrontiers frontiers = instance();
  FrontierReport unfinished = pass_of(2, 50);
  unfinished.wait = TaskWait{.partition = {"in", PartitionId(0)}};
  frontiers.receive(unfinished, kStart);
  EXPECT_EQ(frontiers.turn_of(1, 1), kStart + milliseconds(300));
}

TEST(SharedFrontiers, TheOnlyThreadWithRecordsDoesNotWaitForAllOthers) {
  SharedFrontiers frontiers;
  frontiers.set_ranks({{0, 7}}, 100);
  frontiers.publish(0, pass_of(0, 50), kStart);
  EXPECT_EQ(frontiers.turn_of(0, 1), kStart + milliseconds(100));
}

TEST(SharedFrontiers, PassesOnOnlyTheLatestNewsOfItsOwnThreads) {
  SharedFrontiers frontiers = instance();
  EXPECT_TRUE(frontiers.publish(0, pass_of(0, 50), kStart));
  EXPECT_FALSE(frontiers.publish(0, pass_of(0, 50), kStart + milliseconds(10)));
  EXPECT_TRUE(frontiers.publish(1, pass_of(0, 60), kStart + milliseconds(20)));

  const std::vector<FrontierReport> sent = frontiers.take_unsent();
  ASSERT_EQ(sent.size(), 1U);
  EXPECT_EQ(sent[0].author, 3U);
  EXPECT_FALSE(frontiers.receive(sent[0], kStart));
  EXPECT_TRUE(frontiers.take_unsent().empty());
}

}  // namespace
}  // namespace weir::internal::shared_frontiers_test
