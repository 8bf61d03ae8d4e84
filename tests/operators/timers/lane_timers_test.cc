#include "tests/operators/support/model_world.h"
#include "tests/operators/timers/crashing_world.h"

#include <weir/operators/testing/topology_test_driver.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <set>
#include <tuple>

namespace weir::test::lane_timers_test {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using testing::TopologyTestDriver;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Text> kOut{"out"};
constexpr Lanes<Text, Text, std::int64_t> kLanes{"lanes"};
constexpr LaneListStore<Text> kList{"list"};
constexpr LaneMapStore<Text, Text> kMap{"map"};

using Lane = decltype(kLanes)::Context;
using Input = Record<Text, Text>;
using Handler = Outcome (*)(const Input&, Lane&);

// Numbers the events of a key.
Outcome report(const Text& key, const Text& event, Lane& lane) {
  lane.state() = lane.state().value_or(0) + 1;
  lane.forward({key, std::to_string(*lane.state()) + event});
  return Outcome::ok();
}

// "+T" sets a timer and "-T" cancels it.
Outcome on_command(const Input& record, Lane& lane) {
  const Timestamp time = std::stoll(record.value.substr(1));
  if (record.value[0] == '+') {
    lane.set_timer(time);
  } else {
    lane.cancel_timer(time);
  }
  return report(record.key, "r", lane);
}
SessionTask on_command_async(const Input& record, Lane& lane) {
  co_return on_command(record, lane);
}
Outcome on_timer(const Text& key, Timestamp /*time*/, Lane& lane) {
  return report(key, "t", lane);
}
Text same_key(const Text& key, const Text& /*value*/) {
  return key;
}

template <class F = Handler>
Topology timed(TimerClock clock, bool rekeys = false, F handler = on_command) {
  StreamBuilder builder;
  const auto input = builder.from(kIn);
  (rekeys ? input.select_key(same_key) : input)
      .in_lanes(kLanes, {}, handler, TimerStore<Text>{"due", clock}, on_timer)
      .to(kOut);
  return std::move(builder).build();
}

Topology untimed(Handler handler, const SessionProcessorOptions& options = {}) {
  StreamBuilder builder;
  builder.from(kIn).in_lanes(kLanes, options, handler).to(kOut);
  return std::move(builder).build();
}

std::vector<Text> events(TopologyTestDriver& driver) {
  std::vector<Text> all;
  for (const auto& record : driver.read_all(kOut)) {
    all.push_back(record.key.value() + record.value.value() + std::to_string(record.timestamp));
  }
  return all;
}

TEST(LaneTimers, FireWhenOtherKeysAdvanceTimeAndAtTheEndOfTheInput) {
  TopologyTestDriver driver(timed(TimerClock::kEventTime, false, on_command_async));
  ASSERT_TRUE(driver.pipe(kIn, "a", "+20", 1).ok());
  ASSERT_TRUE(driver.pipe(kIn, "b", "+15", 2).ok());
  ASSERT_TRUE(driver.pipe(kIn, "b", "-15", 3).ok());
  ASSERT_TRUE(driver.pipe(kIn, "b", "+90", 20).ok());
  EXPECT_THAT(events(driver), ElementsAre("a1r1", "b1r2", "b2r3", "a2t20", "b3r20"));
  ASSERT_TRUE(driver.finish_input().ok());
  EXPECT_THAT(events(driver), ElementsAre("b4t90"));
}

TEST(LaneTimers, OfTheWallClockIgnoreEventTime) {
  TopologyTestDriver driver(timed(TimerClock::kWallClock));
  ASSERT_TRUE(driver.pipe(kIn, "a", "+60000", 1).ok());
  ASSERT_TRUE(driver.pipe(kIn, "a", "-0", 70'000).ok());
  EXPECT_THAT(events(driver), ElementsAre("a1r1", "a2r70000"));
  ASSERT_TRUE(driver.advance_wall_clock(milliseconds(60'000)).ok());
  EXPECT_THAT(events(driver), ElementsAre("a3t60000"));
}

TEST(LaneTimers, TreatTheWakeUpOfAnotherApplicationAsARecord) {
  TopologyTestDriver driver(timed(TimerClock::kEventTime));
  Headers headers;
  headers.add("weir.timer", ByteView("other"));
  ASSERT_TRUE(driver.pipe(kIn, "a", "+0000020", 1, headers.view()).ok());
  EXPECT_THAT(events(driver), ElementsAre("a1r1"));
}

TEST(LaneTimers, NeedATimerStore) {
  EXPECT_THAT(TopologyTestDriver(untimed(on_command)).pipe(kIn, "a", "+1", 1).error().message(),
              HasSubstr("pass a TimerStore"));
}

class LaneTimersModel : public ::testing::TestWithParam<std::tuple<const char*, bool>> {};

TEST_P(LaneTimersModel, FireOnceInTheOrderOfTheirKeyAcrossCrashes) {
  const Topology topology = timed(TimerClock::kEventTime, std::get<1>(GetParam()));
  CrashingWorld world(model_seed(5), std::get<0>(GetParam()));
  world.make_topic("in", 4);
  world.make_topic("out", 1);
  std::set<std::pair<Timestamp, Text>> timers;
  std::map<Text, int> counts;
  std::vector<TimedText> expected;
  const auto fire_until = [&](Timestamp now) {
    for (; !timers.empty() && timers.begin()->first <= now; timers.erase(timers.begin())) {
      const auto& [time, key] = *timers.begin();
      expected.push_back({time, key, std::to_string(++counts[key]) + "t"});
    }
  };
  for (Timestamp now = 1; now <= 300; ++now) {
    fire_until(now);
    const Text key = "k" + std::to_string(world.rng.below(8));
    const Timestamp time = 10 * (now / 10 + 1 + static_cast<Timestamp>(world.rng.below(4)));
    const bool cancels = world.rng.below(3) == 0;
    world.send("in", {now, key, (cancels ? "-" : "+") + std::to_string(time)});
    expected.push_back({now, key, std::to_string(++counts[key]) + "r"});
    if (cancels) {
      timers.erase({time, key});
    } else {
      timers.emplace(time, key);
    }
    if (now == 150) {
      world.run_to_end(topology);  // the other runs may all crash before their first commit
    } else if (now % 50 == 0) {
      world.run_and_crash(topology, 30);
    }
  }
  world.finish_input(*world.run_to_end(topology));
  fire_until(INT64_MAX);
  world.expect_output("out", expected);
}

INSTANTIATE_TEST_SUITE_P(Variants, LaneTimersModel,
                         ::testing::Combine(::testing::Values("at_least_once", "exactly_once_v2"),
                                            ::testing::Bool()));

struct Contents {
  Text text() const {
    return ::testing::PrintToString(list.size()) + ::testing::PrintToString(list) +
           ::testing::PrintToString(map);
  }
  std::deque<Text> list;
  std::map<Text, Text> map;
};

// The first character is the command. After each one it forwards both collections.
Outcome edit_collections(const Input& record, Lane& lane) {
  auto list = lane.store(kList);
  auto map = lane.store(kMap);
  const Text field = record.value.substr(1);
  switch (record.value[0]) {
    case 'a':
      list.push_back(field);
      break;
    case 'f':
      list.pop_front();
      break;
    case 'b':
      list.pop_back();
      break;
    case 'p':
      map.put(field, std::to_string(record.timestamp));
      break;
    case 'e':
      map.erase(field);
      break;
    default:
      list.clear();
      map.clear();
  }
  Contents seen;
  list.for_each([&](const Text& value) { seen.list.push_back(value); });
  map.for_each([&](const Text& name, const Text& value) { seen.map[name] += value; });
  lane.forward({record.key, seen.text()});
  return Outcome::ok();
}

void apply(Contents& model, char command, const Text& field, Timestamp now) {
  if (command == 'a') {
    model.list.push_back(field);
  } else if ((command == 'f' || command == 'b') && !model.list.empty()) {
    model.list.erase(command == 'f' ? model.list.begin() : model.list.end() - 1);
  } else if (command == 'p') {
    model.map[field] = std::to_string(now);
  } else if (command == 'e') {
    model.map.erase(field);
  } else if (command == 'c') {
    model = {};
  }
}

TEST(LaneCollections, EqualTheStandardContainersAcrossCrashes) {
  for (const char* guarantee : {"at_least_once", "exactly_once_v2"}) {
    CrashingWorld world(model_seed(9), guarantee);
    world.make_topic("in", 2);
    world.make_topic("out", 1);
    const Text commands = "aaaaaaaffbbpppppppeeeec";
    std::map<Text, Contents> model;
    std::vector<TimedText> expected;
    for (Timestamp now = 1; now <= 400; ++now) {
      const Text key = "k" + std::to_string(world.rng.below(4));
      const char command = commands[world.rng.below(commands.size())];
      const Text field(world.rng.below(6), 'x');
      world.send("in", {now, key, command + field});
      apply(model[key], command, field, now);
      expected.push_back({now, key, model[key].text()});
      if (now % 100 == 0) {
        world.run_and_crash(untimed(edit_collections), 20);
      }
    }
    world.run_to_end(untimed(edit_collections));
    world.expect_output("out", expected);
  }
}

TEST(LaneCollections, RefuseOtherTypesAndATimeToLive) {
  TopologyTestDriver driver(untimed([](const Input& /*record*/, Lane& lane) {
    lane.store(kList).push_back("text");
    lane.store(LaneListStore<std::int64_t>{"list"}).push_back(1);
    return Outcome::ok();
  }));
  EXPECT_THAT(driver.pipe(kIn, "a", "", 1).error().message(), HasSubstr("restore the types"));
  SessionProcessorOptions expiring;
  expiring.lanes.state_ttl = std::chrono::hours(1);
  EXPECT_THAT(TopologyTestDriver(untimed(edit_collections, expiring))
                  .pipe(kIn, "a", "a", 1)
                  .error()
                  .message(),
              HasSubstr("session.state.ttl.ms"));
}

}  // namespace
}  // namespace weir::test::lane_timers_test
