#include "tests/operators/support/model_world.h"
#include "tests/support/succeeds.h"

#include <weir/operators/testing/topology_test_driver.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <set>

namespace weir::windows_test {
namespace {

using std::chrono::milliseconds;
using testing::succeeds;
using Driver = testing::TopologyTestDriver;
using Text = std::string;
using Texts = std::vector<Text>;
using Long = std::int64_t;
using Grouped = GroupedStream<Text, Text>;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Text> kOut{"out"};
constexpr WindowStore<Text, Long> kStore{"s"};
constexpr milliseconds kTen{10};

// Writes "key start end value".
template <class K, class V>
void print(const Table<K, V>& table) {
  table.to_stream()
      .map([](const K& key, const std::optional<Long>& value) {
        return std::pair(
            key.key, fmt::format("{} {} {} {}", key.key, key.start, key.end, value.value_or(-1)));
      })
      .to(kOut);
}

Topology build(const std::function<void(const Grouped&)>& define) {
  StreamBuilder builder;
  define(builder.from(kIn).group_by_key());
  return std::move(builder).build();
}

Topology final_counts(const TimeWindows& windows) {
  return build([&](const Grouped& in) {
    print(in.windowed_by(windows).emit(Emit::kOnClose).count(kStore));
  });
}

Topology suppressed_counts(const Suppressed& rule) {
  return build([&](const Grouped& in) {
    print(in.windowed_by(TimeWindows::tumbling(kTen, kNoGrace)).count(kStore).suppress(rule));
  });
}

Texts finish(Driver& driver) {
  EXPECT_TRUE(succeeds(driver.finish_input()));
  Texts results;
  for (const auto& record : driver.read_all(kOut)) {
    results.push_back(*record.value);
  }
  return results;
}

Texts replay(const Topology& topology, const std::vector<Timestamp>& times) {
  Driver driver(topology);
  for (const Timestamp time : times) {
    EXPECT_TRUE(succeeds(driver.pipe(kIn, "k", "v", time)));
  }
  return finish(driver);
}

void expect_error(const Status& status, const Text& text) {
  ASSERT_FALSE(status.ok()) << text;
  EXPECT_NE(status.error().message().find(text), Text::npos) << status.error().message();
}

TEST(Windows, CalendarPeriodsFollowTheTimeZone) {
  struct Period {
    CalendarUnit unit;
    const char* zone;
    Long start_s;
    Long end_s;
  };
  // From Python's zoneinfo.
  const Period periods[] = {
      {CalendarUnit::kDay, "Europe/Berlin", 1711839600, 1711922400},      // 23 hours
      {CalendarUnit::kDay, "Europe/Berlin", 1729980000, 1730070000},      // 25 hours
      {CalendarUnit::kDay, "America/Sao_Paulo", 1541300400, 1541383200},  // no midnight
      {CalendarUnit::kDay, "America/Havana", 1699156800, 1699246800},     // two midnights
      {CalendarUnit::kDay, "Pacific/Apia", 1325152800, 1325239200},       // next day skipped
      {CalendarUnit::kDay, "Asia/Tokyo", 0, 54000},                       // cut at the epoch
      {CalendarUnit::kWeek, "Asia/Kathmandu", 1735496100, 1736100900},
      {CalendarUnit::kMonth, "America/New_York", 1706763600, 1709269200},
      {CalendarUnit::kQuarter, "Australia/Lord_Howe", 1727703000, 1735650000},
      {CalendarUnit::kYear, "UTC", 4102444800, 4133980800},
  };
  for (const Period& period : periods) {
    const Timestamp start = period.start_s * 1000;
    const Timestamp end = period.end_s * 1000;
    const Texts results =
        replay(final_counts(TimeWindows::calendar(period.unit, period.zone, Grace{kTen})),
               {start, end + 9, end - 1, end + 10, end - 1});
    ASSERT_EQ(results.size(), 2U) << period.zone;
    EXPECT_EQ(results[0], fmt::format("k {} {} 2", start, end)) << period.zone;
  }
}

TEST(Windows, SlidingWindowsMatchTheirDefinitionWithinTheGracePeriod) {
  Rng rng(test::model_seed(5));
  for (const Long size : {0, 1, 7, 30}) {
    std::vector<Timestamp> times;
    std::set<Timestamp> starts;
    for (Long i = 0; i < 300; ++i) {
      times.push_back((i * 4) + rng.between(0, 20));
      starts.insert({std::max<Long>(0, times.back() - size), times.back() + 1});
    }
    Texts expected;
    for (const Timestamp start : starts) {
      const auto count = std::ranges::count_if(
          times, [&](Timestamp time) { return time >= start && time <= start + size; });
      if (count > 0) {
        expected.push_back(fmt::format("k {} {} {}", start, start + size, count));
      }
    }
    EXPECT_EQ(
        replay(final_counts(TimeWindows::sliding(milliseconds(size), Grace{2 * kTen})), times),
        expected);
  }
}

TEST(Windows, InvalidDefinitionsNameTheRemedy) {
  const std::pair<TimeWindows, const char*> definitions[] = {
      {TimeWindows::tumbling({}, kNoGrace), "the size is 0 ms but must be at least 1 ms"},
      {TimeWindows::tumbling(milliseconds::max(), kNoGrace), "must be at most"},
      {TimeWindows::hopping(kTen, 2 * kTen, kNoGrace),
       "the advance is 20 ms but must be at most 10"},
      {TimeWindows::hopping(std::chrono::days(1), kTen, kNoGrace), "must be at least 864 ms"},
      {TimeWindows::sliding(kTen, Grace{-kTen}), "the grace period is -10 ms"},
      {TimeWindows::calendar(CalendarUnit::kDay, "Mars/Olympus", kNoGrace), "IANA name"},
      {TimeWindows::calendar(CalendarUnit::kDay, "localtime", kNoGrace), "IANA name"},
      {TimeWindows::unlimited(0), "never closes"},
  };
  for (const auto& [windows, text] : definitions) {
    expect_error(final_counts(windows).status(), text);
  }
  expect_error(build([](const Grouped& in) {
                 in.windowed_by(TimeWindows::tumbling(kTen, Grace{kTen})).count({"s", kTen});
               }).status(),
               "use at least 20 ms");
  expect_error(suppressed_counts(Suppressed::until_window_closes()).status(),
               "Suppressed::named()");
  expect_error(suppressed_counts(Suppressed::until_window_closes().emit_early_when_full()).status(),
               "not final");
  expect_error(suppressed_counts(Suppressed::until_time_limit(-kTen)).status(), "negative");
}

TEST(Windows, ExtremeTimesDoNotOverflow) {
  const Grace forever{milliseconds::max()};
  for (const TimeWindows& windows :
       {TimeWindows::tumbling(kTen, forever), TimeWindows::sliding(kTen, forever),
        TimeWindows::calendar(CalendarUnit::kYear, "Europe/Berlin", forever)}) {
    EXPECT_EQ(replay(final_counts(windows), {0, Long{1} << 62U}).size(), 2U);
    expect_error(Driver(final_counts(windows)).pipe(kIn, "k", "v", INT64_MAX),
                 "has no window for timestamp");
  }
}

TEST(Windows, SuppressKeepsTheEndOfAWindow) {
  EXPECT_EQ(replay(suppressed_counts(Suppressed::until_window_closes().named("held")), {1, 2, 15}),
            (Texts{"k 0 10 2", "k 10 20 1"}));
}

TEST(Windows, ASkippedRecordDeletesNoSession) {
  Driver::Options options;
  options.errors.processing = ErrorResponse::kContinue;
  Driver driver(build([](const Grouped& in) {
                  print(in.windowed_by(SessionWindows::with_gap(kTen, kNoGrace))
                            .aggregate(
                                SessionStore<Text, Long>{"s"}, [] { return Long{0}; },
                                [](const Text& value, Long sum) { return sum + std::stoi(value); },
                                std::plus<>()));
                }),
                options);
  ASSERT_TRUE(succeeds(driver.pipe(kIn, "k", "1", 1)));
  ASSERT_TRUE(succeeds(driver.pipe(kIn, "k", "no number", 2)));
  ASSERT_TRUE(succeeds(driver.pipe(kIn, "k", "4", 3)));
  EXPECT_EQ(finish(driver), (Texts{"k 1 1 1", "k 1 1 -1", "k 1 3 5"}));
}

TEST(Windows, CogroupRepartitionsEachRekeyedInput) {
  constexpr KvStore<Text, Long> kBalances{"balances"};
  constexpr Topic<Text, Long> kFees{"fees"};
  StreamBuilder builder;
  builder.from(kIn)
      .group_by([](const Text& value) { return value; })
      .cogroup([](const Text&, Long sum) { return sum + 100; })
      .cogroup(builder.from(kFees).group_by([](Long) { return Text("ann"); }),
               [](Long fee, Long sum) { return sum - fee; })
      .aggregate(kBalances, [] { return 0; });
  Driver driver(std::move(builder).build());
  ASSERT_TRUE(succeeds(driver.pipe(kIn, "a", "ann", 1)));
  ASSERT_TRUE(succeeds(driver.pipe(kFees, "b", 3, 2)));
  EXPECT_EQ(driver.get(kBalances, "ann"), 97);
}

TEST(Windows, TablesWithTheSameWindowsCanBeJoined) {
  const Topology topology = build([](const Grouped& in) {
    const auto windowed = in.windowed_by(TimeWindows::tumbling(kTen, kNoGrace));
    const auto counts = windowed.count(kStore);
    print(counts
              .join(
                  windowed.count({"other"}), [](Long a, Long b) { return a + b; },
                  KvStore<Windowed<Text>, Long>{"sums"})
              .suppress(Suppressed::until_window_closes().named("held")));
  });
  EXPECT_EQ(replay(topology, {1, 2, 15}), (Texts{"k 0 10 4", "k 10 20 2"}));
}

class WindowsInApp : public ::testing::Test {
 protected:
  WindowsInApp() {
    world_.make_topic("in", 1);
    world_.make_topic("out", 1);
  }
  void send(const Text& key, Timestamp time) {
    world_.produce("in", 0, {{ByteView(key), ByteView("v"), time, {}}});
  }
  Status run(const Topology& topology) {
    const std::unique_ptr<App> app = world_.make_app(topology, options_);
    WEIR_TRY(app->start());
    WEIR_TRY(test::drain(world_, *app));
    return app->stop(std::chrono::seconds(60));
  }
  Texts results() const {
    Texts texts;
    for (const auto& record : world_.memory.records({"out", PartitionId(0)})) {
      texts.push_back(*record.value);
    }
    return texts;
  }

  test::World world_;
  AppOptions options_ = world_.options("w");
};

TEST_F(WindowsInApp, ALongerGracePeriodReopensNoWindow) {
  send("k", 1);
  send("k", 12);
  ASSERT_TRUE(succeeds(run(final_counts(TimeWindows::tumbling(kTen, kNoGrace)))));
  send("k", 2);
  send("k", 500);
  ASSERT_TRUE(succeeds(run(final_counts(TimeWindows::tumbling(kTen, Grace{10 * kTen})))));
  EXPECT_EQ(results(), (Texts{"k 0 10 1", "k 10 20 1"}));
  expect_error(run(final_counts(TimeWindows::tumbling(2 * kTen, kNoGrace))),
               "tumbling windows of 10 ms");
}

TEST_F(WindowsInApp, AShorterGracePeriodLosesNoWindow) {
  send("k", 1);
  send("k", 95);
  ASSERT_TRUE(succeeds(run(final_counts(TimeWindows::tumbling(kTen, Grace{10 * kTen})))));
  world_.produce("in", 0, {{NullableBytes(), ByteView("causes a commit"), 96, {}}});
  ASSERT_TRUE(succeeds(run(final_counts(TimeWindows::tumbling(kTen, kNoGrace)))));
  send("k", 2);
  send("k", 500);
  ASSERT_TRUE(succeeds(run(final_counts(TimeWindows::tumbling(kTen, kNoGrace)))));
  EXPECT_EQ(results(), (Texts{"k 0 10 1", "k 90 100 1"}));
}

TEST_F(WindowsInApp, TheCurrentWindowIsOpenAfterTheStoreWasDiscarded) {
  send("k", 125);
  ASSERT_TRUE(succeeds(run(final_counts(TimeWindows::tumbling(kTen, kNoGrace)))));
  options_.accepted_changes = "discard:s";
  send("k", 99);
  send("k", 126);
  send("k", 500);
  ASSERT_TRUE(succeeds(run(final_counts(TimeWindows::tumbling(10 * kTen, kNoGrace)))));
  EXPECT_EQ(results(), Texts{"k 100 200 1"});
}

TEST_F(WindowsInApp, SuppressReleasesMoreUpdatesAtOnceThanFitInMemory) {
  constexpr std::size_t kKeys = 600;
  options_.store_hot_max_bytes = 200'000;
  for (std::size_t key = 0; key < kKeys; ++key) {
    send(fmt::format("{:4000}", key), 1);
  }
  const Topology topology = suppressed_counts(Suppressed::until_window_closes().named("held"));
  for (const Timestamp time : {10, 11}) {
    send("k", time);
    ASSERT_TRUE(succeeds(run(topology)));
    EXPECT_EQ(results().size(), kKeys);
  }
}

TEST_F(WindowsInApp, MaxKeysSurvivesARestart) {
  const Topology topology = build([](const Grouped& in) { in.max_keys(2).count({"s"}); });
  send("b", 1);
  send("a", 2);
  ASSERT_TRUE(succeeds(run(topology)));
  send("c", 3);
  ASSERT_TRUE(succeeds(run(topology)));
  EXPECT_EQ(world_.last_counts("w-s-changelog"), (test::Counts{{"a", 1}, {"c", 1}}));
}

}  // namespace
}  // namespace weir::windows_test
