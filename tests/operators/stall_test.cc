#include "operators/instances/progress_watch.h"
#include "operators/session/session_stalls.h"
#include "tests/operators/support/app_world.h"
#include "tests/support/succeeds.h"

#include <weir/operators/status_pages.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

// Work that waits without progress.
namespace weir::test::stall_test {
namespace {

using internal::ProgressWatch;
using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::Not;
using testing::succeeds;

// The first second with a stall, or 0 if there is none in 100 seconds.
template <class WaitsAt>
int first_stall(const WaitsAt& waits_at) {
  ProgressWatch watch;
  for (int second = 0; second <= 100; ++second) {
    if (watch.observe(waits_at(second), MonotonicTime() + seconds(second)).has_value()) {
      return second;
    }
  }
  return 0;
}

TEST(ProgressWatch, CountsOnlyTimeWithoutProgress) {
  using Waits = std::vector<ProgressWatch::Wait>;
  EXPECT_EQ(first_stall([](int) { return Waits(); }), 0);
  EXPECT_EQ(first_stall([](int) { return Waits{{"a"}}; }), 20);
  EXPECT_EQ(first_stall([](int) { return Waits{{"a", 0, "", seconds(30)}}; }), 50);
  EXPECT_EQ(first_stall([](int at) { return Waits{{"a", static_cast<std::uint64_t>(at / 19)}}; }),
            0);
  EXPECT_EQ(first_stall([](int at) { return Waits(at == 15 ? 0 : 1, {"a"}); }), 36);
  EXPECT_EQ(first_stall([](int at) { return Waits{{"a", static_cast<std::uint64_t>(at)}, {"b"}}; }),
            20);
}

TEST(ProgressWatch, APauseOfTheProcessIsNoStall) {
  ProgressWatch watch;
  EXPECT_FALSE(watch.observe({{"a"}}, MonotonicTime()).has_value());
  EXPECT_FALSE(watch.observe({{"a"}}, MonotonicTime() + std::chrono::hours(1)).has_value());
}

class ProcessorStalls : public ::testing::Test {
 protected:
  // Observes the facts in each second from `first` to `last`. Returns how often it was stalled.
  int stalled_seconds(int first, int last, const internal::SessionStalls::Facts& facts) {
    int stalled = 0;
    for (int second = first; second <= last; ++second) {
      stalls_.observe("bots", facts, MonotonicTime() + seconds(second));
      SessionReport report;
      stalls_.report(report);
      stalled += report.waiting.empty() ? 0 : 1;
    }
    return stalled;
  }

  internal::SessionStalls stalls_;
};

TEST_F(ProcessorStalls, OutlastsTheLossOfThePartitions) {
  EXPECT_EQ(stalled_seconds(0, 19, {.is_unconfirmed = true, .lease = seconds(0)}), 0);
  EXPECT_EQ(stalled_seconds(20, 29, {.is_unconfirmed = true, .lease = seconds(0)}), 10);
  EXPECT_EQ(stalled_seconds(30, 99, {.is_joining = true, .lease = seconds(0)}), 70);
  EXPECT_EQ(stalled_seconds(100, 109, {.lease = seconds(40)}), 0);
}

TEST_F(ProcessorStalls, OutlastsARequestThatHasBlockedThePoll) {
  EXPECT_EQ(stalled_seconds(0, 0, {.lease = seconds(40)}), 0);
  EXPECT_EQ(stalled_seconds(35, 35, {.lease = seconds(5)}), 1);
  EXPECT_EQ(stalled_seconds(36, 99, {.is_joining = true, .lease = seconds(0)}), 64);
  EXPECT_EQ(stalled_seconds(100, 109, {.lease = seconds(40)}), 0);
}

TEST_F(ProcessorStalls, IsNotAssumedAfterASilenceIfTheLeaseIsEndless) {
  EXPECT_EQ(stalled_seconds(0, 0, {}), 0);
  EXPECT_EQ(stalled_seconds(60, 69, {}), 0);
}

class Stalls : public ::testing::Test {
 protected:
  void start() {
    world_.backend = &log_;
    world_.make_topic("lines", 1);
    world_.make_topic("word-counts", 1);
    app_ = world_.make_app(word_count(), options_);
    ASSERT_TRUE(succeeds(app_->start()));
  }
  void run_for(seconds time) {
    const MonotonicTime end = world_.clock.monotonic() + time;
    const auto has_ended = [&] {
      world_.clock.advance(std::chrono::milliseconds(200));
      return world_.clock.monotonic() >= end;
    };
    ASSERT_TRUE(succeeds(step_until(world_, *app_, has_ended)));
  }
  std::string health() { return app_pages(*app_).at("/health")({}).body; }

  World world_;
  DyingBackend log_{world_.memory};
  AppOptions options_ = world_.options();
  std::unique_ptr<App> app_;
};

TEST_F(Stalls, TasksThatAreRecreatedAgainAndAgainStallUntilTheCauseEnds) {
  start();
  run_for(seconds(2));
  log_.die_at(log_.calls());
  run_for(seconds(15));
  EXPECT_THAT(health(), Not(HasSubstr("no progress")));
  run_for(seconds(15));
  EXPECT_THAT(health(), HasSubstr("times without a commit, last after KAFKA_STORAGE_ERROR"));

  log_.die_at(UINT64_MAX);
  run_for(seconds(10));
  EXPECT_EQ(health(), "ok\n");
}

TEST_F(Stalls, WorkMayWaitForALongCommitInterval) {
  options_.commit_interval_ms = 50'000;
  options_.early_commit = "never";
  start();
  world_.produce_lines({"one two"});
  for (int round = 0; round < 24; ++round) {
    run_for(seconds(5));
    ASSERT_EQ(health(), "ok\n") << round;
  }
}

}  // namespace
}  // namespace weir::test::stall_test
