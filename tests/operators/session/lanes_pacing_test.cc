// Batches, timers, rate limits, quarantines, tombstones and replays of lanes, in virtual time.
#include "tests/operators/support/app_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"

#include <weir/operators/internal/lanes_settings.h>
#include <weir/operators/lanes.h>
#include <weir/runtime/rng.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <span>

namespace weir::test::lanes_pacing_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Text = std::string;
using Texts = std::vector<Text>;
using Message = Record<Text, std::int16_t>;  // values of other than two bytes cannot be decoded
using Batch = std::span<const Message>;

constexpr Topic<Text, std::int16_t> kChat{"chat"};
constexpr Topic<Text, Text> kReplies{"replies"};
constexpr Lanes<Text, Text, std::int64_t> kBot{"bot"};
using Lane = decltype(kBot)::Context;

constexpr Timestamp kMinute = 60'000;
constexpr Timestamp kDay = 86'400'000;

struct ChatWorld : World {
  ChatWorld() {
    make_topic("chat", 1);
    make_topic("replies", 1);
    clock.advance(milliseconds(10 * kDay));
  }
  void say(const Text& key, Timestamp time, NullableBytes value = ByteView("ok")) {
    produce("chat", 0, {{.key = ByteView(key), .value = value, .timestamp = time, .headers = {}}});
  }
  template <class... Functions>
  void start(Functions... functions) {
    StreamBuilder builder;
    builder.from(kChat).in_lanes(kBot, lanes, functions...).to(kReplies);
    const Topology topology = std::move(builder).build();
    AppOptions settings = options();
    settings.deserialization_exception_handler = "continue";  // of the task before timed lanes
    app = make_app(is_replay ? internal::with_replayed_lanes(topology) : topology, settings);
    const Status started = app->start();
    ASSERT_TRUE(started.ok()) << started.error().to_string();
  }
  // The reminders of docs/reference/timers.md.
  void start_reminders(Timestamp delay) {
    start(
        [this, delay](Batch batch, Lane& lane) {
          calls.push_back(clock.monotonic());
          if (batch.front().key == "bad") {
            return Outcome::dead({Errc::kInvalidRecord, "bad"});
          }
          lane.cancel_timer(lane.state().value_or(0));
          lane.state() = batch.back().timestamp + delay;
          lane.set_timer(*lane.state());
          return Outcome::ok();
        },
        TimerStore<Text>{"reminders"},
        [this](const Text& user, Timestamp time, Lane& lane) {
          calls.push_back(clock.monotonic());
          lane.state().reset();
          lane.forward({user, user + "@" + std::to_string(time)});
          return Outcome::ok();
        });
  }
  // The booking handler of docs/reference/service_calls.md.
  void start_bookings() {
    start([this](const Message& request, Lane& lane) {
      calls.push_back(clock.monotonic());
      if (!lane.has_newer_record()) {
        lane.forward({request.key, std::to_string(request.timestamp)});
      }
      return Outcome::ok();
    });
  }
  void run_for(Duration time) {
    for (const MonotonicTime end = clock.monotonic() + time; clock.monotonic() < end;) {
      const Status ran = app->run_once(Duration::zero());
      ASSERT_TRUE(ran.ok()) << ran.error().to_string();
      clock.advance(milliseconds(10));
    }
  }
  Texts replies() const {
    Texts all;
    for (const auto& record : memory.records({"replies", PartitionId(0)})) {
      all.push_back(record.value.value());
    }
    return all;
  }

  SessionProcessorOptions lanes;
  bool is_replay = false;
  std::vector<MonotonicTime> calls;
  std::unique_ptr<App> app;
};

TEST(LanesPacing, ABatchSwallowsNoTimer) {
  for (const Timestamp unit : {kMinute, Timestamp{1}}) {
    ChatWorld world;
    for (const Timestamp time : {10, 20, 30}) {
      world.say("ann", time * unit);
    }
    world.start_reminders(unit);
    world.run_for(seconds(2));
    EXPECT_THAT(world.replies(), ElementsAre("ann@" + std::to_string(11 * unit),
                                             "ann@" + std::to_string(21 * unit)));
  }
}

TEST(LanesPacing, ABurstIsStillABatchBesideTimers) {
  ChatWorld world;
  for (Timestamp time = 1; time <= 50; ++time) {
    world.say("ann", time);
  }
  world.start_reminders(kMinute);
  world.run_for(seconds(2));
  EXPECT_EQ(world.calls.size(), 2U);  // the first call shows how long the timers are
}

TEST(LanesPacing, AShorterTimerWithinABatchIsReported) {
  const testing::CapturedLog log;
  ChatWorld world;
  for (const Timestamp time : {1, 100, 300}) {
    world.say("ann", time);
  }
  world.start(
      [](Batch batch, Lane& lane) {
        lane.set_timer(batch.front().timestamp + (batch.size() == 1 ? kMinute : 50));
        return Outcome::ok();
      },
      TimerStore<Text>{"due"}, [](const Text&, Timestamp, Lane&) { return Outcome::ok(); });
  world.run_for(seconds(2));
  EXPECT_THAT(log.text(), HasSubstr("between the records of the batch"));
}

// The batch sets and cancels the reminder of its first record, which single records would get.
TEST(LanesPacing, EveryShorterTimerThatItsBatchCancelsIsReported) {
  ChatWorld world;
  Timestamp delay = kMinute;
  world.say("ann", 1);
  world.start(
      [&](Batch batch, Lane& lane) {
        for (const Message& message : batch) {
          lane.cancel_timer(lane.state().value_or(0));
          lane.state() = message.timestamp + (&message == &batch.back() ? kMinute : delay);
          lane.set_timer(*lane.state());
        }
        return Outcome::ok();
      },
      TimerStore<Text>{"due"}, [](const Text&, Timestamp, Lane&) { return Outcome::ok(); });
  world.run_for(seconds(1));
  for (const Timestamp start : {1'000, 2'000}) {
    const testing::CapturedLog log;
    delay = start == 1'000 ? 500 : 5;
    world.say("ann", start);
    world.say("ann", start + delay + 10);
    world.run_for(seconds(1));
    EXPECT_THAT(log.text(), HasSubstr("between the records of the batch")) << delay;
  }
}

TEST(LanesPacing, OnlyARecordThatReachesTheHandlerIsNewer) {
  ChatWorld world;
  world.say("ann", 1);
  world.say("ann", 2, ByteView("invalid"));
  world.say("ann", 3, {});
  world.say("bob", 4);
  world.say("bob", 5, ByteView("invalid"));
  world.say("bob", 6);
  world.start_bookings();
  world.run_for(seconds(2));
  EXPECT_THAT(world.replies(), ElementsAre("1", "6"));
}

TEST(LanesPacing, AReplayAnswersEveryRequestWithoutARateLimit) {
  const testing::CapturedLog log;
  ChatWorld world;
  world.is_replay = true;
  world.lanes.lanes.rate_max = world.lanes.lanes.tenant_rate_max = 1;
  for (Timestamp hour = 1; hour <= 60; ++hour) {
    world.say("ann", hour * 60 * kMinute);
  }
  world.start_bookings();
  world.run_for(seconds(1));
  EXPECT_EQ(world.replies().size(), 60U);
  EXPECT_THAT(log.text(), HasSubstr("has_newer_record() is false"));
}

TEST(LanesPacing, AReplayBatchesTheRecordsThatCameTogether) {
  ChatWorld world;
  world.is_replay = true;
  world.lanes.lanes.batch_wait = milliseconds(500);
  for (const Timestamp time : {kDay, kDay + 400, 2 * kDay, 3 * kDay}) {
    world.say("ann", time);
  }
  world.start([](Batch batch, Lane& lane) {
    lane.forward({"ann", std::to_string(batch.size())});
    return Outcome::ok();
  });
  world.run_for(seconds(2));
  EXPECT_THAT(world.replies(), ElementsAre("2", "1", "1"));
}

class LanesRate : public ::testing::TestWithParam<double SessionOptions::*> {
 protected:
  LanesRate() {
    world_.lanes.lanes.*GetParam() = 2;
    world_.lanes.tenant_of = [](ByteView) { return "all"; };
  }
  ChatWorld world_;
};

TEST_P(LanesRate, IsNotUsedByCancelledTimers) {
  world_.lanes.lanes.batch_records_max = 1;
  for (Timestamp time = 1; time <= 20; ++time) {
    world_.say("ann", time);
  }
  world_.start_reminders(kMinute);
  world_.run_for(seconds(12));
  world_.say("ann", 2 * kMinute);
  world_.run_for(seconds(1));
  EXPECT_THAT(world_.replies(), ElementsAre("ann@60020"));
  EXPECT_EQ(world_.calls.size(), 22U);
}

TEST_P(LanesRate, IsUsedByATimerThatPrecedesARecord) {
  for (Timestamp minute = 0; minute < 40; minute += 2) {
    world_.say("ann", (minute * kMinute) + 1);
  }
  world_.start_reminders(kMinute);
  world_.run_for(seconds(10));
  EXPECT_NEAR(static_cast<double>(world_.calls.size()), 20, 1);
}

TEST_P(LanesRate, IsNotUsedByQuarantinedInvalidOrDroppedRecords) {
  world_.lanes.lanes.retry.on_exhausted = OnExhausted::kQuarantine;
  for (Timestamp time = 1; time <= 30; ++time) {
    world_.say("bad", time);
    world_.say("invalid" + std::to_string(time), time, ByteView("invalid"));
    world_.say("ann", time, {});
    world_.say("ann", time);
  }
  world_.start([this](const Message& message, Lane&) {
    world_.calls.push_back(world_.clock.monotonic());
    return message.key == "bad" ? Outcome::dead({Errc::kInvalidRecord, "bad"}) : Outcome::ok();
  });
  world_.run_for(seconds(10));
  EXPECT_EQ(world_.calls.size(), 20U);
}

INSTANTIATE_TEST_SUITE_P(Limits, LanesRate,
                         ::testing::Values(&SessionOptions::rate_max,
                                           &SessionOptions::tenant_rate_max),
                         [](const auto& limit) {
                           return limit.index == 0 ? "Instance" : "Tenant";
                         });

// Sends random messages, and returns the reminders that their users get before their last one.
Texts say_at_random(ChatWorld& world, Rng& rng, Timestamp delay) {
  Texts reminders;
  std::map<Text, Timestamp> last;
  Timestamp now = 1;
  const auto say = [&](const Text& user) {
    if (last.contains(user) && now >= last[user] + delay) {
      reminders.push_back(user + "@" + std::to_string(last[user] + delay));
    }
    last[user] = now;
    world.say(user, now);
  };
  for (int i = 0; i < 60; ++i) {
    now += rng.chance(1, 6) ? rng.between(0, 2 * delay) : rng.between(0, 3);
    const Text user = "u" + std::to_string(rng.below(4));
    if (rng.chance(1, 5)) {
      world.say(user, now, rng.chance(1, 2) ? ByteView("invalid") : NullableBytes());
      world.say("bad", now);
    } else {
      say(user);
    }
  }
  for (const auto& [user, time] : std::map(last)) {
    say(user);
  }
  return reminders;
}

TEST(LanesPacing, AnyCombinationGivesTheResultsOfSingleRecords) {
  const std::uint64_t first = testing::seed_of_run();
  for (std::uint64_t seed = first; seed < first + testing::rounds<std::uint64_t>(20, 400); ++seed) {
    SCOPED_TRACE("WEIR_TEST_SEED=" + std::to_string(seed));
    const testing::CapturedLog log;
    Rng rng(seed);
    ChatWorld world;
    SessionOptions& lanes = world.lanes.lanes;
    lanes.batch_records_max = static_cast<std::uint32_t>(1 + rng.below(10));
    lanes.batch_wait = milliseconds(rng.chance(1, 2) ? 20 : 0);
    lanes.rate_max = rng.chance(1, 2) ? 100 : 0;
    lanes.tenant_rate_max = rng.chance(1, 2) ? 50 : 0;
    lanes.retry.on_exhausted =
        rng.chance(1, 2) ? OnExhausted::kQuarantine : OnExhausted::kDeadLetter;
    world.is_replay = rng.chance(1, 4);
    const Timestamp delay = rng.chance(1, 2) ? rng.between(1, 20) : kMinute;
    const Texts expected = say_at_random(world, rng, delay);
    world.start_reminders(delay);
    world.run_for(seconds(4));
    EXPECT_THAT(world.replies(), ::testing::UnorderedElementsAreArray(expected));
  }
}

}  // namespace
}  // namespace weir::test::lanes_pacing_test
