#include "tests/operators/keyed/pipeline_world.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/operators/testing/topology_test_driver.h>
#include <weir/runtime/endian.h>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <utility>

namespace weir::test::rolling_test {

using Text = std::string;
using Number = std::int64_t;
using Instant = std::chrono::sys_time<std::chrono::microseconds>;

struct Tick {
  std::optional<double> price;
  Instant at;
};
WEIR_JSON(Tick, price, at)

struct Stats {
  Number ticks = 0;
  double sum = 0;
  std::optional<double> mean;
  std::optional<double> deviation;
  std::optional<double> high;
  std::optional<double> first;
  std::optional<double> before;
  std::optional<double> smooth;
};
WEIR_JSON(Stats, ticks, sum, mean, deviation, high, first, before, smooth)

namespace {

using std::chrono::microseconds;
using ::testing::HasSubstr;
using Driver = testing::TopologyTestDriver;
using testing::succeeds;
using Rolling = EverySchedule;

constexpr Topic<Text, Tick> kTicks{"ticks"};
constexpr Topic<Text, Stats> kStats{"stats"};
constexpr microseconds kHalfLife(700);

Columns<Tick, Stats> all_columns() {
  return Columns<Tick, Stats>()
      .count(&Stats::ticks)
      .sum(&Stats::sum, &Tick::price)
      .mean(&Stats::mean, &Tick::price)
      .stddev(&Stats::deviation, &Tick::price)
      .max(&Stats::high, &Tick::price)
      .earliest(&Stats::first, &Tick::price)
      .previous(&Stats::before, &Tick::price)
      .ewma(&Stats::smooth, &Tick::price, HalfLife{kHalfLife});
}

Topology rolling_ticks(Last frame, const Columns<Tick, Stats>& columns = all_columns()) {
  StreamBuilder builder;
  builder.from(kTicks, &Tick::at).group_by_key().rolling("stats", frame, columns).to(kStats);
  return std::move(builder).build();
}

// The definitions of the manual, for the last of a key's ticks.
Stats expected_stats(const std::vector<Tick>& ticks, Last frame) {
  Stats stats;
  std::vector<double> prices;
  double weighted = 0;
  double weights = 0;
  for (std::size_t i = 0; i < ticks.size(); ++i) {
    const microseconds age = ticks.back().at - ticks[i].at;
    const bool is_in_frame = frame.count() > 0
                                 ? static_cast<Number>(ticks.size() - i) <= frame.count()
                                 : age < frame.period();
    stats.ticks += is_in_frame ? 1 : 0;
    if (const std::optional<double> price = ticks[i].price) {
      prices.insert(prices.end(), is_in_frame ? 1 : 0, *price);
      stats.before = i + 1 < ticks.size() ? price : stats.before;
      const double weight = std::pow(0.5, static_cast<double>(age.count()) / kHalfLife.count());
      weighted += weight * *price;
      weights += weight;
      stats.smooth = weighted / weights;
    }
  }
  for (const double price : prices) {
    stats.sum += price;
    stats.first = stats.first.value_or(price);
    stats.high = std::max(stats.high.value_or(price), price);
  }
  const auto count = static_cast<double>(prices.size());
  double squares = 0;
  for (const double price : prices) {
    stats.mean = stats.sum / count;
    squares += std::pow(price - (stats.sum / count), 2);
  }
  stats.deviation = count < 2 ? std::nullopt : std::optional(std::sqrt(squares / (count - 1)));
  return stats;
}

void expect_near(const Stats& actual, const Stats& expected) {
  EXPECT_EQ(actual.ticks, expected.ticks);
  EXPECT_NEAR(actual.sum, expected.sum, 1e-9);
  for (const auto member : {&Stats::mean, &Stats::deviation, &Stats::high, &Stats::first,
                            &Stats::before, &Stats::smooth}) {
    EXPECT_NEAR((actual.*member).value_or(1e6), (expected.*member).value_or(1e6), 1e-9);
  }
}

// Each entry of a block ends with its size.
Number entries_of(ByteView block) {
  Number entries = 0;
  for (; !block.empty(); ++entries) {
    block.remove_suffix(load_be<std::uint32_t>(&block[block.size() - sizeof(std::uint32_t)]));
  }
  return entries;
}

// Only one block of each key can have records that have left.
void expect_stored_records(Driver& driver, Number records, Number keys) {
  Number entries = 0;
  Number largest = 0;
  for (const auto& block : driver.rows("stats-frame")) {
    entries += entries_of(block.value);
    largest = std::max(largest, entries_of(block.value));
  }
  EXPECT_GE(entries, records);
  EXPECT_LE(entries, records + (keys * (largest - 1)));
}

TEST(RollingValues, FollowTheirDefinitionsWithTiesGapsAndMissingValues) {
  Rng rng(testing::seed_of_run());
  for (const Last frame :
       {Last::records(1), Last::records(7), Last::records(30), Last{microseconds(1)},
        Last{microseconds(1500)}, Last{std::chrono::milliseconds(9)}}) {
    Driver driver(rolling_ticks(frame));
    std::map<Text, std::vector<Tick>> keys;
    Instant now(std::chrono::hours(1));
    for (int i = 0; i < 200 && !::testing::Test::HasFailure(); ++i) {
      now += microseconds(250 * (rng.chance(1, 30) ? 40 : rng.between(0, 2)));
      const Text key(1 + rng.below(2), 'k');
      keys[key].push_back({rng.chance(1, 4)
                               ? std::nullopt
                               : std::optional(static_cast<double>(rng.between(-999, 999)) / 10),
                           now});
      ASSERT_TRUE(succeeds(driver.pipe(kTicks, key, keys[key].back(), 0)));
      const auto result = driver.read(kStats).value();
      EXPECT_EQ(result.key, key);
      EXPECT_EQ(result.timestamp, now.time_since_epoch().count() / 1000);
      expect_near(result.value.value(), expected_stats(keys[key], frame));
    }
    const auto size_of = [&](const char* key) { return expected_stats(keys[key], frame).ticks; };
    expect_stored_records(driver, size_of("k") + size_of("kk"), 2);
  }
}

TEST(RollingValues, DropOnlyARecordThatIsOlderThanItsOwnKey) {
  Driver driver(rolling_ticks(Last::records(5)));
  const Instant noon(std::chrono::hours(12) + microseconds(500));
  ASSERT_TRUE(succeeds(driver.pipe(kTicks, "a", Tick{1, noon}, 0)));
  ASSERT_TRUE(succeeds(driver.pipe(kTicks, "b", Tick{2, noon - std::chrono::hours(1)}, 0)));
  ASSERT_TRUE(succeeds(driver.pipe(kTicks, "a", Tick{4, noon - microseconds(1)}, 0)));
  ASSERT_TRUE(succeeds(driver.pipe(kTicks, "a", Tick{8, noon}, 0)));
  std::vector<double> sums;
  for (const auto& result : driver.read_all(kStats)) {
    sums.push_back(result.value.value().sum);
  }
  EXPECT_THAT(sums, ::testing::ElementsAre(1, 2, 9));
  EXPECT_EQ(driver.dropped(), 1U);
}

// The first column has expired a record by the time that the second one fails.
TEST(RollingValues, ForgetARecordThatIsSkipped) {
  StreamBuilder builder;
  builder.from(kTicks, &Tick::at)
      .group_by_key()
      .rolling(
          "stats", Last::records(2),
          Columns<Tick, Stats>()
              .sum(&Stats::sum, &Tick::price)
              .ewma(
                  &Stats::smooth, [](const Tick& tick) { return tick.price == 4 ? HUGE_VAL : 1.0; },
                  HalfLife{kHalfLife}))
      .to(kStats);
  Driver driver(std::move(builder).build(), {.errors = {.processing = ErrorResponse::kContinue}});
  for (const double price : {1, 2, 4, 8}) {
    ASSERT_TRUE(succeeds(driver.pipe(kTicks, "a", Tick{price, {}}, 0)));
  }
  EXPECT_EQ(driver.read_all(kStats).back().value.value().sum, 10);
  EXPECT_EQ(driver.dropped(), 1U);
}

TEST(RollingValues, RefuseWhatTheyCannotCompute) {
  using TickColumns = Columns<Tick, Stats>;
  const auto mistakes = [](const Topology& topology) {
    return topology.status().ok() ? "" : topology.status().error().to_string();
  };
  EXPECT_THAT(mistakes(rolling_ticks(Last::records(0))), HasSubstr("empty frame"));
  EXPECT_THAT(mistakes(rolling_ticks(Last::records(2),
                                     TickColumns().quantile(&Stats::mean, &Tick::price, 0.5))),
              HasSubstr("has a quantile or a distinct count"));
  EXPECT_THAT(mistakes(rolling_ticks(Last::records(2),
                                     TickColumns().ewma(&Stats::mean, &Tick::price, HalfLife{}))),
              HasSubstr("positive half-life"));
  StreamBuilder builder;
  builder.from(kTicks).group_by_key().aggregate("all", all_columns());
  EXPECT_THAT(mistakes(std::move(builder).build()), HasSubstr("use rolling()"));
}

// The quotients have no short decimal form, so each sum is rounded.
TEST_P(Rolling, RoundsTheSameWhateverTheCommitsAndCrashes) {
  const auto build = [] {
    StreamBuilder builder;
    builder.from(kEvents, &Event::at)
        .group_by(&Event::name)
        .rolling("stats", Last{std::chrono::milliseconds(50)},
                 Columns<Event, Stats>().sum(
                     &Stats::sum,
                     [](const Event& event) { return 1 / static_cast<double>(event.amount); }))
        .map_values([](const Stats& stats) { return fmt::format("{:a}", stats.sum); })
        .to(kTextOutput);
    return std::move(builder).build();
  };
  PipelineWorld world(GetParam(), testing::seed_of_run());
  Driver serial(build());
  std::vector<EventInput> inputs;
  std::set<Text> expected;
  for (Timestamp at = PipelineWorld::kStart; inputs.size() < 400; ++at) {
    inputs.push_back(
        {std::to_string(at), {Text(1 + world.rng.below(3), 'k'), world.rng.between(3, 999), at}});
    ASSERT_TRUE(succeeds(serial.pipe(kEvents, "", inputs.back().event, at)));
    expected.insert(inputs.back().event.name + "=" +
                    serial.read(kTextOutput).value().value.value());
  }
  ASSERT_TRUE(succeeds(world.run(build(), inputs)));
  EXPECT_EQ(world.output(), expected);
}

INSTANTIATE_TEST_SUITE_P(Schedules, Rolling, kSchedules);

}  // namespace
}  // namespace weir::test::rolling_test
