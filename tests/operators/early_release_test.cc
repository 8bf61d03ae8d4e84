#include "tests/operators/session/session_world.h"
#include "tests/operators/support/embedded_log_world.h"
#include "tests/support/succeeds.h"

#include <weir/runtime/release_pacer.h>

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
  EXPECT_EQ(pacer.next({.has_work = true, .is_buffered = true}, at(0)).action, Action::kNothing);
  EXPECT_EQ(pacer.next({.is_caught_up = true}, at(0)).wait, Duration::max());
  EXPECT_EQ(pacer.next(kWaiting, at(0)).action, Action::kCommit);
  EXPECT_EQ(ReleasePacer({.commits_early = false}).next(kWaiting, at(0)).action, Action::kFlush);
}

TEST(ReleasePacer, SlowCommitsGetABurstAndThenTheirShareOfTheTime) {
  ReleasePacer pacer({.commits_early = true, .is_shared_log = true});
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
    ReleasePacer pacer({.commits_early = true});
    pacer.observe(records);
    pacer.released(at(0), at(200));
    return pacer.next(kWaiting, at(200)).wait;
  };
  // The commit took 200 ms, and there was a credit of 100.
  EXPECT_EQ(wait_after(100), Duration::zero());
  EXPECT_EQ(wait_after(101), Ms(3));
  EXPECT_EQ(wait_after(100'000), Ms(700));
  EXPECT_EQ(wait_after(0), Ms(700));  // the output of a punctuator
}

// The commits of ten seconds, each of which takes `took`, with a record every `gap`.
int commits_on_a_cluster(Duration gap, Duration took, bool is_unlimited = false) {
  ReleasePacer pacer({.commits_early = true, .is_shared_log = true, .is_unlimited = is_unlimited});
  std::uint64_t committed = 0;
  int commits = 0;
  for (MonotonicTime now = at(0); now < at(10'000); now += std::chrono::microseconds(100)) {
    const auto arrived = static_cast<std::uint64_t>((now - at(0)) / gap) + 1;
    pacer.observe(arrived);
    if (pacer.next({.is_caught_up = true, .has_work = arrived > committed}, now).wait ==
        Duration::zero()) {
      pacer.released(now, now + took);
      now += took;
      committed = arrived;
      ++commits;
    }
  }
  return commits;
}

TEST(ReleasePacer, EveryRecordOfATrickleGetsItsOwnCommitOnACluster) {
  EXPECT_EQ(commits_on_a_cluster(Ms(20), Ms(15)), 500);
}

// The slack is the credit, and the first commits, which have few records.
TEST(ReleasePacer, BoundsTheCommitsPerSecondOnACluster) {
  EXPECT_NEAR(commits_on_a_cluster(Ms(4), Duration::zero()), 2'000, 25);  // 200 a second
  EXPECT_NEAR(commits_on_a_cluster(Ms(1), Ms(10)), 200, 10);              // a fifth of the time
  // Each record costs at most 3 ms, so the credit of a rate just above that lasts longer.
  EXPECT_NEAR(commits_on_a_cluster(Ms(2), Ms(10)), 220, 10);
  EXPECT_NEAR(commits_on_a_cluster(std::chrono::microseconds(10), Ms(10)), 200, 10);
}

TEST(ReleasePacer, CommitsBackToBackWithoutALimit) {
  EXPECT_NEAR(commits_on_a_cluster(Ms(1), Ms(2), true), 10'000 / 2.1, 1);  // with the test's step
}

class EarlySessionCommit : public ::testing::Test {
 protected:
  void open(const SessionHandler& handler = testing::append,
            Duration interval = SessionOptions().commit_interval) {
    world_.create("in", 1);
    world_.create("out", 1);
    options_.group = "bots";
    options_.topics = {"in"};
    options_.outputs = {"out"};
    options_.lanes.has_threads = false;
    options_.lanes.commit_interval = interval;
    options_.transaction = SessionTransaction::kBulk;
    processor_ = SessionProcessor::open(*world_.backend, world_.clock, options_, handler).value();
    world_.clock.advance(std::chrono::minutes(1));
    send("first");  // committed at once in any case, because the interval is over
    run(Ms(0));
  }
  void run(Ms time) {
    world_.clock.advance(time);
    for (int i = 0; i < 12; ++i) {
      ASSERT_TRUE(succeeds(processor_->run_once(Duration::zero())));
      world_.executor.run_ready();
    }
  }
  void send(ByteView session, int copies = 1) {
    world_.append({"in", PartitionId(0)}, session, "x", world_.clock.now(), copies);
  }
  std::uint64_t commits() const { return processor_->signals().commits; }

  EmbeddedLogWorld world_;
  SessionProcessorOptions options_ = [] {
    SessionProcessorOptions options;
    options.processing_guarantee = ProcessingGuarantee::kExactlyOnceV2;
    return options;
  }();
  std::unique_ptr<SessionProcessor> processor_;
};

TEST_F(EarlySessionCommit, ReleasesEachReplyOfATrickleAndThenStaysIdle) {
  open();
  for (int i = 0; i < 2; ++i) {
    send("k");
    run(Ms(1));
  }
  EXPECT_EQ(world_.visible("out"), (Texts{"x", "x", "xx"}));
  const std::uint64_t before = commits();
  run(Ms(5'000));
  EXPECT_EQ(commits(), before);
}

TEST_F(EarlySessionCommit, IsNotHeldBackByASessionThatRetries) {
  options_.lanes.retry.backoff_base = std::chrono::seconds(10);
  open([](const SessionRecord& record, SessionContext& context) {
    return record.session.view() == "stuck" ? Outcome::retry(testing::broken())
                                            : testing::append(record, context);
  });
  send("stuck");
  send("k");
  run(Ms(1));
  EXPECT_EQ(world_.visible("out").size(), 1U);
  run(Ms(2));
  EXPECT_EQ(world_.visible("out").size(), 2U);
}

TEST_F(EarlySessionCommit, HeavyTrafficIsCommittedWheneverItIsHandled) {
  open();
  const std::uint64_t before = commits();
  for (int i = 0; i < 10; ++i) {
    send(std::to_string(i), 101);
    run(Ms(20));
  }
  EXPECT_EQ(world_.visible("out").size(), 1U + (10 * 101));
  EXPECT_LE(commits(), before + 20);
}

TEST_F(EarlySessionCommit, AnExplicitIntervalIsKept) {
  open(testing::append, Ms(500));
  send("k");
  run(Ms(499));
  EXPECT_EQ(world_.visible("out").size(), 1U);
  run(Ms(1));
  EXPECT_EQ(world_.visible("out").size(), 2U);
}

TEST_F(EarlySessionCommit, OutputsThatNeedNoCommitCauseNone) {
  options_.processing_guarantee = ProcessingGuarantee::kAtLeastOnce;
  open();
  const std::uint64_t before = commits();
  send("k");
  run(Ms(1));
  EXPECT_EQ(world_.visible("out").size(), 2U);
  EXPECT_EQ(commits(), before);
}

Topology lanes_and_a_reduce() {
  StreamBuilder builder;
  builder.from(kIn)
      .in_lanes(Lanes<Text, Text, Text>{"lanes"},
                [](const Record<Text, Text>& record, auto& lane) {
                  lane.state() = lane.state().value_or("") + record.value;
                  lane.forward({.key = record.key, .value = *lane.state()});
                  return Outcome::ok();
                })
      .group_by_key()
      .reduce(KvStore<Text, Text>{"joined"}, [](const Text& a, const Text& b) { return a + b; })
      .to_stream()
      .to(kOut);
  return std::move(builder).build();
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
  void SetUp() override {
    world_.create("in", 2);
    world_.create("out", 1);
  }
  void start(Topology topology, std::map<Text, Text> settings = {}) {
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

TEST_P(EarlyRelease, ARecordCrossesLanesWhileTheClockStandsStill) {
  start(lanes_and_a_reduce());
  for (const char* value : {"a", "b", "c"}) {
    send(value);
    run(Ms(1));
  }
  EXPECT_EQ(world_.visible("out"), (Texts{"a", "aab", "aababc"}));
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

TEST_P(EarlyRelease, TheEndOfTheInputDoesNotWaitForTheInterval) {
  start(two_repartitions_and_a_reduce(), {{"commit.interval.ms", "5000"}});
  send("a", 150);
  const std::unique_ptr<DrainWatch> watch = app_->finish_input().value();
  for (int i = 0; i < 20 && !watch->done().value(); ++i) {
    run(Ms(1));
  }
  EXPECT_TRUE(watch->done().value());
  EXPECT_EQ(world_.visible("out"), Texts{Text(150, 'a')});

  const double before = commits();
  send("b");
  run(Ms(1));
  EXPECT_EQ(commits(), before) << "the interval applies again";
}

TEST_P(EarlyRelease, ABacklogGetsFewerCommitsUnlessTheIntervalIsSet) {
  const auto commits_of_backlog = [&](std::map<Text, Text> settings) {
    StreamBuilder builder;
    builder.from(kIn)
        .filter([this](const Text&) {
          world_.clock.advance(std::chrono::microseconds(50));
          return false;
        })
        .to(kOut);
    settings.emplace("application.id", "a" + std::to_string(settings.size()));
    start(std::move(builder).build(), std::move(settings));
    for (int i = 0; i < 4; ++i) {
      run(Ms(0));
    }
    return commits();
  };
  send("a", 60'000);  // three seconds of work

  EXPECT_THAT(commits_of_backlog({}), ::testing::AllOf(::testing::Ge(1), ::testing::Le(3)));
  // A commit can be late by a slice, which takes about as long as the interval here.
  EXPECT_GE(commits_of_backlog({{"commit.interval.ms", "100"}}), 15);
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
