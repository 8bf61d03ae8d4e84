#include "apps/lib/main/replay.h"
#include "tests/event_time/main/replay_world.h"
#include "tests/support/captured_log.h"

#include <weir/state/json_serde.h>

#include <fmt/format.h>

#include <stdexcept>

// A range of time has the results of a whole run, whatever lies beyond it.
namespace weir::test::event_time::range_cases_test {

struct Visit {
  std::int64_t at = 0;
};
WEIR_JSON(Visit, at)

namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using Text = std::string;
using Long = std::int64_t;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Visit> kVisits{"in"};
constexpr Topic<Text, Long> kNumbers{"out"};
constexpr Topic<Windowed<Text>, Long> kWindows{"out"};
constexpr Timestamp kSecondOfMarch = kFirstOfMarch + kDayMs;

class RangeCases : public ReplayWorld {
 protected:
  void append_at(std::initializer_list<Timestamp> times, ByteView key = "k") {
    for (const Timestamp time : times) {
      append("in", key, ByteView(fmt::format(R"({{"at":{}}})", kFirstOfMarch + time)), time);
    }
  }
};

template <class V>
auto hourly(const Stream<Text, V>& records, Emit emit = Emit::kOnClose) {
  return records.group_by_key()
      .windowed_by(TimeWindows::tumbling(std::chrono::hours(1), Grace{std::chrono::minutes(5)}))
      .emit(emit)
      .count({"hours"})
      .to_stream();
}

Topology alerts() {
  StreamBuilder builder;
  builder.from(kIn)
      .group_by_key()
      .count({"counts"})
      .to_stream()
      .filter([](const std::optional<Long>& count) { return count >= 3; })
      .to(kNumbers);
  return std::move(builder).build();
}

TEST_F(RangeCases, FlushTheCacheAtTheEnd) {
  create("in");
  append_at({0, 1, 2, 2 * kDayMs});
  EXPECT_THAT(values_in(run_replay(alerts(), log(), {}, {.to_time = kSecondOfMarch}), kNumbers),
              ElementsAre(3));
}

TEST_F(RangeCases, FlushTheCacheAtTheStart) {
  create("in");
  append_at({0, 1, 2, 2 * kDayMs});
  StreamBuilder builder;
  builder.from(kIn)
      .group_by_key()
      .count({"counts"})
      .to_stream()
      .filter([](const std::optional<Long>& count) { return count >= 3; })
      .distinct("alerted", std::chrono::days(7),
                [](const Text& key, const std::optional<Long>& /*count*/) { return key; })
      .to(kNumbers);
  EXPECT_THAT(
      values_in(run_replay(std::move(builder).build(), log(), {}, {.from_time = kSecondOfMarch}),
                kNumbers),
      IsEmpty());
}

TEST_F(RangeCases, StopWhereNoInputCanAddToTheRange) {
  create("in", 4);
  append_at({0, 23 * kHourMs, kDayMs + 1, 2 * kDayMs, 3 * kDayMs});
  append_at({kHourMs}, "other");
  std::vector<Timestamp> seen;
  StreamBuilder builder;
  const auto hours = hourly(builder.from(kVisits, &Visit::at).peek([&seen](const Visit& visit) {
    seen.push_back(visit.at - kFirstOfMarch);
  }));
  hours.to(kWindows);
  EXPECT_THAT(
      values_in(run_replay(std::move(builder).build(), log(), {}, {.to_time = kSecondOfMarch}),
                kWindows),
      ElementsAre(1, 1, 1));
  EXPECT_THAT(seen, ::testing::UnorderedElementsAre(0, kHourMs, 23 * kHourMs, kDayMs + 1));
}

TEST_F(RangeCases, ReadOnForAWindowThatEndsLaterAndForALateRecord) {
  create("in");
  append_at({0, kHourMs, kHourMs + 2000, 5 * kDayMs, 1, 6 * kDayMs});
  StreamBuilder builder;
  const auto visits = builder.from(kVisits, &Visit::at);
  hourly(visits, Emit::kOnUpdate).to(kWindows);
  visits.map_values([](const Visit& visit) { return visit.at - kFirstOfMarch; })
      .to(Topic<Text, Long>{"times"});
  const auto run = run_replay(std::move(builder).build(), log(), {},
                              {.to_time = kFirstOfMarch + kHourMs + 1000});
  EXPECT_THAT(values_in(run, kWindows), ElementsAre(1));
  EXPECT_THAT(values_in(run, Topic<Text, Long>{"times"}), ElementsAre(0, 1, kHourMs));
  EXPECT_EQ(run.value().dropped.at("late"), 1U);
}

TEST_F(RangeCases, LeaveOutAnUnreadableRecordOnlyBeyondTheRange) {
  create("in");
  append_at({0, 1, kHourMs});
  append("in", "k", ByteView("{"), 2 * kDayMs);
  append_at({3 * kDayMs});
  for (const bool has_payload_time : {true, false}) {
    StreamBuilder builder;
    hourly(has_payload_time ? builder.from(kVisits, &Visit::at) : builder.from(kVisits))
        .to(kWindows);
    const Topology topology = std::move(builder).build();
    const testing::CapturedLog warnings;
    EXPECT_THAT(values_in(run_replay(topology, log(), {}, {.to_time = kSecondOfMarch}), kWindows),
                ElementsAre(2, 1));
    EXPECT_EQ(warnings.text().find("1 unreadable record") != Text::npos, has_payload_time);
    EXPECT_FALSE(run_replay(topology, log(), {}, {.to_time = kFirstOfMarch + (4 * kDayMs)}).ok());
  }
}

TEST_F(RangeCases, KeepTheResultsWhenAFunctionFailsBeyondTheRange) {
  create("in");
  append_at({0, kHourMs + (kHourMs / 2), kDayMs + 1, 3 * kDayMs});
  StreamBuilder builder;
  hourly(builder.from(kVisits, &Visit::at).peek([](const Visit& visit) {
    if (visit.at > kSecondOfMarch) {
      throw std::runtime_error("too new");
    }
  })).to(kWindows);
  const testing::CapturedLog warnings;
  const cli::Notices notices([](const Text& /*warning*/) {});
  const auto replay = main_program::Replay::prepare(directory(), std::move(builder).build(), {},
                                                    {{{.to = kSecondOfMarch}}})
                          .value();
  ASSERT_TRUE(testing::succeeds(replay->open(log(), notices)));
  main_program::OrderedRun run = replay->show_selection(notices).value();
  EXPECT_THAT(Text(std::exchange(run.failure, {}).error().message()), HasSubstr("too new"));
  EXPECT_THAT(values_in(collect_run(std::move(run)), kWindows), ::testing::Contains(1));
}

TEST_F(RangeCases, WarnIfHandlersAreCalledOutsideTheRange) {
  create("in");
  append_at({0, kDayMs, 2 * kDayMs});
  StreamBuilder builder;
  builder.from(kIn)
      .in_lanes(Lanes<Text, Long>{"bot"},
                [](const Record<Text, Text>& record, auto& lane) {
                  lane.forward({record.key, record.timestamp - kFirstOfMarch});
                  return Outcome::ok();
                })
      .to(kNumbers);
  const Topology topology = std::move(builder).build();
  const auto warnings_of = [&](const ReplayOptions& range, const std::vector<Long>& expected) {
    const testing::CapturedLog warnings;
    EXPECT_EQ(values_in(run_replay(topology, log(), {}, range), kNumbers), expected);
    return warnings.text();
  };
  EXPECT_THAT(warnings_of({kSecondOfMarch, kSecondOfMarch + kDayMs, true}, {kDayMs}),
              HasSubstr("outside the range"));
  EXPECT_THAT(warnings_of({{}, kSecondOfMarch, true}, {0}), HasSubstr("outside the range"));
  EXPECT_THAT(warnings_of({{}, kFirstOfMarch + (9 * kDayMs), true}, {0, kDayMs, 2 * kDayMs}),
              Not(HasSubstr("outside the range")));
}

TEST_F(RangeCases, CloseTheWindowsBeforeTheEndForATable) {
  create("in", 4);
  const Timestamp evening = 17 * kHourMs;
  append_at({8 * kHourMs, evening, evening + 1, evening + 2, evening + 3, evening + 4,
             kDayMs + (8 * kHourMs)});
  StreamBuilder builder;
  hourly(builder.from(kVisits, &Visit::at))
      .map([](const Windowed<Text>& hour, const std::optional<Long>& count) {
        return std::pair(hour.key, *count);
      })
      .group_by_key()
      .reduce(KvStore<Text, Long>{"highest"}, [](Long a, Long b) { return std::max(a, b); })
      .to_stream()
      .to(kNumbers);
  EXPECT_THAT(
      values_in(run_replay(std::move(builder).build(), log(), {}, {.to_time = kSecondOfMarch}),
                kNumbers),
      ElementsAre(5));
}

TEST_F(RangeCases, ReleaseWhatAJoinHoldsForATable) {
  create("in");
  create("quotes");
  append("quotes", "k", ByteView("quote"), 0);
  append_at({1000, 2000, 3000});
  StreamBuilder builder;
  builder.from(kIn)
      .group_by_key()
      .join_asof("quoted", builder.from(Topic<Text, Text>{"quotes"}).group_by_key(),
                 std::chrono::hours(1),
                 [](const Text& trade, const Text& /*quote*/) { return trade; })
      .group_by_key()
      .count({"trades"})
      .to_stream()
      .to(kNumbers);
  EXPECT_THAT(values_in(run_replay(std::move(builder).build(), log(), {},
                                   {.to_time = kFirstOfMarch + (30 * kDayMs)}),
                        kNumbers),
              ElementsAre(3));
}

TEST_F(RangeCases, ExpireARowThatIsDueAtTheEndButNoLaterOne) {
  create("in", 4);
  append_at({0}, "due");
  append_at({1, 1}, "next");
  append_at({kDayMs}, "beyond");
  StreamBuilder builder;
  builder.from(kVisits, &Visit::at)
      .group_by_key()
      .count({"visits"})
      .expire_after(std::chrono::hours(1))
      .to(kNumbers);
  EXPECT_THAT(values_in(run_replay(std::move(builder).build(), log(), {},
                                   {.to_time = kFirstOfMarch + kHourMs}),
                        kNumbers),
              ElementsAre(2));
}

}  // namespace
}  // namespace weir::test::event_time::range_cases_test
