#include "tests/runtime/lane/lanes_world.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace weir::internal::lane_gap_test {
namespace {

using std::chrono::seconds;
using Names = std::vector<std::string>;

// The first record of session "a" is stuck, and the gap timeout is 10 seconds.
class GapTimeout : public ::testing::Test {
 public:
  GapTimeout() : test({}, {.gap_timeout = seconds(10), .has_gap_guard = false}) {
    test.assign();
    test.feed({"a"});
    stuck = *test.start();
    test.engine.dispatcher.check_gaps(test.engine.now);
  }
  void tick() {
    test.engine.advance(seconds(1));
    test.engine.dispatcher.check_gaps(test.engine.now);
    test.engine.settle();
  }
  void pass_seconds(int count) {
    for (int i = 0; i < count; ++i) {
      tick();
      while (!test.engine.letters.empty()) {
        written.push_back(test.engine.letters.front().record->offset.value());
        test.engine.answer_letters(true);
        test.engine.settle();
      }
    }
  }

  LanesTest test;
  Attempt stuck;
  std::vector<std::int64_t> written;
};

TEST_F(GapTimeout, FiresOnAQuietPartitionAndNamesTheSession) {
  pass_seconds(10);
  EXPECT_EQ(test.commit_value(), Offset(0));
  pass_seconds(1);
  EXPECT_EQ(test.commit_value(), Offset(1));
  EXPECT_EQ(test.engine.dispatcher.gaps().at(0).session, "a");
}

TEST_F(GapTimeout, LaterRecordsOfTheSessionGetTheSameTimeout) {
  test.feed({"a", "a", "b"});
  test.run_all();
  pass_seconds(20);
  EXPECT_EQ(test.commit_value(), Offset(1));
  pass_seconds(2);
  EXPECT_EQ(test.commit_value(), Offset(4));
  EXPECT_THAT(written, ::testing::ElementsAre(0, 1, 2));
}

TEST_F(GapTimeout, TheOffsetFollowsAnActiveSession) {
  for (int i = 0; i < 100; ++i) {
    test.feed({"a"});
    pass_seconds(1);
  }
  EXPECT_EQ(test.commit_value(), Offset(91));  // all but the last 10 seconds
  test.finish(stuck, Outcome::ok());
  EXPECT_EQ(test.run_all().size(), 10U);
}

TEST_F(GapTimeout, ARecordWhoseDeadLetterIsUnderWayDoesNotRun) {
  test.feed({"a"});
  pass_seconds(21);
  test.feed({"a"});
  tick();
  ASSERT_EQ(test.engine.letters.size(), 1U);
  test.finish(stuck, Outcome::ok());
  EXPECT_FALSE(test.start().has_value());
  test.engine.answer_letters(true);
  EXPECT_EQ(test.run_all(), (Names{"a/3"}));
  EXPECT_EQ(test.commit_value(), Offset(3));
}

TEST_F(GapTimeout, AHandOverNamesTheBlockedSession) {
  pass_seconds(11);
  LaneShard& shard = test.engine.shard;
  shard.drain(0, LaneShard::Drain::kRunning);
  EXPECT_THAT(
      shard.report().warnings,
      ::testing::ElementsAre(::testing::HasSubstr("session \"a\" is still in the handler")));
}

}  // namespace
}  // namespace weir::internal::lane_gap_test
