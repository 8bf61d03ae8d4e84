#include "tests/operators/keyed/pipeline_world.h"
#include "tests/support/succeeds.h"

#include <weir/operators/testing/topology_test_driver.h>

#include <gmock/gmock.h>

#include <chrono>

// The time of an input as a whole: reference data, inputs that do not overlap, and quiet keys.
namespace weir::test::input_time_test {
namespace {

using std::chrono::hours;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using testing::succeeds;
using Text = std::string;
using Number = std::int64_t;
using Events = Stream<Text, Event>;
using InputTime = EverySchedule;
using Combine = Stream<Text, Text> (*)(const Events& limits, const Events& readings);

constexpr Timestamp kStart = PipelineWorld::kStart;
constexpr Timestamp kHour = 3'600'000;

Text both_amounts(const Event& limit, const Event& reading) {
  return std::to_string(limit.amount) + "<" + std::to_string(reading.amount);
}

// The timer must wait for the readings, although the limits were written two days later.
Stream<Text, Text> connected(const Events& limits, const Events& readings) {
  return limits.group_by(&Event::name)
      .connect(readings.group_by(&Event::name))
      .process(
          Keyed<Text, Text, Event>{"limits"},
          [](const auto& limit, auto& room) { room.state() = limit.value; },
          [](const auto& reading, auto& room) {
            if (room.state().has_value()) {
              room.forward({reading.key, both_amounts(*room.state(), reading.value)});
            }
            room.set_timer(reading.timestamp + kHour);
          },
          [](const Text& name, Timestamp /*time*/, auto& room) { room.forward({name, "timer"}); });
}

Stream<Text, Text> merged(const Events& limits, const Events& readings) {
  return readings.merge(limits).group_by_key().process(
      Keyed<Text, Text, Event>{"previous"}, [](const auto& record, auto& room) {
        if (const std::optional<Event> first = std::exchange(room.state(), record.value)) {
          room.forward({record.key, both_amounts(*first, record.value)});
        }
      });
}

Stream<Text, Text> cogrouped(const Events& limits, const Events& readings) {
  const auto append = [](const Event& event, const Text& all) {
    return all + (all.empty() ? "" : "<") + std::to_string(event.amount);
  };
  return readings.group_by_key()
      .cogroup(append)
      .cogroup(limits.group_by_key(), append)
      .aggregate(KvStore<Text, Text>{"amounts"}, [] { return Text(); })
      .to_stream()
      .map_values([](const std::optional<Text>& all) { return all.value_or(""); })
      .filter([](const Text& all) { return all.size() > 1; });
}

Stream<Text, Text> joined_forever(const Events& limits, const Events& readings) {
  return limits.join(readings, kJoinForever, both_amounts, {.name = "pairs"});
}

Stream<Text, Text> joined_in_windows(const Events& limits, const Events& readings) {
  return limits.join(readings, JoinWindows(hours(1), hours(1), hours(0)), both_amounts,
                     {.name = "pairs"});
}

Topology combined(Combine combine, bool loads_first) {
  StreamBuilder builder;
  const Events limits =
      loads_first ? builder.from(kOtherEvents, kLoadFirst) : builder.from(kOtherEvents);
  combine(limits, builder.from(kEvents, &Event::at)).to(kTextOutput);
  return std::move(builder).build();
}

TEST_P(InputTime, ReferenceDataOfTodayAppliesToEarlierEvents) {
  for (const Combine combine : {connected, merged, cogrouped, joined_forever}) {
    PipelineWorld world(GetParam());
    world.send({"north", {"north", 5}, "others"});
    ASSERT_TRUE(succeeds(world.run(combined(combine, true), {{"north", {"north", 6, kStart}}})));
    EXPECT_THAT(world.output(), ElementsAre("north=5<6"));
    EXPECT_THAT(world.log.text(), Not(HasSubstr("do not overlap")));
  }
}

TEST_P(InputTime, LaterReferenceDataAppliesFromThenOnWithoutAWarning) {
  PipelineWorld world(GetParam());
  const Topology topology = combined(connected, true);
  for (const Number limit : {1, 2}) {
    ASSERT_TRUE(succeeds(world.run(topology, {{"x", {"north", limit}, "others"}})));
    ASSERT_TRUE(succeeds(world.run(topology, {{"y", {"north", 6, kStart + limit}}})));
  }
  EXPECT_THAT(world.output(), ElementsAre("north=1<6", "north=2<6"));
  EXPECT_THAT(world.log.text(), Not(HasSubstr("late")));
}

TEST(DisjointInputs, AreReportedByEveryOperatorWithSeveralInputs) {
  for (const Combine combine : {connected, merged, cogrouped, joined_forever, joined_in_windows}) {
    for (const bool overlaps : {false, true}) {
      PipelineWorld world;
      world.send({"north", {"north", 5}, "others"}, overlaps ? kStart : kNoTimestamp);
      ASSERT_TRUE(succeeds(world.run(combined(combine, false), {{"north", {"north", 6, kStart}}})));
      EXPECT_EQ(world.times_logged("do not overlap: topic events ends at 2026-03-02T08:00:00"),
                overlaps ? 0U : 1U)
          << world.log.text();
    }
  }
}

TEST(DisjointInputs, AreReportedDespiteAFewRecordsThatOverlap) {
  for (const bool has_seconds : {false, true}) {
    PipelineWorld world;
    world.settings.timestamp_unit = "ms";
    world.send({"test", {"test", 1, 0}});
    for (Number i = 0; i < 50; ++i) {
      const Text key = std::to_string(i);
      const Timestamp time = kStart + (1000 * i);
      world.send({key, {key, 1, time}});
      world.send({key, {key, 2, has_seconds ? time / 1000 : time}, "others"});
    }
    StreamBuilder builder;
    const Events payments = builder.from(kOtherEvents, &Event::at);
    joined_in_windows(payments, builder.from(kEvents, &Event::at)).to(kTextOutput);
    ASSERT_TRUE(succeeds(world.run(std::move(builder).build())));
    EXPECT_EQ(world.output().size(), has_seconds ? 0U : 50U);
    EXPECT_EQ(world.times_logged("the median of topic others is 1970-01-21"), has_seconds ? 1U : 0U)
        << world.log.text();
  }
}

TEST(DisjointInputs, AreReportedByAJoinThatNeverMatches) {
  for (const Timestamp shift : {Timestamp{0}, 2 * kHour}) {
    const testing::CapturedLog log;
    testing::TopologyTestDriver driver(combined(joined_in_windows, false));
    ASSERT_TRUE(
        succeeds(driver.advance_wall_clock(std::chrono::milliseconds(kStart + (3 * kHour)))));
    for (Number i = 0; i < 1010; ++i) {
      const Text key = std::to_string(i);
      ASSERT_TRUE(succeeds(driver.pipe(kOtherEvents, key, Event{key, 1}, kStart + i)));
      ASSERT_TRUE(succeeds(driver.pipe(kEvents, key, Event{key, 2, kStart + i + shift}, kStart)));
    }
    EXPECT_EQ(log.text().find("a join has found no pair") != Text::npos, shift > 0);
  }
}

constexpr Topic<Text, Event> kTable{"table"};

Topology hourly_counts(bool suppresses, bool joins_table) {
  StreamBuilder builder;
  Events events = builder.from(kEvents, &Event::at);
  if (joins_table) {
    events = events.join(builder.table_from(kTable, KvStore<Text, Event>{"rows"}),
                         [](const Event& event, const Event& /*row*/) { return event; });
  }
  const auto counts = events.group_by(&Event::name)
                          .windowed_by(TimeWindows::tumbling(hours(1), kNoGrace))
                          .emit(suppresses ? Emit::kOnUpdate : Emit::kOnClose)
                          .count({"counts"});
  (suppresses ? counts.suppress(Suppressed::until_window_closes().named("final")) : counts)
      .to_stream()
      .map([](const Windowed<Text>& window, Number count) {
        return std::pair(window.key, std::to_string(count));
      })
      .to(kTextOutput);
  return std::move(builder).build();
}

TEST_P(InputTime, TheWindowOfAQuietKeyClosesWhenTheInputHasPassedIt) {
  for (const bool suppresses : {false, true}) {
    PipelineWorld world(GetParam());
    const Topology topology = hourly_counts(suppresses, false);
    std::vector<EventInput> inputs;
    for (const char* name : {"a", "b", "c", "d", "e"}) {
      inputs.push_back({"x", {name, 1, kStart + 600'000}});
    }
    inputs.push_back({"x", {"c", 1, kStart + kHour - 1}});
    ASSERT_TRUE(succeeds(world.run(topology, inputs)));
    EXPECT_THAT(world.output(), IsEmpty());
    ASSERT_TRUE(succeeds(world.run(topology, {{"y", {"c", 1, kStart + kHour + kHour}}})));
    EXPECT_THAT(world.output(), ElementsAre("a=1", "b=1", "c=2", "d=1", "e=1"));
  }
}

TEST_P(InputTime, ATableOfTodayDoesNotCloseTheWindowsOfLaterHistory) {
  PipelineWorld world(GetParam());
  world.create("table", 4);
  const Topology topology = hourly_counts(false, true);
  ASSERT_TRUE(succeeds(world.run(topology, {{"x", {"row"}, "table"}})));
  ASSERT_TRUE(
      succeeds(world.run(topology, {{"x", {"a", 1, kStart}}, {"x", {"a", 1, kStart + 1}}})));
  ASSERT_TRUE(succeeds(world.finish_input()));
  EXPECT_THAT(world.output(), ElementsAre("a=2"));
}

TEST_P(InputTime, AJoinOfWindowsLeavesEachTheTimeOfItsOwnInput) {
  StreamBuilder builder;
  const auto counts = [&](Topic<Text, Event> topic) {
    return builder.from(topic, &Event::at)
        .group_by(&Event::name)
        .windowed_by(TimeWindows::tumbling(hours(1), kNoGrace))
        .count({topic.name});
  };
  const auto lagging = counts(kEvents);
  lagging.join(counts(kOtherEvents), std::plus<>(), KvStore<Windowed<Text>, std::int64_t>{"sums"})
      .suppress(Suppressed::until_window_closes().named("final"))
      .to_stream()
      .map([](const Windowed<Text>& window, const auto& /*sum*/) {
        return std::pair(window.key, Text());
      })
      .to(kTextOutput);
  const Topology topology = std::move(builder).build();
  PipelineWorld world(GetParam());
  ASSERT_TRUE(succeeds(world.run(topology, {{"x", {"a", 1, kStart + kHour}, "others"}})));
  ASSERT_TRUE(succeeds(world.run(topology, {{"x", {"a", 1, kStart}}})));
  EXPECT_THAT(world.log.text(), Not(HasSubstr("record dropped")));
}

INSTANTIATE_TEST_SUITE_P(Schedules, InputTime, kSchedules);

}  // namespace
}  // namespace weir::test::input_time_test
