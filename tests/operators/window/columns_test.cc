#include "operators/window/quantile_sketch.h"
#include "tests/operators/upgrade/upgrade_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"

#include <weir/operators/testing/topology_test_driver.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/rng.h>
#include <weir/state/aggregate_serde.h>

#include <algorithm>
#include <cmath>
#include <limits>

// tests/event_time/columns_test.cc compares all columns with a batch computation.
namespace weir::test::columns_test {
namespace {

using std::chrono::milliseconds;
using ::testing::AllOf;
using ::testing::HasSubstr;
using Driver = testing::TopologyTestDriver;
using Maybe = std::optional<double>;

struct Row {
  std::int32_t whole = 0;
  double real = 0;
  Maybe first;
  Maybe second;
};
using RowColumns = Columns<double, Row>;

constexpr Topic<std::int64_t, double> kNumbers{"in"};
constexpr KvStore<std::int64_t, Row> kRows{"rows"};
constexpr std::int64_t kKey = 42;

double itself(double value) {
  return value;
}

Topology topology_of(const RowColumns& columns, milliseconds ttl = {}) {
  StreamBuilder builder;
  const auto rows = builder.from(kNumbers).group_by_key().aggregate(kRows, columns);
  if (ttl.count() > 0) {
    rows.expire_after(ttl);
  }
  return std::move(builder).build();
}

// The row, or the message of the first error.
Result<Row> row_of(const RowColumns& columns, const std::vector<double>& values) {
  Driver driver(topology_of(columns));
  for (const double value : values) {
    WEIR_TRY(driver.pipe(kNumbers, kKey, value, 1));
  }
  return driver.get(kRows, kKey).value_or(Row());
}

std::string error_of(const RowColumns& columns, const std::vector<double>& values) {
  const Result<Row> row = row_of(columns, values);
  return row.ok() ? "no error" : std::string(row.error().message());
}

TEST(Columns, RefuseToChangeAValueAndNameItsKey) {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
  const auto narrow = RowColumns().sum(&Row::real, &itself).sum(&Row::whole, &itself);
#pragma GCC diagnostic pop
  EXPECT_EQ(row_of(narrow, {2, -5}).value().whole, -3);
  EXPECT_THAT(error_of(narrow, {0.75}),
              HasSubstr("store 'rows', key 42: the member of column 2 (sum) cannot hold the value "
                        "0.75"));
  EXPECT_THAT(error_of(narrow, {2147483648.0}), HasSubstr("cannot hold the value 2147483648"));
  EXPECT_THAT(error_of(narrow, {1.5e9, 1.5e9}), HasSubstr("key 42: column 2 (sum) overflows"));
  EXPECT_THAT(error_of(RowColumns().sum(&Row::real, &itself), {1e308, 1e308}),
              HasSubstr("key 42: column 1 (sum) overflows"));
  EXPECT_THAT(error_of(RowColumns().mean(&Row::real, &itself), {1, std::nan("")}),
              HasSubstr("key 42: column 1 (mean) got nan"));
}

TEST(Columns, CheckDurationsAndFloatsToo) {
  std::chrono::duration<std::int32_t, std::milli> total{};
  internal::set_column(total, std::chrono::seconds(2'000'000), "");
  EXPECT_EQ(total.count(), 2'000'000'000);
  EXPECT_ANY_THROW(internal::add_to_column(total, total, ""));
  EXPECT_ANY_THROW(internal::set_column(total, std::chrono::seconds(3'000'000), ""));
  float small = 0;
  EXPECT_ANY_THROW(internal::set_column(small, 1e39, ""));
}

static_assert(internal::Rounds<double, std::int64_t> && !internal::Rounds<double, std::int32_t>);
static_assert(internal::NarrowingColumn<decltype(&Row::whole), decltype(&itself), double>);
static_assert(internal::Narrows<std::int32_t, std::int64_t>);
static_assert(!internal::Narrows<std::int64_t, std::size_t>);
static_assert(!internal::Narrows<double, std::int64_t>);

TEST(Columns, GiveTheResultsOfWorkedExamples) {
  const Row spread = row_of(RowColumns().mean(&Row::real, &itself).stddev(&Row::first, &itself),
                            {1e9 + 4, 1e9 + 7, 1e9 + 13, 1e9 + 16})
                         .value();
  EXPECT_EQ(spread.real, 1e9 + 10);
  EXPECT_NEAR(spread.first.value_or(0), std::sqrt(30.0), 1e-9);
  EXPECT_EQ(row_of(RowColumns().stddev(&Row::first, &itself), {3}).value().first, std::nullopt);

  const auto weighted = RowColumns().mean(&Row::first, &itself, [](double x) { return x - 1; });
  EXPECT_EQ(row_of(weighted, {1}).value().first, std::nullopt);
  EXPECT_EQ(row_of(weighted, {1, 2, 4}).value().first, 3.5);

  const Row ties = row_of(RowColumns().earliest(&Row::first, &itself).latest(&Row::second, &itself),
                          {2, 9, 1, 5})
                       .value();
  EXPECT_EQ(ties.first, 2);
  EXPECT_EQ(ties.second, 5);
  EXPECT_EQ(row_of(RowColumns().min(&Row::real, &itself), {std::nan(""), 3, 2}).value().real, 2);
}

TEST(Columns, ForgetTheStateOfARowThatExpires) {
  Driver driver(topology_of(RowColumns().mean(&Row::real, &itself), milliseconds(100)));
  constexpr KvStore<std::int64_t, Bytes> kStates{"rows-columns"};
  ASSERT_TRUE(driver.pipe(kNumbers, kKey, 10.0, 1).ok());
  EXPECT_TRUE(driver.get(kStates, kKey).has_value());
  ASSERT_TRUE(driver.pipe(kNumbers, 7, 0.0, 500).ok());
  EXPECT_FALSE(driver.get(kStates, kKey).has_value());
  ASSERT_TRUE(driver.pipe(kNumbers, kKey, 20.0, 501).ok());
  EXPECT_EQ(driver.get(kRows, kKey).value_or(Row()).real, 20);
}

TEST(Columns, ReportAnInvalidQuantile) {
  const Topology topology = topology_of(RowColumns().quantile(&Row::real, &itself, 95));
  ASSERT_FALSE(topology.status().ok());
  EXPECT_THAT(std::string(topology.status().error().message()), HasSubstr("such as 0.95"));
}

// The mean of the first letters of the values, of all records that are added.
Topology letter_means(std::string_view store, bool is_combined) {
  struct Mean {
    std::int64_t sum = 0;
    double mean = 0;
  };
  const auto columns =
      Columns<std::string, Mean>()
          .mean(&Mean::mean, [](const std::string& text) { return text[0] - 'a'; })
          .sum(&Mean::sum, [](const std::string& text) { return text == "z" ? INT64_MAX : 1; });
  StreamBuilder builder;
  const auto all =
      builder.from(UpgradeWorld::kIn).group_by([](const std::string&) { return std::string("k"); });
  (is_combined ? all.pre_aggregate().aggregate({store}, columns) : all.aggregate({store}, columns))
      .to_stream()
      .map_values([](const Mean& row) { return static_cast<std::int64_t>(100 * row.mean); })
      .to(UpgradeWorld::kOut);
  return std::move(builder).build();
}

TEST(Columns, ContinueOnlyWithTheirStates) {
  UpgradeWorld world;
  world.send("ab");
  EXPECT_EQ(world.run(letter_means("old", false)), (Counts{{"k", 50}}));
  EXPECT_THAT(world.refusal(letter_means("new", false), "rename:old=new,discard:old-columns"),
              HasSubstr("without the entries of store old-columns"));
  world.send("f");
  EXPECT_EQ(world.run(letter_means("new", true), "rename:old=new,rename:old-columns=new-columns"),
            (Counts{{"k", 200}}));
}

TEST(Columns, LeaveNoTraceOfASkippedRecord) {
  const testing::CapturedLog log;
  for (const bool is_combined : {false, true}) {
    UpgradeWorld world;
    world.on_exception = "continue";
    world.send("azc");
    EXPECT_EQ(world.run(letter_means("means", is_combined)), (Counts{{"k", 100}})) << is_combined;
  }
  EXPECT_THAT(log.text(), HasSubstr("column 2 (sum) overflows"));
}

std::string sketch_of(std::span<const double> values) {
  std::string bytes;
  if (values.size() == 1) {
    internal::QuantileSketch::append(values.front(), bytes);
  } else {
    const std::size_t half = values.size() / 3 + 1;
    internal::QuantileSketch(sketch_of(values.first(half)))
        .merge(internal::QuantileSketch(sketch_of(values.subspan(half))), bytes);
  }
  return bytes;
}

TEST(QuantileSketch, IsWithinOnePercentInAnyOrder) {
  Rng rng(testing::seed_of_run());
  for (int round = 0; round < testing::rounds(40, 2000); ++round) {
    std::vector<double> values(100 * static_cast<std::size_t>(rng.between(1, 10)));
    const std::int64_t spread = rng.between(0, 300);
    for (double& value : values) {
      value = std::ldexp(static_cast<double>(rng.between(-300, 1000)),
                         static_cast<int>(rng.between(-spread, spread) / 10));
    }
    const std::string bytes = sketch_of(values);
    std::ranges::sort(values);
    ASSERT_EQ(sketch_of(values), bytes);
    for (std::size_t percent = 0; percent <= 100; ++percent) {
      const double exact = values[std::max<std::size_t>(percent * values.size() / 100, 1) - 1];
      ASSERT_NEAR(internal::QuantileSketch(bytes).quantile(static_cast<double>(percent) / 100),
                  exact, percent % 100 == 0 ? 0 : std::abs(exact) / 100)
          << percent << "% in round " << round;
    }
  }
}

TEST(QuantileSketch, HasTheDocumentedBytes) {
  const std::vector<double> values{1.5, -2, 1.503};
  EXPECT_EQ(hex_text(sketch_of(values)),
            "0000000000000003"
            "c000000000000000"
            "3ff80c49ba5e353f"
            "4000000000000001"
            "bff8000000000002");
  const double largest = std::numeric_limits<double>::max();
  const std::vector<double> extremes{-largest, -largest, largest, largest};
  EXPECT_EQ(internal::QuantileSketch(sketch_of(extremes)).quantile(0.5), -largest);
  EXPECT_EQ(internal::QuantileSketch(sketch_of(extremes)).quantile(0.75), largest);
}

Topology lists_of(std::size_t bytes, bool appends) {
  StreamBuilder builder;
  builder.from(UpgradeWorld::kIn)
      .group_by([](const std::string& /*value*/) { return kKey; })
      .aggregate(
          KvStore<std::int64_t, std::string>{"lists"}, [] { return std::string(); },
          [=](const std::string& /*value*/, const std::string& list) {
            return (appends ? list : "") + std::string(bytes, 'x');
          });
  return std::move(builder).build();
}

TEST(GrowingValue, IsWarnedOfWithItsKey) {
  for (const bool appends : {false, true}) {
    const testing::CapturedLog log;
    UpgradeWorld world;
    world.send(std::string(300, 'a'));
    world.run(lists_of(appends ? 100 : 30'000, appends));
    EXPECT_EQ(log.text().find("Columns::quantile store=lists key=42") != std::string::npos, appends)
        << log.text();
  }
}

TEST(GrowingValue, IsNamedWhenItsChangelogRefusesIt) {
  const testing::CapturedLog log;
  UpgradeWorld world;
  world.send(std::string(120, 'a'));
  const std::unique_ptr<App> app = world.create(lists_of(10'000, true));
  ASSERT_TRUE(app->start().ok());
  const Status drained = drain(world, *app);
  ASSERT_FALSE(drained.ok());
  EXPECT_THAT(std::string(drained.error().message()),
              AllOf(HasSubstr("changelog of store lists: key 42"), HasSubstr("ListStore")));
}

}  // namespace
}  // namespace weir::test::columns_test
