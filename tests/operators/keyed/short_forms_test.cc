#include "tests/support/succeeds.h"

#include <weir/operators/stream_builder.h>
#include <weir/operators/testing/topology_test_driver.h>

#include <gmock/gmock.h>

#include <chrono>
#include <functional>
#include <map>

namespace weir::test::short_forms_test {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using ::testing::HasSubstr;
using testing::succeeds;
using Text = std::string;
using Number = std::int64_t;

constexpr Topic<Text, Number> kIn{"in"};
constexpr Topic<Text, Number> kOther{"other"};
constexpr std::plus<> kAdd;

Number zero() {
  return 0;
}

TEST(ShortForms, BuildTheSameTopologyAsHandlesAndOptions) {
  const JoinWindows near(hours(1), hours(1), kNoGrace);
  const SessionWindows visits = SessionWindows::with_gap(hours(1), kNoGrace);
  const VersionedStore<Text, Number> versions{"v", hours(1)};
  StreamBuilder brief;
  const auto in = brief.from(kIn);
  in.group_by_key().count("a").to("out");
  in.repartition("b").group_by_key().reduce("c", kAdd);
  in.group_by_key().windowed_by(visits).aggregate("d", zero, kAdd, kAdd);
  in.join("e", in, near, kAdd).to_table("f").map_values(std::negate<>(), "g");
  in.join("h", brief.table_from(kOther, versions), kAdd, Grace{hours(1)});
  in.group_by_key().cogroup(kAdd).aggregate("i", zero);

  using Store = KvStore<Text, Number>;
  StreamBuilder full;
  const auto same = full.from(kIn);
  same.group_by_key().count({"a"}).to_stream().to(Topic<Text, Number>{"out"});
  same.repartition({"b"}).group_by_key().reduce({"c"}, kAdd);
  same.group_by_key().windowed_by(visits).aggregate(SessionStore<Text, Number>{"d"}, zero, kAdd,
                                                    kAdd);
  same.join(same, near, kAdd, {.name = "e"})
      .to_table(Store{"f"})
      .map_values(std::negate<>(), {"g"});
  same.join(full.table_from(kOther, versions), kAdd, {.name = "h", .grace = Grace{hours(1)}});
  same.group_by_key().cogroup(kAdd).aggregate(Store{"i"}, zero);

  const Topology topology = std::move(brief).build();
  ASSERT_TRUE(succeeds(topology.status()));
  EXPECT_EQ(topology.describe(), std::move(full).build().describe());
}

// The count of each window that has closed, by its start and end.
using Counts = std::map<std::pair<Timestamp, Timestamp>, Number>;

Counts closed_windows(const TimeWindows& windows, const std::vector<Timestamp>& times) {
  Counts counts;
  StreamBuilder builder;
  builder.from(kIn)
      .windowed_by(windows)
      .emit(Emit::kOnClose)
      .count("counts")
      .to_stream()
      .for_each([&counts](const Windowed<NoKey>& window, Number count) {
        counts[{window.start_time().time_since_epoch().count(),
                window.end_time().time_since_epoch().count()}] += count;
      });
  testing::TopologyTestDriver driver(std::move(builder).build());
  for (const Timestamp time : times) {
    EXPECT_TRUE(succeeds(driver.pipe(kIn, std::to_string(time), 0, time)));
  }
  return counts;
}

TEST(StartingAt, MovesHoppingWindows) {
  for (const Number offset : {-9, -1, 0, 1, 3, 4, 6}) {
    std::vector<Timestamp> times;
    Counts expected;
    for (Timestamp time = 20; time < 60; time += 3) {
      times.push_back(time);
      for (Timestamp start = time - 9; start <= time; ++start) {
        if ((start - offset) % 4 == 0) {
          ++expected[{start, start + 10}];
        }
      }
    }
    times.push_back(100);
    const TimeWindows windows = TimeWindows::hopping(milliseconds(10), milliseconds(4), kNoGrace);
    EXPECT_EQ(closed_windows(windows.starting_at(milliseconds(offset)), times), expected) << offset;
  }
}

// The clocks of New York went forward on 2021-03-14, so 17:00 was 22:00 UTC before and 21:00 after.
TEST(StartingAt, KeepsTheLocalTimeOfCalendarWindows) {
  constexpr Timestamp kHour = 3'600'000;
  constexpr Timestamp kSaturday = 1'615'672'800'000;  // 2021-03-13T22:00:00Z
  constexpr Timestamp kSunday = kSaturday + (23 * kHour);
  const TimeWindows days = TimeWindows::calendar(CalendarUnit::kDay, "America/New_York", kNoGrace);
  for (const hours offset : {hours(17), hours(-7)}) {
    EXPECT_EQ(
        closed_windows(days.starting_at(offset), {kSaturday - 1, kSaturday, kSunday - 1, kSunday}),
        (Counts{{{kSaturday - (24 * kHour), kSaturday}, 1}, {{kSaturday, kSunday}, 2}}));
  }
  EXPECT_THAT(days.starting_at(hours(24)).validate().error().message(), HasSubstr("less than"));
}

TEST(StartingAt, RefusesSlidingWindows) {
  const TimeWindows windows = TimeWindows::sliding(hours(2), kNoGrace).starting_at(hours(1));
  EXPECT_THAT(windows.validate().error().message(), HasSubstr("starting_at() needs"));
}

}  // namespace
}  // namespace weir::test::short_forms_test
