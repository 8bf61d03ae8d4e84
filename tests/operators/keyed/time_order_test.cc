#include "tests/operators/keyed/pipeline_world.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/operators/testing/topology_test_driver.h>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <algorithm>
#include <chrono>

namespace weir::test::time_order_test {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using testing::succeeds;
using Text = std::string;
using Number = std::int64_t;
using TimeOrder = EverySchedule;

constexpr Timestamp kStart = PipelineWorld::kStart;
constexpr Number kSilence = 25;

// Numbers each name's amounts, and the silences between them.
Topology numbered(Number grace) {
  StreamBuilder builder;
  const auto emit = [](auto& key, const Text& name, const Text& what) {
    key.state() = key.state().value_or(0) + 1;
    key.forward({fmt::format("{}{}", name, *key.state()), what});
  };
  builder.from(kEvents, &Event::at)
      .group_by(&Event::name)
      .in_time_order("held", Grace{milliseconds(grace)})
      .process(
          Keyed<Text, Text, Number>{"numbers"},
          [emit](const Record<Text, Event>& record, auto& key) {
            emit(key, record.key, std::to_string(record.value.amount));
            key.cancel_timers();
            key.set_timer(record.timestamp + kSilence);
          },
          [emit](const Text& name, Timestamp /*time*/, auto& key) { emit(key, name, "silent"); })
      .to(kTextOutput);
  return std::move(builder).build();
}

std::set<Text> batch_numbered(const std::vector<EventInput>& inputs, Number grace) {
  std::map<Text, std::vector<Event>> kept;
  Timestamp highest = 0;
  for (const EventInput& input : inputs) {
    highest = std::max(highest, input.event.at);
    if (input.event.at >= highest - grace) {
      kept[input.event.name].push_back(input.event);
    }
  }
  std::set<Text> lines;
  for (auto& [name, events] : kept) {
    std::ranges::stable_sort(events, {}, &Event::at);
    Number number = 0;
    for (std::size_t i = 0; i < events.size(); ++i) {
      lines.insert(fmt::format("{}{}={}", name, ++number, events[i].amount));
      if (i + 1 == events.size() || events[i + 1].at >= events[i].at + kSilence) {
        lines.insert(fmt::format("{}{}=silent", name, ++number));
      }
    }
  }
  return lines;
}

TEST_P(TimeOrder, AgreesWithAStableSort) {
  for (std::uint64_t round = 0; round < testing::rounds<std::uint64_t>(10, 300); ++round) {
    const std::uint64_t seed = testing::seed_of_run() + round;
    SCOPED_TRACE("WEIR_TEST_SEED=" + std::to_string(seed));
    PipelineWorld world(GetParam(), seed);
    const auto below = [&](std::uint64_t end) { return static_cast<Number>(world.rng.below(end)); };
    const Number grace = 10 * below(4);
    std::vector<EventInput> inputs;
    for (Timestamp time = kStart; inputs.size() < 100; time += 5 * below(3)) {
      const Text name(1, static_cast<char>('a' + below(6)));
      inputs.push_back({"one partition", {name, std::ssize(inputs), time - (5 * below(8))}});
    }
    ASSERT_TRUE(succeeds(world.run(numbered(grace), inputs)));
    ASSERT_TRUE(succeeds(world.finish_input()));
    ASSERT_EQ(world.output(), batch_numbered(inputs, grace)) << world.log.text();
  }
}

TEST_P(TimeOrder, ReleasesAQuietKeyWhenTheInputHasPassedIt) {
  PipelineWorld world(GetParam());
  std::vector<EventInput> inputs;
  for (const char* name : {"a", "b", "c", "d", "e"}) {
    inputs.push_back({"x", {name, 1, kStart}});
  }
  inputs.push_back({"y", {"z", 2, kStart + 100}});
  ASSERT_TRUE(succeeds(world.run(numbered(100), inputs)));
  EXPECT_THAT(world.output(), ElementsAre("a1=1", "b1=1", "c1=1", "d1=1", "e1=1"));
}

INSTANTIATE_TEST_SUITE_P(Schedules, TimeOrder, kSchedules);

TEST(InTimeOrder, ALongerGracePeriodDoesNotReopenWhatWasReleased) {
  PipelineWorld world;
  ASSERT_TRUE(succeeds(
      world.run(numbered(10), {{"x", {"a", 1, kStart + 5}}, {"x", {"a", 4, kStart + 20}}})));
  world.stop();
  ASSERT_TRUE(succeeds(
      world.run(numbered(1000), {{"x", {"a", 2, kStart + 4}}, {"x", {"a", 3, kStart + 10}}})));
  ASSERT_TRUE(succeeds(world.finish_input()));
  EXPECT_THAT(world.output(), ElementsAre("a1=1", "a2=3", "a3=4", "a4=silent"));
  world.stop();
  EXPECT_THAT(world.log.text(), HasSubstr("late records were dropped by in_time_order"));
}

TEST(InTimeOrder, KeepsNullValuesAndHeadersAndWritesLateRecordsToTheirTopic) {
  using Value = std::optional<Text>;
  constexpr Topic<Text, Value> kIn{"in"};
  constexpr Topic<Text, Value> kLate{"late"};
  constexpr Topic<Text, Value> kOut{"out"};
  StreamBuilder builder;
  builder.from(kIn)
      .group_by_key()
      .in_time_order("held", Grace{milliseconds(10)}, kLate)
      .process(Keyed<Text, Value>{"copy"},
               [](const Record<Text, Value>& record, auto& key) { key.forward(record); })
      .to(kOut);
  testing::TopologyTestDriver driver(std::move(builder).build());
  Headers headers;
  headers.add("h", ByteView("1"));
  ASSERT_TRUE(succeeds(driver.pipe(kIn, "a", "second", 105, headers.view())));
  ASSERT_TRUE(succeeds(driver.pipe(kIn, "a", std::nullopt, 100)));
  EXPECT_THAT(driver.read_all(kOut), IsEmpty());
  ASSERT_TRUE(succeeds(driver.pipe(kIn, "b", "held", 115)));
  ASSERT_TRUE(succeeds(driver.pipe(kIn, "a", "late", 104)));

  using Read = testing::TestRecord<Text, Text>;
  EXPECT_THAT(driver.read_all(kOut), ElementsAre(Read{"a", std::nullopt, 100, {}},
                                                 Read{"a", "second", 105, {{"h", "1"}}}));
  EXPECT_THAT(driver.read_all(kLate), ElementsAre(Read{"a", "late", 104, {}}));
  EXPECT_EQ(driver.dropped(), 1U);
}

TEST(InTimeOrder, RefusesANegativeGracePeriodAndASecondTimedInput) {
  EXPECT_THAT(numbered(-1).status().error().message(), HasSubstr("grace period of -1 ms"));
  StreamBuilder builder;
  const auto ignore = [](const Record<Text, Event>& /*record*/, auto& /*key*/) {};
  builder.from(kEvents)
      .group_by_key()
      .in_time_order("held", kNoGrace)
      .connect(builder.from(kOtherEvents).group_by_key())
      .process(Keyed<Text, Text>{"both"}, ignore, ignore);
  EXPECT_THAT(std::move(builder).build().status().error().message(), HasSubstr("merge() them"));
}

}  // namespace
}  // namespace weir::test::time_order_test
