#include "operators/app/release_pacer.h"
#include "tests/operators/support/embedded_log_world.h"
#include "tests/support/succeeds.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

// At low traffic, results become visible without the clock reaching the commit interval.
namespace weir::test::early_release_test {
namespace {

using internal::PendingOutput;
using internal::ReleasePacer;
using testing::succeeds;
using Action = ReleasePacer::Action;
using Ms = std::chrono::milliseconds;
using Text = std::string;
using Texts = std::vector<Text>;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Text> kOut{"out"};
constexpr PendingOutput kWaiting{.is_caught_up = true, .has_work = true, .is_buffered = true};

MonotonicTime at(int ms) {
  return MonotonicTime() + std::chrono::hours(1) + Ms(ms);
}

TEST(ReleasePacer, ReleasesNothingDuringABacklogOrWithoutOutput) {
  const ReleasePacer pacer({.commits_early = true});
  EXPECT_EQ(pacer.next({.has_work = true, .is_buffered = true}, at(0)).action, Action::kNone);
  EXPECT_EQ(pacer.next({.is_caught_up = true}, at(0)).wait, Duration::max());
  EXPECT_EQ(pacer.next(kWaiting, at(0)).action, Action::kCommit);
  EXPECT_EQ(ReleasePacer({.commits_early = false}).next(kWaiting, at(0)).action, Action::kFlush);
}

TEST(ReleasePacer, HeavyTrafficGetsOneFlushPerWindowAndNoEarlyCommit) {
  ReleasePacer pacer({.commits_early = true});
  std::uint64_t processed = 0;
  int flushes = 0;
  for (int ms = 0; ms < 1000; ++ms) {
    pacer.observe(processed += ms == 0 ? 200 : 2, at(ms));
    if (const auto step = pacer.next(kWaiting, at(ms)); step.wait == Duration::zero()) {
      EXPECT_EQ(step.action, Action::kFlush) << ms;
      pacer.released(at(ms), at(ms));
      ++flushes;
    }
  }
  EXPECT_EQ(flushes, 10);
  EXPECT_EQ(pacer.next(kWaiting, at(1100)).action, Action::kCommit);
}

TEST(ReleasePacer, SlowCommitsGetABurstAndThenTheirShareOfTheTime) {
  ReleasePacer pacer({.commits_early = true, .cost_factor = 5});
  std::vector<int> starts;
  for (int ms = 0; ms < 200;) {
    const Duration wait = pacer.next(kWaiting, at(ms)).wait;
    ms += static_cast<int>(wait / Ms(1));
    starts.push_back(ms);
    pacer.released(at(ms), at(ms + 10));
    ms += 10;
  }
  EXPECT_EQ(starts, (std::vector{0, 10, 20, 50, 100, 150, 200}));
}

TEST(ReleasePacer, ATrickleIsNotPacedOnASlowDisk) {
  const auto wait_after = [](std::uint64_t records) {
    ReleasePacer pacer({.commits_early = true, .exempts_trickle = true});
    pacer.observe(records, at(0));
    pacer.released(at(0), at(200));
    return pacer.next(kWaiting, at(200)).wait;
  };
  EXPECT_EQ(wait_after(30), Duration::zero());
  EXPECT_EQ(wait_after(31), Ms(100));
  EXPECT_EQ(wait_after(0), Ms(100));  // the output of a punctuator
}

Topology copy() {
  StreamBuilder builder;
  builder.from(kIn).to(kOut);
  return std::move(builder).build();
}

Topology two_repartitions_and_a_reduce() {
  StreamBuilder builder;
  builder.from(kIn)
      .repartition({.name = "first"})
      .group_by([](const Text& /*value*/) { return Text("all"); })
      .reduce(KvStore<Text, Text>{"joined"}, [](const Text& a, const Text& b) { return a + b; })
      .to_stream()
      .to(kOut);
  return std::move(builder).build();
}

class EarlyRelease : public ::testing::TestWithParam<Text> {
 protected:
  void start(Topology topology, std::map<Text, Text> settings = {}) {
    world_.create("in", 2);
    world_.create("out", 1);
    settings.insert(
        {{"application.id", "a"}, {"state.dir", "/state"}, {"processing.guarantee", GetParam()}});
    AppOptions options = AppOptions::parse(settings).value();
    options.manual_stepping = true;
    app_ = world_.make_app(std::move(topology), options);
    ASSERT_TRUE(succeeds(app_->start()));
    ASSERT_TRUE(
        succeeds(step_until(world_, *app_, [&] { return app_->state() == AppState::kRunning; })));
  }
  // Lets `time` pass, then runs the threads with the clock stopped.
  void run(Ms time) {
    world_.clock.advance(time);
    for (int i = 0; i < 12; ++i) {
      ASSERT_TRUE(succeeds(app_->run_once(Duration::zero())));
      world_.executor.run_ready();
    }
  }
  void send(ByteView value, int copies = 1) {
    world_.append({"in", PartitionId(0)}, "k", value, world_.clock.now(), copies);
  }
  double commits() { return metric_total(*app_, "weir_app_commits_total"); }

  EmbeddedLogWorld world_;
  std::unique_ptr<App> app_;
};

TEST_P(EarlyRelease, ARecordCrossesTwoRepartitionsWhileTheClockStandsStill) {
  start(two_repartitions_and_a_reduce(), {{"num.stream.threads", "2"}});
  for (const char* value : {"a", "b", "c"}) {
    send(value);
    run(Ms(1));
  }
  EXPECT_EQ(world_.visible("out"), (Texts{"a", "ab", "abc"}));
}

TEST_P(EarlyRelease, StatelessOutputDoesNotWaitForALongInterval) {
  start(copy(), {{"commit.interval.ms", "5000"}});
  send("a");
  run(Ms(1));
  EXPECT_EQ(world_.visible("out"), Texts{"a"});
  EXPECT_EQ(commits(), GetParam() == "at_least_once" ? 0 : 1);
}

TEST_P(EarlyRelease, TheEndOfABurstDoesNotWaitForALongInterval) {
  start(copy(), {{"commit.interval.ms", "5000"}});
  send("a", 150);
  run(Ms(1));
  send("b", 150);
  run(Ms(1));
  EXPECT_LT(world_.visible("out").size(), 300U);
  run(Ms(200));
  EXPECT_EQ(world_.visible("out").size(), 300U);
}

TEST_P(EarlyRelease, AnExplicitIntervalThinsOutTableUpdates) {
  start(two_repartitions_and_a_reduce(), {{"commit.interval.ms", "100"}});
  for (const char* value : {"a", "b", "c"}) {
    send(value);
    run(Ms(1));
  }
  for (int i = 0; i < 6; ++i) {
    run(Ms(100));
  }
  EXPECT_EQ(world_.visible("out"), Texts{"abc"});
}

TEST_P(EarlyRelease, CanBeCombinedWithAnExplicitInterval) {
  start(two_repartitions_and_a_reduce(),
        {{"commit.interval.ms", "5000"}, {"weir.commit.early", "always"}});
  send("a");
  run(Ms(1));
  EXPECT_EQ(world_.visible("out"), Texts{"a"});
}

TEST_P(EarlyRelease, AnIdleApplicationDoesNotCommit) {
  start(two_repartitions_and_a_reduce());
  send("a");
  for (int i = 0; i < 5; ++i) {
    run(Ms(100));
  }
  const double before = commits();
  for (int i = 0; i < 20; ++i) {
    run(Ms(70));
  }
  EXPECT_EQ(commits(), before);
}

INSTANTIATE_TEST_SUITE_P(Guarantee, EarlyRelease,
                         ::testing::Values("at_least_once", "exactly_once_v2"));

}  // namespace
}  // namespace weir::test::early_release_test
