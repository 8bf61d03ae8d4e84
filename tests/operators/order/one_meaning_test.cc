#include "operators/optimize/direct_calls.h"
#include "operators/plan/order_plan.h"
#include "operators/plan/ordered_stages.h"
#include "operators/plan/output_windows.h"
#include "tests/operators/keyed/pipeline_world.h"
#include "tests/support/succeeds.h"

#include <weir/operators/app_snapshot.h>
#include <weir/operators/internal/advance_input.h>
#include <weir/operators/internal/user_topics.h>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <chrono>

// What makes a combination of operators exact, and what the application says where it is not.
// tests/event_time/graphs checks the results of generated combinations.
namespace weir::test::one_meaning_test {
namespace {

using std::chrono::hours;
using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Key;
using ::testing::Pair;
using testing::succeeds;
using Text = std::string;
using Number = std::int64_t;
using Events = Stream<Text, Event>;
using Texts = Stream<Text, Text>;

constexpr Timestamp kStart = PipelineWorld::kStart;
constexpr Timestamp kHour = 3'600'000;

EventInput at(Text key, Text name, Timestamp after_start) {
  return {std::move(key), {std::move(name), 1, kStart + after_start}};
}

Text hour_of(Timestamp time) {
  return std::to_string((time - kStart) / kHour);
}

Texts hourly(const GroupedStream<Text, Event>& events, const char* store = "hours") {
  return events.windowed_by(TimeWindows::tumbling(hours(1), kNoGrace))
      .emit(Emit::kOnClose)
      .count(store)
      .to_stream()
      .map([](const Windowed<Text>& window, Number count) {
        return std::pair(window.key + hour_of(window.start), std::to_string(count));
      });
}

// Collects the keys of all results, in their order.
void list_keys(const Texts& results) {
  results.map([](const Text& key, const Text& /*count*/) { return std::pair(Text("all"), key); })
      .group_by_key()
      .reduce("list", [](const Text& list, const Text& key) { return list + " " + key; })
      .to(kTextOutput);
}

internal::OrderPlan order_of(StreamBuilder builder) {
  return internal::plan_order(internal::with_ordered_stages(std::move(builder).build(), {}).plan());
}

TEST(NamedOperators, LeaveACogroupItsStore) {
  StreamBuilder builder;
  const auto add = [](const Event& event, Number sum) { return sum + event.amount; };
  builder.from(kEvents)
      .group_by_key()
      .cogroup(add)
      .aggregate(KvStore<Text, Number>{"sums"}, [] { return Number{0}; })
      .named("x")
      .expire_after(hours(1));
  EXPECT_TRUE(succeeds(std::move(builder).build().status()));
}

TEST(NamedOperators, StillOmitANeedlessRepartition) {
  StreamBuilder builder;
  hourly(builder.from(kEvents, &Event::at).group_by(&Event::name).named("x")).to(kTextOutput);
  EXPECT_TRUE(internal::with_handovers(std::move(builder).build(), "events", false).has_value());
}

TEST(NamedOperators, StillChangeTheWindowsOfKeys) {
  StreamBuilder builder;
  builder.from(kEvents)
      .group_by_key()
      .windowed_by(TimeWindows::tumbling(hours(1), kNoGrace))
      .count("hours")
      .to_stream()
      .map([](Windowed<Text> window, Number count) { return std::pair(std::move(window), count); })
      .named("x")
      .to("out");
  const Topology topology = std::move(builder).build();
  EXPECT_THAT(internal::output_windows(topology.plan(), topology.plan().nodes.back()), IsEmpty());
}

Topology rejoined() {
  StreamBuilder builder;
  const Events first = builder.from(kEvents, &Event::at).distinct("seen", hours(24));
  const Texts direct = first.map_values(&Event::name);
  hourly(first.group_by(&Event::name)).merge(direct).to(kTextOutput);
  return std::move(builder).build();
}

// In arrival order the plan is not cut, as in version 0.6.
TEST(RejoiningBranches, KeepTheStateOfAnUncutPlan) {
  PipelineWorld world;
  world.settings.repartition_order = "arrival";
  ASSERT_TRUE(succeeds(world.run(rejoined(), {at("a", "x", 0), at("b", "x", 1)})));
  world.stop();

  world.settings.repartition_order = AppOptions().repartition_order;
  ASSERT_TRUE(succeeds(world.run(rejoined(), {at("a", "x", 2), at("c", "x", 3), at("d", "x", kHour),
                                              at("e", "x", 2 * kHour)})));
  ASSERT_TRUE(succeeds(world.finish_input()));

  EXPECT_THAT(world.output(),
              ElementsAre("a=x", "b=x", "c=x", "d=x", "e=x", "x0=3", "x1=1", "x2=1"));
  EXPECT_EQ(world.times_logged("order of arrival"), 0U);
}

// Numbers the records of each key, in a store whose keys the plan cannot know.
class Numbering : public Processor<Text, Event, Text, Text> {
 public:
  static constexpr KvStore<Text, Number> kNumbers{"numbers"};

  void init(Context& context) override {
    context_ = &context;
    numbers_ = context.store(kNumbers);
  }
  void process(const Record<Text, Event>& record) override {
    const Number number = numbers_.get(record.key).value_or(0) + 1;
    numbers_.put(record.key, number);
    context_->forward({record.key, std::to_string(number)});
  }

 private:
  Context* context_ = nullptr;
  KeyValueStoreView<Text, Number> numbers_;
};

Texts numbered(const Events& events) {
  return events.process([] { return std::make_unique<Numbering>(); }, Numbering::kNumbers);
}

Texts counted(const Table<Text, Number>& counts) {
  return counts.to_stream().map_values([](Number count) { return std::to_string(count); });
}

// Each program numbers the records of the name "x", which both runs send twice.
void expect_to_continue(const std::function<Texts(StreamBuilder&)>& program) {
  PipelineWorld world;
  world.settings.statestore_cache_max_bytes = 0;
  for (const Text& order : {Text("arrival"), AppOptions().repartition_order}) {
    StreamBuilder builder({.require_names = false});
    program(builder)
        .filter([](const Text& key, const Text&) { return key == "x"; })
        .to(kTextOutput);
    world.settings.repartition_order = order;
    const Timestamp time = order == "arrival" ? 0 : 2;
    const Topology topology = std::move(builder).build();
    EXPECT_THAT(internal::with_ordered_stages(topology, {}).describe(), HasSubstr("-bypass-"));
    ASSERT_TRUE(succeeds(world.run(topology, {at(fmt::format("a{}", time), "x", time),
                                              at(fmt::format("b{}", time), "x", time + 1)})));
    world.stop();
  }
  EXPECT_THAT(world.output(), ElementsAre("x=1", "x=2", "x=3", "x=4"));
}

TEST(RejoiningBranches, KeepTheStoreOfAProcessorBesideTheBypass) {
  expect_to_continue([](StreamBuilder& builder) {
    const Events events = builder.from(kEvents, &Event::at).distinct("seen", hours(1));
    return numbered(events.select_key(&Event::name).repartition("names"))
        .merge(events.map_values(&Event::name));
  });
}

TEST(RejoiningBranches, KeepTheStoreOfAProcessorBehindTheBypass) {
  expect_to_continue([](StreamBuilder& builder) {
    const Events events = builder.from(kEvents, &Event::at);
    return numbered(events.select_key(&Event::name).repartition("names").merge(events));
  });
}

TEST(RejoiningBranches, KeepStoresWithGeneratedNames) {
  expect_to_continue([](StreamBuilder& builder) {
    const Events events = builder.from(kEvents, &Event::at);
    const Texts others = builder.from(kOtherEvents, &Event::at).map_values(&Event::name);
    return counted(events.group_by(&Event::name).count())
        .merge(events.map_values(&Event::name))
        .merge(others)
        .distinct("once", hours(1), [](const Text& value) { return value; });
  });
}

TEST(RejoiningBranches, AreCutOnlyIfOrderMatters) {
  StreamBuilder builder;
  const Events events = builder.from(kEvents);
  events.select_key(&Event::name).repartition("names").merge(events).to("out");
  const Topology topology = std::move(builder).build();
  EXPECT_EQ(internal::with_ordered_stages(topology, {}).describe(), topology.describe());
  EXPECT_THAT(internal::with_ordered_stages(rejoined(), {}).describe(),
              HasSubstr("hours-bypass-repartition"));
}

TEST(RejoiningBranches, AreCutBeforeATableThatTheyLookUp) {
  StreamBuilder builder;
  const Events events = builder.from(kEvents);
  events.select_key(&Event::name)
      .join("j", events.group_by_key().count("counts"), [](const Event&, Number n) { return n; });
  const internal::OrderPlan order = order_of(std::move(builder));
  EXPECT_THAT(order.unordered, IsEmpty());
  EXPECT_THAT(order.topics, ElementsAre("j-bypass-repartition", "j-repartition"));
}

struct Annotated {
  Text name;
  Number note = 0;  // not written
};
BOOST_DESCRIBE_STRUCT(Annotated, (), (name))

}  // namespace
}  // namespace weir::test::one_meaning_test

template <>
struct weir::Serde<weir::test::one_meaning_test::Annotated>
    : JsonSerde<weir::test::one_meaning_test::Annotated> {};

namespace weir::test::one_meaning_test {
namespace {

TEST(RejoiningBranches, AreNotCutWhereThatWouldLoseAMember) {
  StreamBuilder builder;
  const auto rows = builder.from(Topic<Text, Annotated>{"rows"});
  rows.repartition("far").merge(rows).distinct("seen", hours(1));
  EXPECT_THAT(order_of(std::move(builder)).unordered,
              ElementsAre(Pair("far-repartition", HasSubstr("call repartition() on each branch"))));
}

TEST(RejoiningBranches, CannotSeparateATableFromItself) {
  StreamBuilder builder;
  const auto table = builder.table_from(kOtherEvents, "book");
  const auto other = [](const Event& /*event*/, const Event& row) { return row; };
  builder.from(kEvents)
      .join("first", table, other)
      .select_key(&Event::name)
      .join("second", table, other);
  EXPECT_THAT(order_of(std::move(builder)).unordered, ElementsAre(Key("second-repartition")));
}

// The topic "events" is also that of a table, and its name comes first.
TEST(EqualTimes, PutATableBeforeAStreamThatFeedsAnotherTable) {
  for (const bool is_regrouped : {false, true}) {
    StreamBuilder builder;
    const Events events = builder.from(kEvents, &Event::at);
    events
        .join("rows", builder.table_from(kOtherEvents, "others", &Event::at),
              [](const Event& /*event*/, const Event& row) { return row.name; })
        .to(kTextOutput);
    const auto counts = (is_regrouped ? events.group_by(&Event::name) : events.group_by_key());
    events.join("counted", counts.count("counts"), [](const Event&, Number n) { return n; });
    PipelineWorld world;
    EventInput older = at("k", "older", 0);
    EventInput equal = at("k", "equal", 1);
    older.topic = equal.topic = "others";
    ASSERT_TRUE(succeeds(world.run(std::move(builder).build(), {older, at("k", "x", 1), equal})));
    EXPECT_THAT(world.output(), ElementsAre("k=equal")) << is_regrouped;
  }
}

TEST(NegativeJoinBounds, KeepARecordForTheWholeWindow) {
  StreamBuilder builder;
  const Events events = builder.from(kEvents, &Event::at);
  const auto pair = [](const Event& one, const Event& next) { return one.name + next.name; };
  events.join(events, JoinWindows(-hours(1), hours(8), kNoGrace), pair, {.name = "next"})
      .to(kTextOutput);
  PipelineWorld world;
  ASSERT_TRUE(
      succeeds(world.run(std::move(builder).build(), {at("k", "a", 0), at("k", "b", 8 * kHour)})));
  world.stop();
  EXPECT_THAT(world.output(), ElementsAre("k=ab"));
  EXPECT_EQ(world.times_logged("late"), 0U) << world.log.text();
}

TEST(LanesBehindLanes, KeepTheirInputIfItIsAlsoAnOutput) {
  const auto pass = [](const Record<Text, Text>& record, auto& lane) {
    lane.forward(record);
    return Outcome::ok();
  };
  StreamBuilder builder;
  const Texts first = builder.from(Topic<Text, Text>{"in"}).in_lanes(Lanes<Text, Text>{"a"}, pass);
  first.to("copy");
  first.in_lanes(Lanes<Text, Text>{"b"}, pass).to("out");
  EXPECT_TRUE(std::move(builder).build().plan().is_repartition_topic("a-repartition"));
}

// The function takes each record a day back, so its windows are far behind the input.
TEST(TimestampsThatAFunctionMoves, MakeNoRecordLate) {
  StreamBuilder builder;
  const auto yesterday = [](Record<Text, Event> record, auto& key) {
    record.timestamp -= 24 * kHour;
    key.forward(record);
  };
  list_keys(hourly(builder.from(kEvents, &Event::at)
                       .group_by_key()
                       .process(Keyed<Text, Event>{"back"}, yesterday)
                       .group_by_key()));
  PipelineWorld world(Schedule::kLive);
  ASSERT_TRUE(succeeds(world.run(std::move(builder).build(),
                                 {at("a", "x", 0), at("a", "x", 1000), at("a", "x", 2000)})));
  ASSERT_TRUE(succeeds(world.finish_input()));
  EXPECT_THAT(world.table(), ElementsAre(Pair("all", "a-24")));
  EXPECT_EQ(world.times_logged("late"), 0U) << world.log.text();
  EXPECT_EQ(world.times_logged("this partition keeps its own time"), 1U);
}

TEST(WindowsOnTheirPartitionsTime, WarnIfTheOrderOfTheirResultsMatters) {
  StreamBuilder builder;
  list_keys(hourly(builder.from(kEvents, &Event::at).group_by_key()));
  PipelineWorld world;
  ASSERT_TRUE(succeeds(world.run(std::move(builder).build())));
  EXPECT_THAT(world.app->snapshot().warnings,
              ElementsAre(HasSubstr("call repartition() before it")));
}

std::size_t tie_warnings(const std::vector<EventInput>& inputs) {
  StreamBuilder builder;
  list_keys(hourly(builder.from(kEvents, &Event::at).group_by(&Event::name)));
  PipelineWorld world;
  EXPECT_TRUE(succeeds(world.run(std::move(builder).build(), inputs)));
  EXPECT_TRUE(succeeds(world.finish_input()));
  EXPECT_THAT(world.app->snapshot().warnings, IsEmpty());
  return world.times_logged("simultaneous records");
}

TEST(SimultaneousResults, AreReportedOnlyIfTheirKeysAreTooAlikeToOrder) {
  std::vector<EventInput> together;
  std::vector<EventInput> apart;
  std::vector<EventInput> alike;
  const Text stem(70, 'n');
  for (Timestamp i = 0; i < 8; ++i) {
    together.push_back(at("k", fmt::format("n{}", i), i));
    apart.push_back(at("k", fmt::format("{}{}", stem, i), i * kHour));
    alike.push_back(at("k", fmt::format("{}{}", stem, i), i));
  }
  EXPECT_EQ(tie_warnings(alike), 1U);
  EXPECT_EQ(tie_warnings(together), 0U);
  EXPECT_EQ(tie_warnings(apart), 0U);
}

TEST(MaxKeys, WarnsOfSeveralPartitions) {
  StreamBuilder builder;
  builder.from(kEvents).group_by_key().max_keys(2).count("own");
  builder.from(kOtherEvents).group_by(&Event::name).max_keys(2).count("regrouped");
  PipelineWorld world;
  ASSERT_TRUE(succeeds(world.run(std::move(builder).build())));
  EXPECT_THAT(world.app->snapshot().warnings, ElementsAre(HasSubstr("store 'own' can differ")));
}

// The records of the millisecond to which time has advanced are sorted like any others.
TEST(AdvanceInput, ReleasesWhatIsDueAndLetsTheInputContinue) {
  StreamBuilder builder;
  const Events events = builder.from(kEvents, &Event::at);
  hourly(events.group_by_key(), "own").to(kTextOutput);
  hourly(events.group_by(&Event::name)).to(kTextOutput);
  const Topology topology = std::move(builder).build();
  PipelineWorld world;
  ASSERT_TRUE(succeeds(world.run(topology, {at("a", "x", 0), at("b", "y", 1)})));

  const auto watch = internal::advance_input(*world.app, kStart + kHour).value();
  ASSERT_TRUE(succeeds(step_until(world, *world.app, [&] { return watch->done().value(); })));
  EXPECT_THAT(world.output(), ElementsAre("a0=1", "b0=1", "x0=1", "y0=1"));

  world.send(at("a", "y", kHour));
  ASSERT_TRUE(succeeds(world.finish_input()));
  EXPECT_THAT(world.output(), AllOf(Contains("a1=1"), Contains("y1=1")));
  EXPECT_EQ(world.times_logged("late"), 0U) << world.log.text();
}

}  // namespace
}  // namespace weir::test::one_meaning_test
