#include "tests/operators/keyed/pipeline_world.h"
#include "tests/support/succeeds.h"

#include <weir/operators/app_snapshot.h>

#include <gmock/gmock.h>

#include <chrono>
#include <utility>

// Programs that a newcomer writes, with expected results that were worked out by hand.

namespace weir::test::first_programs_test {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Pair;
using testing::succeeds;
using Text = std::string;
using FirstPrograms = EverySchedule;

constexpr Timestamp kStart = PipelineWorld::kStart;
constexpr Timestamp kWrongYear = PipelineWorld::kWrongYear;
constexpr Timestamp kMinute = 60'000;

// An amount of 1 opens a door, and 0 shuts it.
class OpenDoors final : public Processor<Text, Event, Text, Text> {
 public:
  static constexpr KvStore<Text, Timestamp> kDue{"due"};
  static constexpr TimerStore<Text> kTimers{"timers"};

  void init(Context& context) override {
    due_ = context.store(kDue);
    timers_ = context.timers(
        kTimers, [&context](const Text& door, Timestamp) { context.forward({door, "left open"}); });
  }
  void process(const Input& record) override {
    if (record.value.amount == 1) {
      due_.put(record.key, record.timestamp + (5 * kMinute));
      timers_.set(record.key, record.timestamp + (5 * kMinute));
    } else if (const auto time = due_.get(record.key)) {
      timers_.cancel(record.key, *time);
    }
  }

 private:
  KeyValueStoreView<Text, Timestamp> due_;
  Timers<Text> timers_;
};

void add_door_processor(const Stream<Text, Event>& events) {
  events.process([] { return std::make_unique<OpenDoors>(); }, OpenDoors::kDue, OpenDoors::kTimers)
      .to(kTextOutput);
}

Topology doors_with_processor() {
  StreamBuilder builder;
  add_door_processor(builder.from(kEvents, &Event::at));
  return std::move(builder).build();
}

constexpr Keyed<Text, Text> kDoors{"doors"};

void watch_door(const Record<Text, Event>& record, KeyedContext<Text, Text, void>& door) {
  door.cancel_timers();
  if (record.value.amount == 1) {
    door.set_timer(record.timestamp + (5 * kMinute));
  }
}
void report_door(const Text& name, Timestamp /*time*/, KeyedContext<Text, Text, void>& door) {
  door.forward({name, "left open"});
}

Topology doors_with_keyed_function() {
  StreamBuilder builder;
  builder.from(kEvents, &Event::at)
      .group_by_key()
      .process(kDoors, &watch_door, &report_door)
      .to(kTextOutput);
  return std::move(builder).build();
}

Topology loans_with_titles(bool loads_first) {
  constexpr KvStore<Text, Event> kTitles{"titles"};
  StreamBuilder builder;
  const auto titles = loads_first ? builder.table_from(kOtherEvents, kTitles, kLoadFirst)
                                  : builder.table_from(kOtherEvents, kTitles);
  builder.from(kEvents, &Event::at)
      .select_key(&Event::name)
      .join(titles,
            [](const Event& loan, const Event& book) {
              return std::to_string(loan.amount) + ":" + book.name;
            },
            {.name = "by-book"})
      .to(kTextOutput);
  return std::move(builder).build();
}

void send_titles(PipelineWorld& world) {
  world.send({"0141", {"Emma"}, "others"});
  world.send({"0262", {"SICP, 1st"}, "others"});
  world.send({"0262", {"SICP"}, "others"});
}
std::vector<EventInput> loans() {
  return {{"mia", {"0141", 1, kStart}}, {"raj", {"0262", 2, kStart + kMinute}}};
}

Table<Text, std::int64_t> open_tickets(StreamBuilder& builder) {
  return builder.from(kEvents, &Event::at)
      .group_by_key()
      .aggregate(
          KvStore<Text, std::int64_t>{"open"}, [] { return std::int64_t{0}; },
          [](const Event& change, std::int64_t open) { return open + change.amount; });
}

TEST_P(FirstPrograms, KeyedFunctionHasOneStatePerNewKey) {
  constexpr Keyed<Text, Text, std::int64_t> kSeen{"seen"};
  StreamBuilder builder;
  builder.from(kEvents, &Event::at)
      .group_by(&Event::name)
      .process(kSeen,
               [](const auto& swipe, auto& badge) {
                 if (!badge.state().has_value()) {
                   badge.forward({swipe.key, std::to_string(swipe.value.amount)});
                 }
                 badge.state() = badge.state().value_or(0) + 1;
               })
      .to(kTextOutput);
  PipelineWorld world(GetParam());
  ASSERT_TRUE(succeeds(world.run(std::move(builder).build(), {{"lobby", {"B17", 1, kStart}},
                                                              {"garage", {"B17", 2, kStart + 1}},
                                                              {"lab", {"B17", 3, kStart + 2}},
                                                              {"roof", {"B17", 4, kStart + 3}}})));
  EXPECT_THAT(world.output(), ElementsAre("B17=1"));
  EXPECT_EQ(world.app->store(kSeen).get("B17").value(), 4);
  EXPECT_THAT(world.app->snapshot().warnings, IsEmpty());
}

TEST(FirstProgramWarnings, ProcessorAfterKeyChange) {
  for (const bool repartitions : {false, true}) {
    StreamBuilder builder;
    const auto rekeyed = builder.from(kEvents).select_key(&Event::name);
    add_door_processor(repartitions ? rekeyed.repartition({.name = "by-name"}) : rekeyed);
    PipelineWorld world;
    ASSERT_TRUE(succeeds(world.run(std::move(builder).build())));
    EXPECT_EQ(world.times_logged("store 'due' follows a change of the key"), repartitions ? 0 : 1);
    EXPECT_EQ(world.app->snapshot().warnings.size(), repartitions ? 0 : 1);
  }
}

TEST_P(FirstPrograms, TableThatLoadsFirstJoinsABacklog) {
  PipelineWorld world(GetParam());
  send_titles(world);
  ASSERT_TRUE(succeeds(world.run(loans_with_titles(true), loans())));
  EXPECT_THAT(world.output(), ElementsAre("0141=1:Emma", "0262=2:SICP"));
  for (const TaskTime& task : world.app->task_times()) {
    EXPECT_LE(task.event_time, kStart + kMinute) << task.task;
  }
  // A later update applies to later records.
  ASSERT_TRUE(
      succeeds(world.run(loans_with_titles(true), {{"0141", {"Persuasion"}, "others"},
                                                   {"mia", {"0141", 3, kStart + (2 * kMinute)}}})));
  EXPECT_THAT(world.output(), ElementsAre("0141=1:Emma", "0141=3:Persuasion", "0262=2:SICP"));
  world.stop();
  EXPECT_EQ(world.times_logged("too late to be ordered"), 0);
}

TEST(FirstProgramWarnings, NewerTableIsExplainedOnceAndCanThenLoadFirst) {
  PipelineWorld world;
  send_titles(world);
  ASSERT_TRUE(succeeds(world.run(loans_with_titles(false), loans())));
  EXPECT_THAT(world.output(), IsEmpty());
  EXPECT_EQ(world.times_logged("weir::kLoadFirst"), 1);
  EXPECT_THAT(world.log.text(), AllOf(HasSubstr("table_topic=others"), HasSubstr("2026-03-02"),
                                      HasSubstr("2026-03-04")));
  EXPECT_EQ(metric_total(*world.app, "weir_task_join_misses_total"), 2);
  world.stop();
  world.send({"0393", {"Ulysses"}, "others"});
  ASSERT_TRUE(succeeds(world.run(loans_with_titles(true), {{"ann", {"0393", 3, kStart}}})));
  EXPECT_THAT(world.output(), ElementsAre("0393=3:Ulysses"));
}

TEST(FirstProgramWarnings, LoadFirstRefusesASecondReader) {
  StreamBuilder builder;
  builder.table_from(kOtherEvents, KvStore<Text, Event>{"one"}, kLoadFirst);
  builder.table_from(kOtherEvents, KvStore<Text, Event>{"two"});
  EXPECT_THAT(std::move(builder).build().status().error().message(), HasSubstr("topic 'others'"));
}

// One key, so that all records meet in one task.
std::vector<EventInput> doors_with_wrong_year() {
  return {{"cellar", {"", 0, kWrongYear}},
          {"cellar", {"", 1, kStart + kMinute}},
          {"cellar", {"", 0, kStart + kMinute + 20'000}},
          {"dock", {"", 1, kStart + (2 * kMinute)}},
          {"dock", {"", 0, kStart + (9 * kMinute)}}};
}

TEST_P(FirstPrograms, WrongYearDoesNotFireTheTimersOfAProcessor) {
  PipelineWorld world(GetParam());
  ASSERT_TRUE(succeeds(world.run(doors_with_processor(), doors_with_wrong_year())));
  EXPECT_THAT(world.output(), ElementsAre("dock=left open"));
  EXPECT_THAT(world.log.text(), AllOf(HasSubstr("does not advance event time"),
                                      HasSubstr("topic=events"), HasSubstr("offset=0")));
}

TEST_P(FirstPrograms, WrongYearDoesNotFireTheTimersOfAKeyedFunction) {
  PipelineWorld world(GetParam());
  ASSERT_TRUE(succeeds(world.run(doors_with_keyed_function(), doors_with_wrong_year())));
  EXPECT_THAT(world.output(), ElementsAre("dock=left open"));
  EXPECT_THAT(world.log.text(), HasSubstr("does not advance event time"));
}

TEST_P(FirstPrograms, TimerFiresAlthoughItsPartitionIsQuiet) {
  PipelineWorld world(GetParam());
  std::vector<EventInput> inputs;
  std::set<Text> expected;
  for (const char* door : {"a", "b", "c", "d", "e", "f"}) {
    inputs.push_back({door, {"", 1, kStart + std::ssize(inputs)}});
    expected.insert(Text(door) + "=left open");
  }
  inputs.push_back({"late", {"", 1, kStart + (6 * kMinute)}});
  ASSERT_TRUE(succeeds(world.run(doors_with_keyed_function(), inputs)));
  EXPECT_EQ(world.output(), expected);
}

TEST(FirstProgramWarnings, TimeThatIsStoredInTheFutureCanBeRewound) {
  PipelineWorld world;
  ASSERT_TRUE(succeeds(world.run(doors_with_processor(), {{"dock", {"", 1, kStart}}})));
  world.stop();
  // As on a log without a limit, or in version 0.3.
  const TopicConfig unlimited{{"message.timestamp.after.max.ms", "9223372036854775807"}};
  ASSERT_TRUE(succeeds(world.backend->admin().alter_topic("demo-due-changelog", unlimited, {})));
  ASSERT_TRUE(succeeds(world.run(doors_with_processor(), {{"cellar", {"", 0, kWrongYear}}})));
  EXPECT_EQ(world.times_logged("has advanced event time far into the future"), 1);
  world.stop();

  ASSERT_TRUE(succeeds(world.run(doors_with_processor())));
  EXPECT_EQ(world.times_logged("weir.upgrade.accept=rewind:time"), 1);
  world.stop();
  world.settings.accepted_changes = "rewind:time";
  ASSERT_TRUE(succeeds(world.run(
      doors_with_processor(),
      {{"cellar", {"", 1, kStart + kMinute}}, {"cellar", {"", 0, kStart + kMinute + 20'000}}})));
  EXPECT_EQ(world.output().count("cellar=left open"), 0);
  EXPECT_EQ(world.app->store(OpenDoors::kDue).get("dock").value(), kStart + (5 * kMinute));
}

TEST(FirstProgramWarnings, WindowsWithATimeInTheFutureNeedAReset) {
  StreamBuilder builder;
  builder.from(kEvents, &Event::at)
      .group_by_key()
      .windowed_by(TimeWindows::tumbling(std::chrono::hours(1), kNoGrace))
      .count({"hours"});
  const Topology topology = std::move(builder).build();
  PipelineWorld world;
  ASSERT_TRUE(succeeds(world.run(topology)));
  world.stop();
  const TopicConfig unlimited{{"message.timestamp.after.max.ms", "9223372036854775807"}};
  ASSERT_TRUE(succeeds(world.backend->admin().alter_topic("demo-hours-changelog", unlimited, {})));
  ASSERT_TRUE(succeeds(world.run(topology, {{"gate", {"", 0, kWrongYear}}})));
  world.stop();
  world.settings.accepted_changes = "rewind:time";
  const Status refused = world.run(topology);
  ASSERT_FALSE(refused.ok());
  EXPECT_THAT(refused.error().message(), HasSubstr("weir app reset"));
}

TEST(FirstProgramWarnings, WrongYearPassesAFunctionWithoutState) {
  StreamBuilder builder;
  builder.from(kEvents, &Event::at)
      .group_by([](const Text& door, const Event&) { return door; })
      .process(Keyed<Text, Event>{"pass"}, [](const auto& event, auto& key) { key.forward(event); })
      .group_by_key()
      .process(kDoors, &watch_door, &report_door)
      .to(kTextOutput);
  PipelineWorld world;
  ASSERT_TRUE(succeeds(world.run(std::move(builder).build(), doors_with_wrong_year())));
  EXPECT_THAT(world.output(), ElementsAre("dock=left open"));
}

TEST_P(FirstPrograms, TopOfATableRanksTheCurrentTotals) {
  using Row = std::pair<Text, std::int64_t>;
  StreamBuilder builder;
  open_tickets(builder)
      .top("busiest", Top::highest(2), [](std::int64_t open) { return open; })
      .map_values([](const Row& row) { return row.first + " " + std::to_string(row.second); })
      .to_stream()
      .select_key([](std::int64_t rank, const auto&) { return std::to_string(rank); })
      .to(kTextOutput);
  const Topology topology = std::move(builder).build();
  PipelineWorld world(GetParam());
  const auto change = [](const char* team, std::int64_t by) {
    return EventInput{team, {"", by, kStart}};
  };
  ASSERT_TRUE(succeeds(
      world.run(topology, {change("web", 1), change("db", 1), change("db", 1), change("db", 1)})));
  EXPECT_THAT(world.table(), ElementsAre(Pair("1", "db 3"), Pair("2", "web 1")));
  ASSERT_TRUE(succeeds(world.run(topology, {change("mobile", 1), change("db", -3)})));
  EXPECT_THAT(world.table(), ElementsAre(Pair("1", "mobile 1"), Pair("2", "web 1")));
  EXPECT_THAT(world.app->snapshot().warnings, IsEmpty());
}

TEST(UpdatesOfATable, AreNotTakenAsEventsUnlessThatIsDeclared) {
  using Updates = decltype(open_tickets(std::declval<StreamBuilder&>()).to_stream());
  const auto start = [](const std::function<void(StreamBuilder&, const Updates&)>& use) {
    StreamBuilder builder;
    use(builder, open_tickets(builder).to_stream());
    const Status run = PipelineWorld().run(std::move(builder).build());
    return run.ok() ? "" : run.error().message();
  };
  EXPECT_THAT(start([](StreamBuilder& /*builder*/, const Updates& updates) {
                updates.group_by(AllKeys{}).top("ranked", Top::highest(2),
                                                [](std::int64_t total) { return total; });
              }),
              HasSubstr("'ranked' would take each update"));
  EXPECT_THAT(start([](StreamBuilder& /*builder*/, const Updates& updates) {
                updates.group_by_key().count({"counted"});
              }),
              HasSubstr("'counted' would take each update"));
  EXPECT_THAT(start([](StreamBuilder& builder, const Updates& updates) {
                builder.from(kOtherEvents)
                    .left_join(updates,
                               JoinWindows(std::chrono::seconds(1), std::chrono::seconds(1), {}),
                               [](const Event& event, const std::int64_t*) { return event.name; },
                               {.name = "near"})
                    .to(kTextOutput);
              }),
              HasSubstr("to_stream(weir::kUpdatesAsEvents)"));
}

TEST(UpdatesOfATable, AreAllCountedIfTheyAreDeclaredAsEventsOrFinal) {
  StreamBuilder builder;
  open_tickets(builder)
      .to_stream(kUpdatesAsEvents)
      .group_by_key()
      .count({"declared"})
      .map_values([](std::int64_t count) { return std::to_string(count); })
      .to(kTextOutput);
  builder.from(kOtherEvents)
      .group_by_key()
      .windowed_by(TimeWindows::tumbling(std::chrono::hours(1), kNoGrace))
      .emit(Emit::kOnClose)
      .count(WindowStore<Text, std::int64_t>{"hours"})
      .to_stream()
      .group_by(AllKeys{})
      .top("final", Top::highest(2), [](std::int64_t total) { return total; });
  PipelineWorld world;
  const EventInput ticket{"db", {"", 1, kStart}};
  ASSERT_TRUE(succeeds(world.run(std::move(builder).build(), {ticket, ticket, ticket})));
  EXPECT_THAT(world.table(), ElementsAre(Pair("db", "3")));
  EXPECT_THAT(world.app->snapshot().warnings, IsEmpty());
}

TEST(FirstProgramWarnings, StreamJoinWithAnEmitInterval) {
  StreamBuilder builder;
  builder.from(kOtherEvents)
      .left_join(open_tickets(builder).to_stream(kUpdatesAsEvents),
                 JoinWindows(std::chrono::seconds(1), std::chrono::seconds(1), {}),
                 [](const Event& event, const std::int64_t*) { return event.name; },
                 {.name = "near", .emit_interval = std::chrono::seconds(1)})
      .to(kTextOutput);
  PipelineWorld world;
  ASSERT_TRUE(succeeds(world.run(std::move(builder).build())));
  EXPECT_THAT(world.app->snapshot().warnings, ElementsAre(HasSubstr("emit_interval")));
}

TEST_P(FirstPrograms, RefusedTimestampPublishesNoPartialWindow) {
  StreamBuilder builder;
  builder.from(kEvents, &Event::at)
      .group_by_key()
      .windowed_by(TimeWindows::tumbling(std::chrono::hours(1), Grace{std::chrono::minutes(5)}))
      .emit(Emit::kOnClose)
      .count(WindowStore<Text, std::int64_t>{"hours"})
      .to_stream()
      .map([](const Windowed<Text>& window, std::int64_t count) {
        return std::pair(window.key, std::to_string(count));
      })
      .to(kTextOutput);
  const Topology topology = std::move(builder).build();
  PipelineWorld world(GetParam());
  ASSERT_TRUE(succeeds(world.run(topology, {{"gate", {"", 0, kStart + (10 * kMinute)}}})));
  const Status stopped = world.run(topology, {{"gate", {"", 0, kWrongYear}}});
  ASSERT_FALSE(stopped.ok());
  EXPECT_EQ(stopped.error().code(), Errc::kInvalidTimestamp);
  EXPECT_THAT(stopped.error().message(), AllOf(HasSubstr("topic=events"), HasSubstr("offset=1"),
                                               HasSubstr("set weir.timestamp.after.max.ms")));
  world.stop();
  EXPECT_THAT(world.output(), IsEmpty());

  world.settings.timestamp_after_max_ms = 3'600'000;
  ASSERT_TRUE(succeeds(world.run(topology, {{"gate", {"", 0, kStart + (20 * kMinute)}},
                                            {"gate", {"", 0, kStart + (90 * kMinute)}}})));
  EXPECT_THAT(world.output(), ElementsAre("gate=2"));
}

INSTANTIATE_TEST_SUITE_P(Schedules, FirstPrograms, kSchedules);

}  // namespace
}  // namespace weir::test::first_programs_test
