#include "operators/task/timer_queue.h"
#include "tests/operators/support/model_world.h"
#include "tests/operators/timers/crashing_world.h"

#include <weir/operators/testing/topology_test_driver.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <set>

namespace weir::test::timers_test {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using testing::TopologyTestDriver;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Text> kOut{"out"};
constexpr TimerStore<Text> kDue{"due"};
constexpr TimerStore<Text> kWall{"due", TimerClock::kWallClock};
constexpr ListStore<Text, Text> kList{"list"};
constexpr MapStore<Text, Text, Text> kMap{"map"};

using Context = Processor<Text, Text>::Context;
using Input = Record<Text, Text>;
using Step = std::function<void(const Input&)>;

// `open` runs in init() and returns the function for records.
class Scripted final : public Processor<Text, Text> {
 public:
  explicit Scripted(std::function<Step(Context&)> open) : open_(std::move(open)) {}
  void init(Context& context) override { step_ = open_(context); }
  void process(const Input& record) override { step_(record); }

 private:
  std::function<Step(Context&)> open_;
  Step step_;
};

auto script(const std::function<Step(Context&)>& open) {
  return [open] { return std::make_unique<Scripted>(open); };
}

// "+T" sets a timer and "-T" cancels it.
Stream<Text, Text> alarms(StreamBuilder& builder, TimerStore<Text> store) {
  const auto open = [store](Context& context) -> Step {
    auto timers = context.timers(store, [&context](const Text& key, Timestamp time) {
      context.forward({key, std::to_string(time)});
    });
    return [timers](const Input& record) mutable {
      const Timestamp time = std::stoll(record.value.substr(1));
      if (record.value[0] == '+') {
        timers.set(record.key, time);
      } else {
        timers.cancel(record.key, time);
      }
    };
  };
  return builder.from(kIn).process(script(open), store);
}

Topology alarm_topology(TimerStore<Text> store) {
  StreamBuilder builder;
  alarms(builder, store).to(kOut);
  return std::move(builder).build();
}

// Numbers the alarms of all partitions in the order in which they arrive.
Topology numbered_alarms() {
  const auto number = [](Context& context) -> Step {
    return [&context, seen = context.store(kList)](const Input& record) mutable {
      context.forward({record.value, std::to_string(seen.push_back(record.key, record.value))});
    };
  };
  StreamBuilder builder;
  alarms(builder, kDue)
      .map([](const Text& key, const Text& /*time*/) { return std::pair(Text("all"), key); })
      .repartition({.name = "all"})
      .process(script(number), kList)
      .to(kOut);
  return std::move(builder).build();
}

std::vector<Text> fired(TopologyTestDriver& driver) {
  std::vector<Text> all;
  for (const auto& record : driver.read_all(kOut)) {
    all.push_back(record.key.value() + "@" + std::to_string(record.timestamp));
  }
  return all;
}

TEST(Timers, FireInOrderOfTimeAndKeyUnlessCancelled) {
  TopologyTestDriver driver(alarm_topology(kDue));
  for (const auto& [key, command] : std::vector<std::pair<Text, Text>>{
           {"b", "+20"}, {"a", "+30"}, {"a", "+20"}, {"a", "+20"}, {"c", "+10"}, {"c", "-10"}}) {
    ASSERT_TRUE(driver.pipe(kIn, key, command, 1).ok());
  }
  ASSERT_TRUE(driver.pipe(kIn, "x", "-0", 19).ok());
  EXPECT_THAT(fired(driver), IsEmpty());
  ASSERT_TRUE(driver.pipe(kIn, "a", "-20", 20).ok());  // too late to cancel
  EXPECT_THAT(fired(driver), ElementsAre("a@20", "b@20"));
  ASSERT_TRUE(driver.pipe(kIn, "d", "+15", 5).ok());
  EXPECT_THAT(fired(driver), ElementsAre("d@15"));
  ASSERT_TRUE(driver.finish_input().ok());
  EXPECT_THAT(fired(driver), ElementsAre("a@30"));
  EXPECT_THAT(driver.rows("due"), IsEmpty());
}

TEST(Timers, FireOnIdleInput) {
  TopologyTestDriver::Options options;
  options.idle_advance_ms = 1000;
  TopologyTestDriver driver(alarm_topology(kDue), options);
  ASSERT_TRUE(driver.pipe(kIn, "a", "+1600", 100).ok());
  ASSERT_TRUE(driver.advance_wall_clock(milliseconds(1000)).ok());
  EXPECT_THAT(fired(driver), IsEmpty());
  ASSERT_TRUE(driver.advance_wall_clock(milliseconds(1000)).ok());
  EXPECT_THAT(fired(driver), ElementsAre("a@1600"));
}

TEST(Timers, OfTheWallClockIgnoreEventTime) {
  TopologyTestDriver driver(alarm_topology(kWall));
  ASSERT_TRUE(driver.pipe(kIn, "a", "+50", 1000).ok());
  ASSERT_TRUE(driver.pipe(kIn, "b", "+20", 2000).ok());
  ASSERT_TRUE(driver.finish_input().ok());
  ASSERT_TRUE(driver.advance_wall_clock(milliseconds(19)).ok());
  EXPECT_THAT(fired(driver), IsEmpty());
  ASSERT_TRUE(driver.advance_wall_clock(milliseconds(1)).ok());
  EXPECT_THAT(fired(driver), ElementsAre("b@20"));
  ASSERT_TRUE(driver.advance_wall_clock(milliseconds(100)).ok());
  EXPECT_THAT(fired(driver), ElementsAre("a@50"));
}

// Repeats its timer with the period that the record gives.
class Repeater final : public FixedKeyProcessor<Text, Text> {
 public:
  void init(Context& context) override {
    timers_ = context.timers(kDue, [this, &context](const FixedKeyRecord<Text, Timestamp>& timer) {
      context.forward(timer.with_value(Text("tick")));
      timers_.set(timer, timer.value + period_);
    });
  }
  void process(const Input& record) override {
    period_ = std::stoll(record.value);
    timers_.set(record, record.timestamp + period_);
  }

 private:
  FixedKeyTimers<Text> timers_;
  Timestamp period_ = 0;
};

Topology repeating() {
  StreamBuilder builder;
  builder.from(kIn).process_values([] { return std::make_unique<Repeater>(); }, kDue).to(kOut);
  return std::move(builder).build();
}

TEST(Timers, ThatRepeatEndAtTheEndOfTheInput) {
  TopologyTestDriver driver(repeating());
  ASSERT_TRUE(driver.pipe(kIn, "a", "10", 0).ok());
  ASSERT_TRUE(driver.pipe(kIn, "b", "10", 25).ok());
  ASSERT_TRUE(driver.finish_input().ok());
  EXPECT_THAT(fired(driver), ElementsAre("a@10", "a@20", "a@30", "b@35"));
}

TEST(Timers, RefuseMistakes) {
  EXPECT_THAT(TopologyTestDriver(repeating()).pipe(kIn, "a", "0", 5).error().message(),
              HasSubstr("could repeat without end"));
  EXPECT_THAT(TopologyTestDriver(alarm_topology(kDue)).pipe(kIn, "a", "+-1", 5).error().message(),
              HasSubstr("has the time -1"));
  StreamBuilder builder;
  alarms(builder, kDue);
  alarms(builder, kDue);
  EXPECT_THAT(std::move(builder).build().status().error().message(),
              HasSubstr("used by two operators"));
}

TEST(Timers, CannotChangeTheirClockInAnUpgrade) {
  CrashingWorld world(1, "at_least_once");
  world.make_topic("in", 1);
  world.make_topic("out", 1);
  world.send("in", {1, "a", "+20"});
  world.run_to_end(alarm_topology(kDue));
  EXPECT_THAT(world.make_app(alarm_topology(kWall), world.app_options)->start().error().message(),
              HasSubstr("wall-clock timers"));
}

TEST(TimerQueue, EqualsASortedSetAlthoughFewTimersFitInMemory) {
  const testing::ManualClock clock;
  const auto store =
      state::KeyValueStore::open(
          {.name = "due", .mode = state::StoreMode::kMemory, .schema = kDue.schema()}, nullptr,
          nullptr, clock)
          .value();
  internal::TimerQueue queue(*store, 500);
  ASSERT_TRUE(queue.load().ok());
  std::set<std::pair<Timestamp, Text>> model;
  Rng rng(model_seed(1));
  for (Timestamp now = 0; now < 3000; ++now) {
    const Text key(1 + rng.below(2), static_cast<char>(126 + rng.below(4)));
    const Timestamp time = (now / 50 + static_cast<Timestamp>(rng.below(8))) * 50;
    if (rng.below(3) == 0) {
      ASSERT_EQ(queue.cancel(key, time).value(), model.erase({time, key}) == 1);
    } else {
      ASSERT_TRUE(queue.set(key, time, now).ok());
      model.emplace(time, key);
    }
    while (const auto timer = queue.pop(now).value()) {
      ASSERT_FALSE(model.empty());
      ASSERT_EQ(std::pair(timer->time, timer->key), model.extract(model.begin()).value());
    }
    ASSERT_TRUE(model.empty() || model.begin()->first > now);
  }
  EXPECT_EQ(queue.last_time().value(), model.rbegin()->first);
}

class TimersModel : public ::testing::TestWithParam<const char*> {
 protected:
  TimersModel() : world_(model_seed(7), GetParam()) {
    world_.make_topic("in", 4);
    world_.make_topic("out", 1);
    world_.app_options.store_hot_max_bytes = 4096;
  }
  Text random_key() { return "k" + std::to_string(world_.rng.below(12)); }

  CrashingWorld world_;
};

TEST_P(TimersModel, EventTimeTimersFireOnceAndInOrderAcrossPartitionsAndCrashes) {
  const Topology topology = numbered_alarms();
  std::map<Timestamp, Text> model;  // all times differ
  for (Timestamp i = 1; i <= 400; ++i) {
    const Timestamp now = 1000 * i;
    const auto other =
        model.lower_bound(now - 3000 + 1000 * static_cast<Timestamp>(world_.rng.below(20)));
    if (world_.rng.below(4) == 0 && other != model.end()) {
      world_.send("in", {now, other->second, "-" + std::to_string(other->first)});
      if (other->first > now) {
        model.erase(other);
      }
    } else {
      const Timestamp time = now + 1000 * static_cast<Timestamp>(world_.rng.below(30)) + i;
      model[time] = random_key();
      world_.send("in", {now, model[time], "+" + std::to_string(time)});
    }
    if (i == 200) {
      world_.run_to_end(topology);  // the other runs may all crash before their first commit
    } else if (i % 40 == 0) {
      world_.run_and_crash(topology, 25);
    }
  }
  world_.finish_input(*world_.run_to_end(topology));
  std::vector<TimedText> expected;
  expected.reserve(model.size());
  for (const auto& [time, key] : model) {
    expected.push_back({time, key, std::to_string(expected.size() + 1)});
  }
  world_.expect_output("out", expected);
  EXPECT_EQ(world_.rows("due"), 0);
}

TEST_P(TimersModel, WallClockTimersSurviveCrashes) {
  const Topology topology = alarm_topology(kWall);
  std::vector<TimedText> expected;
  for (Timestamp i = 1; i <= 200; ++i) {
    const Timestamp time = world_.clock.now() + 7 * i;
    const Text key = "k" + std::to_string(i);
    world_.send("in", {i, key, "+" + std::to_string(time)});
    expected.push_back({time, key, std::to_string(time)});
    if (i % 40 == 0) {
      world_.run_and_crash(topology, 25);
    }
  }
  const auto app = world_.run_to_end(topology);
  ASSERT_TRUE(step_until(world_, *app, [&] { return world_.rows("due") == 0; }).ok());
  world_.expect_output("out", expected);
}

// The first character is the command. After each one it forwards both collections of the key.
Step edit_collections(Context& context) {
  return [&context, list = context.store(kList),
          map = context.store(kMap)](const Input& record) mutable {
    const Text& key = record.key;
    const Text field = record.value.substr(1);
    Text out;
    switch (record.value[0]) {
      case 'a':
        out = std::to_string(list.push_back(key, field));
        break;
      case 'f':
        out = list.pop_front(key).value_or("none");
        break;
      case 'b':
        out = list.pop_back(key).value_or("none");
        break;
      case 'p':
        out = map.put(key, field, std::to_string(record.timestamp)) ? "new" : "old";
        break;
      case 'g':
        out = map.get(key, field).value_or("none");
        break;
      case 'e':
        out = map.erase(key, field) ? "old" : "none";
        break;
      default:
        list.clear(key);
        map.clear(key);
    }
    list.for_each(key, [&](const Text& value) { out += " " + value; });
    map.for_each(key, [&](const Text& name, const Text& value) { out += " " + name + value; });
    context.forward({key, out});
  };
}

struct Collections {
  Text apply(char command, const Text& field, Timestamp now) {
    Text out = "none";
    if (command == 'a') {
      list.push_back(field);
      out = std::to_string(list.size());
    } else if ((command == 'f' || command == 'b') && !list.empty()) {
      const auto at = command == 'f' ? list.begin() : list.end() - 1;
      out = *at;
      list.erase(at);
    } else if (command == 'p') {
      out = map.insert_or_assign(field, std::to_string(now)).second ? "new" : "old";
    } else if (command == 'g' && map.contains(field)) {
      out = map[field];
    } else if (command == 'e' && map.erase(field) == 1) {
      out = "old";
    } else if (command == 'c') {
      *this = {};
      out = "";
    }
    for (const Text& value : list) {
      out += " " + value;
    }
    for (const auto& [name, value] : map) {
      out.append(" ").append(name).append(value);
    }
    return out;
  }

  std::deque<Text> list;
  std::map<Text, Text> map;
};

TEST_P(TimersModel, ListsAndMapsEqualTheStandardContainersAcrossCrashes) {
  StreamBuilder builder;
  builder.from(kIn).process(script(edit_collections), kList, kMap).to(kOut);
  const Topology topology = std::move(builder).build();
  const Text commands = "aaaaaaaffbbppppppggeec";
  std::map<Text, Collections> model;
  std::vector<TimedText> expected;
  for (Timestamp now = 1; now <= 800; ++now) {
    const Text key = random_key();  // "k1" is a prefix of "k10"
    const char command = commands[world_.rng.below(commands.size())];
    const Text field(1, static_cast<char>('a' + world_.rng.below(8)));
    world_.send("in", {now, key, command + field});
    expected.push_back({now, key, model[key].apply(command, field, now)});
    if (now % 100 == 0) {
      world_.run_and_crash(topology, 15);
    }
  }
  const auto app = world_.run_to_end(topology);
  world_.expect_output("out", expected);
  std::size_t elements = 0;
  for (const auto& [key, collections] : model) {
    elements += collections.list.size();
    for (const auto& [field, value] : collections.map) {
      EXPECT_EQ(app->store(kMap).get({key, field}).value(), value);
    }
  }
  EXPECT_EQ(app->store(kList).all().value().size(), elements);
}

INSTANTIATE_TEST_SUITE_P(Guarantees, TimersModel,
                         ::testing::Values("at_least_once", "exactly_once_v2"));

}  // namespace
}  // namespace weir::test::timers_test
