#include "tests/operators/keyed/pipeline_world.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/operators/testing/topology_test_driver.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <algorithm>
#include <chrono>

// Event times that are finer than a millisecond. Here, Event::at counts nanoseconds.
namespace weir::test::exact_time_test {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::nanoseconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using testing::succeeds;
using Text = std::string;
using Number = std::int64_t;
using Time = std::chrono::sys_time<nanoseconds>;
using ExactTimes = EverySchedule;

constexpr Number kMicro = 1000;
constexpr Number kMilli = 1000 * kMicro;
constexpr Number kStart = PipelineWorld::kStart * kMilli;

Time time_of(const Event& event) {
  return Time(nanoseconds(event.at));
}

GroupedStream<Text, Event> by_name(StreamBuilder& builder, Topic<Text, Event> topic = kEvents) {
  return builder.from(topic, time_of).group_by(&Event::name);
}

EventInput trade(Number id, Number micros) {
  return {"x", {"a", id, kStart + (micros * kMicro)}};
}

EventInput quote(Number id, Number micros) {
  return {"x", {"a", id, kStart + (micros * kMicro)}, "others"};
}

// Milliseconds ascend, but the times within one are in any order and on any partition. A name has
// each time at most once in a topic.
std::vector<EventInput> random_ticks(Rng& rng, std::uint64_t topics) {
  std::vector<EventInput> inputs;
  std::set<std::tuple<Text, Text, Number>> used;
  for (Number base = kStart; inputs.size() < 150; base += rng.below(10) == 0 ? kMilli : 0) {
    constexpr Number kFractions[] = {0, 1, 2, 499'999, 500'000, 999'998, 999'999};
    const EventInput input{std::to_string(rng.below(20)),
                           {Text(1, static_cast<char>('a' + rng.below(3))), std::ssize(inputs),
                            base + kFractions[rng.below(std::size(kFractions))]},
                           rng.below(topics) == 0 ? "events" : "others"};
    if (used.emplace(input.topic, input.event.name, input.event.at).second) {
      inputs.push_back(input);
    }
  }
  return inputs;
}

template <class Check>
void for_each_seed(Schedule schedule, const Topology& topology, std::uint64_t topics, Check check) {
  for (std::uint64_t round = 0; round < testing::rounds<std::uint64_t>(2, 100); ++round) {
    const std::uint64_t seed = testing::seed_of_run() + round;
    SCOPED_TRACE("WEIR_TEST_SEED=" + std::to_string(seed));
    PipelineWorld world(schedule, seed);
    std::vector<EventInput> inputs = random_ticks(world.rng, topics);
    ASSERT_TRUE(succeeds(world.run(topology, inputs)));
    ASSERT_TRUE(succeeds(world.finish_input()));
    std::ranges::sort(inputs, {}, [](const EventInput& input) { return input.event.at; });
    check(world, inputs);
    EXPECT_EQ(world.times_logged("millisecond"), 0U) << world.log.text();
  }
}

Text both_ids(const Event& left, const Event* right) {
  return fmt::format("{}:{}", left.amount, right == nullptr ? -1 : right->amount);
}

Topology quoted(milliseconds history, Grace grace = kNoGrace) {
  StreamBuilder builder;
  by_name(builder)
      .left_join_asof("j", by_name(builder, kOtherEvents), history, both_ids, grace)
      .to("out");
  return std::move(builder).build();
}

std::set<Text> nested_loop_join(const std::vector<EventInput>& sorted) {
  std::set<Text> lines;
  for (const EventInput& left : sorted) {
    const Event* found = nullptr;
    for (const EventInput& right : sorted) {
      const bool matches = right.topic == "others" && right.event.name == left.event.name &&
                           right.event.at <= left.event.at;
      found = matches ? &right.event : found;
    }
    if (left.topic == "events") {
      lines.insert(left.event.name + "=" + both_ids(left.event, found));
    }
  }
  return lines;
}

TEST_P(ExactTimes, JoinAsofAgreesWithANestedLoop) {
  for_each_seed(GetParam(), quoted(milliseconds(0)), 2, [](const auto& world, const auto& sorted) {
    EXPECT_EQ(world.output(), nested_loop_join(sorted));
  });
}

// The pairs in which the right record is 0 to `after` later, and the left records without one.
std::set<Text> pairs_within(const std::vector<EventInput>& inputs, Number after, bool is_left) {
  std::set<Text> lines;
  for (const EventInput& left : inputs) {
    const std::size_t before = lines.size();
    for (const EventInput& right : inputs) {
      const Number delay = right.event.at - left.event.at;
      if (left.topic == "events" && right.topic == "others" &&
          right.event.name == left.event.name && delay >= 0 && delay <= after) {
        lines.insert(left.event.name + "=" + both_ids(left.event, &right.event));
      }
    }
    if (is_left && left.topic == "events" && lines.size() == before) {
      lines.insert(left.event.name + "=" + both_ids(left.event, nullptr));
    }
  }
  return lines;
}

Text pair_ids(const Event& left, const Event& right) {
  return both_ids(left, &right);
}

Topology joined_within(milliseconds after, bool is_until) {
  StreamBuilder builder;
  const auto name_of = [](const Text& /*key*/, const Event& event) { return event.name; };
  const auto left = builder.from(kEvents, time_of).select_key(name_of);
  const auto right = builder.from(kOtherEvents, time_of).select_key(name_of);
  const Grace grace{milliseconds(2)};
  const auto until = [after](const Event& event) { return time_of(event) + after; };
  (is_until ? left.join("j", right, JoinUntil{until, grace}, pair_ids)
            : left.left_join("j", right, {milliseconds(0), after, grace}, both_ids))
      .to("out");
  return std::move(builder).build();
}

TEST_P(ExactTimes, JoinsOfStreamsAgreeWithANestedLoop) {
  for (const bool is_until : {false, true}) {
    for_each_seed(GetParam(), joined_within(milliseconds(1), is_until), 2,
                  [is_until](const auto& world, const auto& sorted) {
                    EXPECT_EQ(world.output(), pairs_within(sorted, kMilli, !is_until));
                  });
  }
}

TEST(ExactJoins, PairNoPaymentBeforeItsOrderOrAfterItsWindow) {
  for (const bool is_until : {false, true}) {
    PipelineWorld world;
    ASSERT_TRUE(succeeds(
        world.run(joined_within(milliseconds(1000), is_until),
                  {quote(1, 0), trade(7, 800), quote(2, 1'000'800), quote(3, 1'000'801)})));
    EXPECT_THAT(world.output(), ElementsAre("a=7:2"));
  }
}

TEST(ExactJoins, PassTheExactTimeOn) {
  StreamBuilder builder;
  const auto quotes = builder.from(kOtherEvents, time_of);
  const JoinWindows windows{milliseconds(0), milliseconds(1), kNoGrace};
  builder.from(kEvents, time_of)
      .join("first", quotes, windows, [](const Event&, const Event& right) { return right; })
      .join("second", quotes, windows, pair_ids)
      .to("out");
  PipelineWorld world;
  ASSERT_TRUE(succeeds(
      world.run(std::move(builder).build(), {quote(1, 100), trade(7, 200), quote(2, 300)})));
  EXPECT_THAT(world.output(), ElementsAre("x=2:2"));
}

TEST(ExactJoins, HaveTheDocumentedRows) {
  const auto row_of = [](bool is_until, Number micros, std::string_view store) {
    testing::TopologyTestDriver driver(joined_within(milliseconds(1), is_until));
    EXPECT_TRUE(succeeds(driver.pipe(kEvents, "x", trade(7, micros).event, 0)));
    return hex_text(driver.rows(store).at(0).value);
  };
  using ::testing::StartsWith;
  EXPECT_THAT(row_of(false, 0, "j-this-join-store"), StartsWith("7b22"));
  EXPECT_THAT(row_of(false, 500, "j-this-join-store"),
              StartsWith("ffffffffffffffffff6e616e6f730007a1207b22"));
  EXPECT_THAT(row_of(true, 500, "j-join-records"),
              StartsWith("80000000000000000007a1200007a1200000019cad8fac017b22"));
}

TEST_P(ExactTimes, JoinAsofWaitsForASideThatIsHeldUpstream) {
  StreamBuilder builder;
  const auto held = by_name(builder, kOtherEvents).in_time_order("held", Grace{milliseconds(5)});
  by_name(builder).left_join_asof("j", held, milliseconds(0), both_ids).to("out");
  const auto check = [](const auto& world, const auto& sorted) {
    EXPECT_EQ(world.output(), nested_loop_join(sorted));
  };
  for_each_seed(GetParam(), std::move(builder).build(), 2, check);
}

TEST_P(ExactTimes, InTimeOrderAgreesWithASort) {
  StreamBuilder builder;
  by_name(builder)
      .in_time_order("held", kNoGrace)
      .process(Keyed<Text, Text, Number>{"numbers"},
               [](const Record<Text, Event>& record, auto& key) {
                 EXPECT_TRUE(record.headers.view().empty());
                 key.state() = key.state().value_or(0) + 1;
                 key.forward({record.key + std::to_string(*key.state()),
                              std::to_string(record.time().time_since_epoch().count())});
               })
      .to("out");
  const auto check = [](const auto& world, const auto& sorted) {
    std::map<Text, Number> counts;
    std::set<Text> lines;
    for (const auto& [key, event, topic] : sorted) {
      lines.insert(fmt::format("{}{}={}", event.name, ++counts[event.name], event.at));
    }
    EXPECT_EQ(world.output(), lines);
  };
  for_each_seed(GetParam(), std::move(builder).build(), 1, check);
}

struct Ends {
  Number first = 0;
  Number last = 0;
};
WEIR_JSON(Ends, first, last)

Columns<Event, Ends> ends() {
  return Columns<Event, Ends>().earliest(&Ends::first, &Event::at).latest(&Ends::last, &Event::at);
}

TEST_P(ExactTimes, EarliestAndLatestAgreeWithASort) {
  StreamBuilder builder;
  const auto grouped = by_name(builder);
  const TimeWindows windows = TimeWindows::tumbling(hours(1), kNoGrace);
  const auto print = [](const auto& table, const char* form) {
    table.to_stream()
        .map([form](const auto& key, const Ends& row) {
          Text name;
          Serde<std::decay_t<decltype(key)>>::write(key, name);
          return std::pair(name.substr(0, 1) + form, fmt::format("{} {}", row.first, row.last));
        })
        .to("out");
  };
  print(grouped.aggregate("plain", ends()), "0");
  print(grouped.pre_aggregate().aggregate("combined", ends()), "1");
  print(grouped.windowed_by(windows).aggregate("windows", ends()), "2");
  print(grouped.pre_aggregate().windowed_by(windows).aggregate("combined-windows", ends()), "3");
  const auto check = [](const auto& world, const auto& sorted) {
    std::map<Text, Number> firsts;
    std::map<Text, Text> rows;
    for (const auto& [key, event, topic] : sorted) {
      firsts.emplace(event.name, event.at);
      for (const char* form : {"0", "1", "2", "3"}) {
        rows[event.name + form] = fmt::format("{} {}", firsts[event.name], event.at);
      }
    }
    EXPECT_EQ(world.table(), rows);
  };
  for_each_seed(GetParam(), std::move(builder).build(), 1, check);
}

INSTANTIATE_TEST_SUITE_P(Schedules, ExactTimes, kSchedules);

TEST(JoinAsof, TakesNoQuoteFromTheFutureAndWaitsOnlyForItsMillisecond) {
  PipelineWorld world;
  ASSERT_TRUE(succeeds(world.run(quoted(hours(1)), {quote(1, 100), trade(7, 500), quote(2, 900)})));
  EXPECT_THAT(world.output(), IsEmpty());
  ASSERT_TRUE(succeeds(world.run(quoted(hours(1)), {{"y", {"b", 3, kStart + kMilli}, "others"}})));
  EXPECT_THAT(world.output(), ElementsAre("a=7:1"));
}

TEST(JoinAsof, JoinsALateRecordWithinItsHistoryAndReportsAllOtherLateness) {
  PipelineWorld world(Schedule::kLive);
  ASSERT_TRUE(succeeds(world.run(quoted(milliseconds(10)),
                                 {quote(1, 0), quote(2, 15'500), quote(3, 20'000), trade(7, 15'499),
                                  trade(8, 9'999), quote(4, 15'400), trade(9, 15'450)})));
  world.stop();
  // The longer history does not bring back what may have been deleted.
  ASSERT_TRUE(succeeds(world.run(quoted(hours(1)), {trade(10, 9'999)})));
  world.stop();
  EXPECT_THAT(world.output(), ElementsAre("a=7:1", "a=9:4"));
  EXPECT_THAT(world.log.text(), HasSubstr("dropped by join_asof; raise its history"));
  EXPECT_THAT(world.log.text(), HasSubstr("may have missed their join partners"));
}

TEST(JoinAsof, WaitsForLateQuotesDuringItsGracePeriod) {
  PipelineWorld world(Schedule::kLive);
  ASSERT_TRUE(
      succeeds(world.run(quoted(milliseconds(0), Grace{milliseconds(5)}),
                         {trade(7, 500), quote(2, 5'999), quote(1, 500), quote(3, 6'000)})));
  EXPECT_THAT(world.output(), ElementsAre("a=7:1"));
}

TEST(JoinAsof, KeepsItsHistoryAndTheLastValueOfAQuietKey) {
  testing::TopologyTestDriver driver(quoted(milliseconds(100)));
  for (Number i = 0; i < 2000; ++i) {
    const Event tick{i < 500 ? "quiet" : "busy", i, kStart + (i * kMilli)};
    ASSERT_TRUE(succeeds(driver.pipe(kOtherEvents, "x", tick, 0)));
  }
  for (const char* name : {"quiet", "busy"}) {
    ASSERT_TRUE(succeeds(driver.pipe(kEvents, "x", Event{name, 1, kStart + (1899 * kMilli)}, 0)));
  }
  using Read = testing::TestRecord<Text, Text>;
  constexpr Timestamp kTime = PipelineWorld::kStart + 1899;
  EXPECT_THAT(driver.read_all(kTextOutput),
              ElementsAre(Read{"quiet", "1:499", kTime, {}}, Read{"busy", "1:1899", kTime, {}}));
  EXPECT_LT(driver.rows("j-history").size(), 200U);
}

TEST(JoinAsof, LeavesTheFractionInADeadLetter) {
  StreamBuilder builder;
  const auto refuse = [](const Event& /*left*/, const Event* /*right*/) -> Result<Text> {
    return Error(Errc::kInvalidRecord, "refused");
  };
  by_name(builder).left_join_asof("j", by_name(builder, kOtherEvents), hours(1), refuse);
  testing::TopologyTestDriver::Options options;
  options.errors.processing = ErrorResponse::kContinue;
  options.errors.dead_letter_topic = "dead";
  testing::TopologyTestDriver driver(std::move(builder).build(), options);
  ASSERT_TRUE(succeeds(driver.pipe(kEvents, "x", trade(7, 500).event, 0)));
  ASSERT_TRUE(succeeds(driver.finish_input()));
  const auto [name, nanos] = driver.read_bytes("dead").value().headers.at(0);
  EXPECT_EQ(name, "_wn");
  EXPECT_EQ(nanos, Text("\x00\x07\xa1\x20", 4));
}

TEST(JoinAsof, RefusesNegativePeriods) {
  EXPECT_THAT(quoted(milliseconds(-1)).status().error().message(), HasSubstr("history of -1 ms"));
  EXPECT_THAT(quoted(hours(1), Grace{milliseconds(-1)}).status().error().message(),
              HasSubstr("grace period of -1 ms"));
}

std::size_t warnings_of(const Topology& topology, const std::vector<EventInput>& inputs,
                        std::string_view text) {
  PipelineWorld world;
  EXPECT_TRUE(succeeds(world.run(topology, inputs)));
  return world.times_logged(text);
}

TEST(PrecisionWarnings, NameEachOperatorThatComparesMilliseconds) {
  StreamBuilder builder;
  const auto trades = builder.from(kEvents, time_of);
  const auto quotes = builder.from(kOtherEvents, time_of);
  quotes.to_table(VersionedStore<Text, Event>{"book", hours(1)});
  trades.left_join("near", quotes, {hours(1), hours(1), kNoGrace}, both_ids);
  trades.distinct("seen", hours(1));
  trades.group_by_key().windowed_by(SessionWindows::with_gap(hours(1), kNoGrace)).count("visits");
  trades.group_by_key().windowed_by(TimeWindows::sliding(hours(1), kNoGrace)).count("recent");
  trades.to_table("last").to_stream(kUpdatesAsEvents).group_by_key().aggregate("ends", ends());
  trades.group_by_key().windowed_by(TimeWindows::tumbling(hours(1), kNoGrace)).count("exact");
  const Topology topology = std::move(builder).build();
  EXPECT_EQ(warnings_of(topology, {quote(1, 100), trade(7, 500), trade(8, 600)}, "compares event"),
            5U);
  EXPECT_EQ(warnings_of(topology, {quote(1, 1000), trade(7, 5000)}, "millisecond"), 0U);
}

TEST_P(ExactTimes, DecideWhichRowOfATableARecordSees) {
  StreamBuilder builder;
  builder.from(kEvents, time_of)
      .left_join("j", builder.table_from(kOtherEvents, "book", time_of), both_ids)
      .to("out");
  PipelineWorld world(GetParam(), 1);
  ASSERT_TRUE(
      succeeds(world.run(std::move(builder).build(), {trade(6, 0), quote(1, 100), trade(7, 500),
                                                      quote(2, 900), trade(8, 900)})));
  EXPECT_THAT(world.output(), ElementsAre("x=6:-1", "x=7:1", "x=8:2"));
  EXPECT_EQ(world.times_logged("millisecond"), 0U);
}

TEST(PrecisionWarnings, CoverJoinsWithAggregates) {
  StreamBuilder builder;
  const auto quotes = builder.from(kOtherEvents, time_of).group_by_key();
  const auto trades = builder.from(kEvents, time_of);
  const auto count_of = [](const Event& /*trade*/, Number count) { return count; };
  trades.join("counted", quotes.count("counts"), count_of);
  const auto bars =
      quotes.windowed_by(TimeWindows::tumbling(hours(1), kNoGrace))
          .count("bars")
          .to_stream(kUpdatesAsEvents)
          .group_by([](const Windowed<Text>& window, Number /*count*/) { return window.key; });
  trades.group_by_key().join_asof("j", bars, hours(1), count_of);
  PipelineWorld world;
  ASSERT_TRUE(succeeds(world.run(std::move(builder).build(), {trade(7, 500), quote(2, 900)})));
  EXPECT_EQ(world.times_logged("'j-waiting' compares event"), 1U);
}

// Without a delay, the timer is set as if its time were one.
Topology silences(std::optional<hours> delay) {
  StreamBuilder builder;
  by_name(builder)
      .process(
          Keyed<Text, Text>{"silences"},
          [delay](const Record<Text, Event>& record, auto& key) {
            key.cancel_timers();
            delay.has_value() ? key.set_timer(record.time() + *delay) : key.set_timer(300'000);
          },
          [](const Text& name, Time time, auto& key) {
            key.forward({name, std::to_string(time.time_since_epoch().count() - kStart)});
          })
      .to("out");
  return std::move(builder).build();
}

TEST(TypedTimers, TakeAndGivePointsInTime) {
  PipelineWorld world;
  ASSERT_TRUE(succeeds(world.run(silences(hours(3)), {trade(1, 0), trade(2, 1'000'000)})));
  ASSERT_TRUE(succeeds(world.finish_input()));
  EXPECT_THAT(world.output(), ElementsAre("a=10801000000000"));
  EXPECT_EQ(world.times_logged("timer="), 0U);
}

TEST(TypedTimers, WarnOfRounding) {
  EXPECT_EQ(warnings_of(silences(hours(3)), {trade(1, 1), trade(2, 2)}, "whole milliseconds"), 1U);
}

TEST(TypedTimers, RefuseADelay) {
  PipelineWorld world;
  const Status ran = world.run(silences(std::nullopt), {trade(1, 0), trade(2, 1000)});
  ASSERT_FALSE(ran.ok());
  EXPECT_THAT(ran.error().message(), HasSubstr("looks like a delay"));
  EXPECT_THAT(world.output(), IsEmpty());
}

TEST(RecordTime, IsNoPartOfAStructuredBinding) {
  const Record<Text, Number> record{"a", 1, 2};
  const auto& [key, value, timestamp, headers] = record;
  EXPECT_EQ(fmt::format("{} {} {}", key, value, timestamp), "a 1 2");
  auto [time, its_headers, topic, partition, offset, stream_time] = RecordContext{3, {}, "t"};
  EXPECT_EQ(fmt::format("{} {}", time, topic), "3 t");
}

TEST(RecordTime, KeepsItsFractionUntilTheTimestampChanges) {
  Record<Text, Text> record = Record<Text, Text>().with_time(Time(nanoseconds(7'000'123)));
  EXPECT_EQ(record.timestamp, 7);
  EXPECT_EQ(record.time().time_since_epoch().count(), 7'000'123);
  record.timestamp = 8;
  EXPECT_EQ(record.time().time_since_epoch().count(), 8'000'000);
  record.timestamp = kStart;
  EXPECT_ANY_THROW(record.time());
}

}  // namespace
}  // namespace weir::test::exact_time_test
