#include "tests/runtime/lane/lanes_world.h"

#include <weir/runtime/session_settings.h>

#include <gtest/gtest.h>

#include <functional>

namespace weir::internal::lane_outage_test {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;
using Fails = std::function<bool(const Attempt&)>;

const Fails kAlways = [](const Attempt&) { return true; };

void feed_sessions(LanesTest& test, const std::string& prefix, int count) {
  for (int i = 0; i < count; ++i) {
    test.feed({prefix + std::to_string(i)});
  }
}

// Each attempt takes `attempt_time`.
void run_for(LanesTest& test, Duration time, const Fails& fails, Duration attempt_time = {}) {
  for (const MonotonicTime end = test.engine.now + time; test.engine.now < end;) {
    if (const std::optional<Attempt> attempt = test.start()) {
      test.engine.advance(attempt_time);
      fails(*attempt) ? test.fail(*attempt) : test.finish(*attempt, Outcome::ok());
    } else {
      test.engine.answer_letters(true);
      test.engine.advance(seconds(1));
    }
  }
  test.engine.answer_letters(true);
}

TEST(LaneOutage, RecordsWaitAndHaveTheirWholeBudgetAfterwards) {
  LanesTest test;
  test.assign();
  feed_sessions(test, "s", 100);
  run_for(test, minutes(10), kAlways);
  Rng rng(1);
  run_for(test, minutes(5), [&](const Attempt&) { return rng.chance(1, 10); });
  EXPECT_EQ(test.counters().dead_lettered, 0U);
  EXPECT_EQ(test.commit_value(), Offset(100));
}

TEST(LaneOutage, IsRecognizedWhenAttemptsTimeOutSlowly) {
  LanesTest test;
  test.assign();
  feed_sessions(test, "before", 40);
  test.run_all();
  feed_sessions(test, "s", 12);
  run_for(test, minutes(30), kAlways, seconds(30));
  EXPECT_EQ(test.counters().dead_lettered, 0U);
}

TEST(LaneOutage, TheNextOwnerDoesNotCountItsFailures) {
  LanesTest test;
  test.assign();
  feed_sessions(test, "s", 20);
  run_for(test, minutes(10), kAlways);
  test.commit();
  LanesTest next;
  next.log = test.log;
  next.committed = test.committed;
  next.assign();
  next.fetch();
  run_for(next, minutes(10), kAlways);
  EXPECT_GT(next.counters().retries, 200U);
  EXPECT_EQ(next.counters().dead_lettered, 0U);
}

// The default backoff reaches its maximum, and the retries last for the default two minutes.
TEST(LaneOutage, AFewBadRecordsOnAQuietTopicAreExhausted) {
  LanesTest test;
  test.assign();
  feed_sessions(test, "s", 3);
  run_for(test, seconds(119), kAlways);
  EXPECT_EQ(test.counters().dead_lettered, 0U);
  run_for(test, seconds(45), kAlways);
  EXPECT_EQ(test.counters().dead_lettered, 3U);
}

TEST(LaneOutage, ManyBadRecordsAmongHealthyOnesAreExhausted) {
  LanesTest test;
  test.assign();
  feed_sessions(test, "bad", 30);
  for (int second = 0; second < 200; ++second) {
    feed_sessions(test, "good", 10);
    run_for(test, seconds(1), [](const Attempt& one) { return one.session.view()[0] == 'b'; });
  }
  EXPECT_EQ(test.counters().dead_lettered, 30U);
}

TEST(LaneOutage, OwnLimitsAreKept) {
  LaneOptions options;
  options.retry.attempts_max = 10;
  LanesTest test(options);
  test.assign();
  feed_sessions(test, "s", 20);
  run_for(test, minutes(1), kAlways);
  EXPECT_EQ(test.counters().dead_lettered, 20U);
}

TEST(LaneOutage, TheWaitIsBounded) {
  LaneOptions options;
  options.retry.attempts_max = 3;
  options.retry.outage_max = minutes(5);
  LanesTest test(options);
  test.assign();
  feed_sessions(test, "s", 20);
  run_for(test, minutes(5), kAlways);
  EXPECT_EQ(test.counters().dead_lettered, 0U);
  run_for(test, minutes(3), kAlways);
  EXPECT_EQ(test.counters().dead_lettered, 20U);
}

TEST(LaneOutage, AGuardedGapTimeoutSparesItsRecords) {
  for (const bool has_guard : {true, false}) {
    LanesTest test({}, {.gap_timeout = seconds(2), .has_gap_guard = has_guard});
    test.assign();
    feed_sessions(test, "s", 20);
    for (int second = 0; second < 100; ++second) {
      run_for(test, seconds(1), kAlways);
      test.engine.dispatcher.check_gaps(test.engine.now);
    }
    EXPECT_EQ(test.counters().dead_lettered == 0, has_guard);
  }
}

TEST(LaneOutage, SettingALimitTurnsItOffUnlessItIsSetToo) {
  const auto wait = [](const std::map<std::string, std::string>& settings) {
    return parse_session_options(settings).value().retry.outage_wait();
  };
  EXPECT_EQ(wait({{"session.retry.backoff.base.ms", "1"}}), hours(1));
  EXPECT_EQ(wait({{"session.retry.max.elapsed.ms", "120000"}}), seconds(0));
  EXPECT_EQ(wait({{"session.on.exhausted", "stop"}}), seconds(0));
  EXPECT_EQ(wait({{"session.retry.outage.max.ms", "0"}}), seconds(0));
  EXPECT_EQ(wait({{"session.retry.max.attempts", "2"}, {"session.retry.outage.max.ms", "7000"}}),
            seconds(7));
}

}  // namespace
}  // namespace weir::internal::lane_outage_test
