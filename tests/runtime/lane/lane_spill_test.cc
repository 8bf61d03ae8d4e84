#include "tests/runtime/lane/lanes_world.h"
#include "tests/support/size_of_run.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

// Hot sessions, option b: their waiting records are left to the log.

namespace weir::internal::lane_spill_test {
namespace {

using std::chrono::seconds;
using ::testing::IsEmpty;
using Names = std::vector<std::string>;

LaneOptions lanes_that_spill(std::uint32_t lane_records) {
  LaneOptions options;
  options.spills_hot = true;
  options.lane_records_max = lane_records;
  options.stash_records_high = 4;
  options.stash_records_low = 1;
  return options;
}

DispatchOptions dispatch_that_spills(std::uint32_t refill_records = 3) {
  DispatchOptions options;
  options.spills_hot = true;
  options.refill_records = refill_records;
  return options;
}

std::vector<std::string> hot_and_cold(int rounds) {
  std::vector<std::string> sessions;
  for (int i = 0; i < rounds; ++i) {
    sessions.insert(sessions.end(), {"hot", "hot", "cold-" + std::to_string(i)});
  }
  return sessions;
}

Names numbers(const std::string& session, int from, int to) {
  Names names;
  for (int i = from; i <= to; ++i) {
    names.push_back(session + "/" + std::to_string(i));
  }
  return names;
}

// Runs and refills until nothing is left.
Names run_everything(LanesTest& test) {
  Names names;
  while (true) {
    test.refill();
    const Names some = test.run_all();
    if (some.empty()) {
      return names;
    }
    names.insert(names.end(), some.begin(), some.end());
  }
}

TEST(HotSession, ColdSessionsGoOnBesideIt) {
  LanesTest test(lanes_that_spill(4), dispatch_that_spills());
  test.assign();
  test.feed({"hot"});
  const Attempt slow = *test.start();
  test.feed(hot_and_cold(50));

  EXPECT_EQ(test.run_all().size(), 50U);  // every cold one
  EXPECT_THAT(test.engine.dispatcher.pauses(), IsEmpty());
  EXPECT_EQ(test.engine.dispatcher.spilled(), 96U);
  EXPECT_EQ(test.engine.shard.size().records, 5U);

  test.finish(slow, Outcome::ok());
  EXPECT_EQ(run_everything(test), numbers("hot", 2, 101));
  EXPECT_EQ(test.commit_value(), test.log.end);
  EXPECT_EQ(test.engine.dispatcher.blocks(), 0U);
}

// What `pause` does with the same records.
TEST(HotSession, PausesItsPartitionWithoutSpilling) {
  LaneOptions lanes = lanes_that_spill(4);
  lanes.spills_hot = false;
  LanesTest test(lanes);
  test.assign();
  test.feed({"hot"});
  const Attempt slow = *test.start();
  test.feed(hot_and_cold(50));

  EXPECT_LT(test.run_all().size(), 50U);
  ASSERT_EQ(test.engine.dispatcher.pauses().size(), 1U);
  test.finish(slow, Outcome::ok());
}

// Records that were under way to a full lane come back later than the first; none is overtaken.
TEST(HotSession, ReadsNothingAgainBeforeEverythingHasComeBack) {
  LanesTest test(lanes_that_spill(1), dispatch_that_spills(100));
  test.assign();
  for (int i = 1; i <= 9; ++i) {
    test.log.add("hot", static_cast<std::uint64_t>(i));
  }
  Engine& engine = test.engine;
  for (const int end : {3, 6, 9}) {
    RecordBlock block = make_block(test.log, Offset(end - 3), 3);
    engine.dispatcher.offer(0, std::move(block), {}, engine.now);
    engine.take_messages();
  }
  ASSERT_EQ(engine.to_shard.size(), 3U);
  engine.move_message();
  engine.finish(*test.start(), Outcome::ok());
  engine.take_report();
  engine.move_report();
  EXPECT_EQ(engine.dispatcher.spilled(), 2U);
  EXPECT_FALSE(engine.dispatcher.next_refill().has_value());

  engine.settle();
  EXPECT_EQ(engine.dispatcher.spilled(), 8U);
  test.refill();
  EXPECT_EQ(run_everything(test), numbers("hot", 2, 9));
}

// Retention and compaction go on while records wait.
TEST(HotSession, FinishesWhatVanishedAsGaps) {
  LanesTest test(lanes_that_spill(2), dispatch_that_spills(2));
  test.assign();
  test.feed(std::vector<std::string>(12, "hot"));
  EXPECT_EQ(test.run_all(), numbers("hot", 1, 2));
  const std::vector<Offset> lost = {Offset(2), Offset(3), Offset(5), Offset(11)};
  Names rest;
  for (int i = 0; i < 12; ++i) {
    test.refill(lost);
    const Names some = test.run_all();
    rest.insert(rest.end(), some.begin(), some.end());
  }

  EXPECT_EQ(rest, (Names{"hot/5", "hot/7", "hot/8", "hot/9", "hot/10", "hot/11"}));
  EXPECT_EQ(test.engine.dispatcher.counters().vanished, 4U);
  EXPECT_EQ(test.commit_value(), test.log.end);
}

TEST(HotSession, PausesAtTheBoundOfSpilledRecords) {
  DispatchOptions dispatch = dispatch_that_spills();
  dispatch.spilled_max = 20;
  LanesTest test(lanes_that_spill(4), dispatch);
  test.assign();
  test.feed(std::vector<std::string>(24, "hot"));
  const std::vector<PauseChange> paused = test.engine.dispatcher.pauses();
  ASSERT_EQ(paused.size(), 1U);
  EXPECT_TRUE(paused[0].is_paused);

  EXPECT_EQ(run_everything(test), numbers("hot", 1, 24));
  const std::vector<PauseChange> resumed = test.engine.dispatcher.pauses();
  ASSERT_EQ(resumed.size(), 1U);
  EXPECT_FALSE(resumed[0].is_paused);
}

// The byte bound is the primary one: the lane is far from full, but holds most of what there is.
TEST(HotSession, GivesItsBytesBackWhenTheyRunOut) {
  DispatchOptions dispatch = dispatch_that_spills(10);
  dispatch.bytes_max = 40'000;
  LanesTest test(lanes_that_spill(100'000), dispatch);
  test.assign();
  test.feed({"hot", "cold"});
  const Attempt slow = *test.start();
  std::size_t cold = test.run_all().size();
  for (int i = 0; i < 200; ++i) {
    test.feed({"hot", "hot", "hot", "cold"});
    cold += test.run_all().size();
    test.engine.dispatcher.pauses();
    test.engine.settle();
    EXPECT_LE(test.engine.dispatcher.bytes(), dispatch.bytes_max);
    for (const PauseChange& change : test.engine.dispatcher.pauses()) {
      EXPECT_FALSE(change.is_paused);
    }
  }

  EXPECT_EQ(cold, 201U);
  EXPECT_GT(test.engine.dispatcher.spilled(), 0U);
  test.finish(slow, Outcome::ok());
  EXPECT_EQ(run_everything(test), numbers("hot", 2, 601));
}

// Codec 3 says it in a few bytes, however many records wait.
TEST(HotSession, ARestartGoesOnWhereEachSessionWas) {
  const int turns = weir::testing::rounds(5'000, 5'000);
  LanesTest test(lanes_that_spill(4), dispatch_that_spills());
  test.assign();
  test.feed(hot_and_cold(turns));
  std::size_t hot = 0;
  for (int i = 0; i < 3; ++i) {
    for (const std::string& name : test.run_all()) {
      hot += name.starts_with("hot") ? 1U : 0U;
    }
    test.refill();
  }
  test.commit();
  EXPECT_LT(test.committed.metadata.size(), 100U);

  LanesTest next(lanes_that_spill(4), dispatch_that_spills());
  next.log = test.log;
  next.committed = test.committed;
  next.assign();
  next.fetch();
  EXPECT_EQ(run_everything(next), numbers("hot", static_cast<int>(hot) + 1, 2 * turns));
}

// A lane that waits for records from the log is no idle one; afterwards it is.
TEST(HotSession, IsASessionAsAnyOtherAfterwards) {
  LanesTest test(lanes_that_spill(2), dispatch_that_spills());
  test.assign();
  test.feed(std::vector<std::string>(5, "hot"));
  EXPECT_EQ(test.run_all(), numbers("hot", 1, 2));
  test.engine.advance(seconds(60));
  EXPECT_EQ(test.engine.shard.size().lanes, 1U);
  EXPECT_EQ(run_everything(test), numbers("hot", 3, 5));

  test.feed({"hot"});
  EXPECT_EQ(test.run_all(), numbers("hot", 6, 6));
  EXPECT_EQ(test.engine.dispatcher.counters().spilled, 3U);
  test.engine.advance(seconds(60));
  EXPECT_EQ(test.engine.shard.size().lanes, 0U);
}

TEST(HotSession, IsTheNextOwnersAfterAHandOver) {
  LanesTest test(lanes_that_spill(2), dispatch_that_spills());
  test.assign();
  test.feed(std::vector<std::string>(9, "hot"));
  EXPECT_EQ(test.run_all(), numbers("hot", 1, 2));
  const Refill stale = *test.engine.dispatcher.next_refill();
  test.engine.dispatcher.drain(0, Dispatcher::Drain::kRunning);
  test.engine.settle();
  EXPECT_TRUE(test.engine.dispatcher.is_drained(0));
  test.commit();
  test.engine.dispatcher.release(0);

  test.assign();
  test.engine.dispatcher.refill(stale, make_block(test.log, stale.offsets), {}, test.engine.now);
  test.fetch();
  EXPECT_EQ(run_everything(test), numbers("hot", 3, 9));
}

// Its handler still runs when the partition comes back.
TEST(HotSession, ATombstoneTakesRecordsOfTheNextEpoch) {
  LanesTest test(lanes_that_spill(2), dispatch_that_spills());
  test.assign();
  test.feed(std::vector<std::string>(5, "hot"));
  const Attempt slow = *test.start();
  test.engine.dispatcher.release(0);
  test.assign();
  test.fetch();
  test.finish(slow, Outcome::ok());
  EXPECT_EQ(run_everything(test), numbers("hot", 1, 5));
}

}  // namespace
}  // namespace weir::internal::lane_spill_test
