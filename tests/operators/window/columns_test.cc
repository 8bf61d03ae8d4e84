#include "tests/operators/upgrade/upgrade_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"

#include <weir/operators/testing/topology_test_driver.h>
#include <weir/runtime/rng.h>
#include <weir/state/aggregate_serde.h>
#include <weir/state/decimal.h>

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
  const auto as_unsigned = [](double value) { return static_cast<std::uint32_t>(value); };
  const auto narrow = RowColumns().sum(&Row::real, &itself).sum(&Row::whole, as_unsigned);
  EXPECT_EQ(row_of(narrow, {2, 5}).value().whole, 7);
  EXPECT_THAT(error_of(narrow, {2147483648.0}),
              HasSubstr("store 'rows', key 42: the member of column 2 (sum) cannot hold the value "
                        "2147483648"));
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

// The total is 9e14, and then come 1, 9e14 and 2.
TEST(Columns, SkipOnlyTheRecordThatOverflowsAfterPreAggregation) {
  struct Total {
    Decimal<4> sum;
  };
  constexpr std::int64_t kLarge = 900'000'000'000'000;
  const auto amount = [](const std::string& text) {
    return Decimal<4>(text == "z" ? kLarge : text[0] - '0');
  };
  const auto one_key = [](const auto& /*value*/) { return std::string("k"); };
  const testing::CapturedLog log;
  for (const bool has_columns : {true, false}) {
    StreamBuilder builder;
    const auto all = builder.from(UpgradeWorld::kIn)
                         .map_values([=](const std::string& text) { return Total{amount(text)}; })
                         .group_by(one_key)
                         .pre_aggregate();
    (has_columns ? all.aggregate({"totals"}, Columns<Total, Total>().sum(&Total::sum, &Total::sum))
                 : all.reduce({"totals"},
                              [](const Total& a, const Total& b) { return Total{a.sum + b.sum}; }))
        .to_stream()
        .map_values([](const Total& total) { return total.sum.unscaled() / 10'000; })
        .to(UpgradeWorld::kOut);
    const Topology topology = std::move(builder).build();
    UpgradeWorld world;
    world.on_exception = "continue";
    world.send("z");
    world.run(topology);
    world.send("1z2");
    EXPECT_EQ(world.run(topology), (Counts{{"k", kLarge + 3}})) << has_columns;
  }
}

TEST(Columns, AreNotSpoiledByANanOrAnInfinity) {
  const auto sum = RowColumns().sum(&Row::real, &itself);
  EXPECT_THAT(error_of(sum, {3, std::nan(""), 4}), HasSubstr("key 42: column 1 (sum) got nan"));
  EXPECT_THAT(error_of(sum, {-std::numeric_limits<double>::infinity()}), HasSubstr("got -inf"));
  const testing::CapturedLog log;
  EXPECT_EQ(row_of(RowColumns().max(&Row::real, &itself), {std::nan(""), 3}).value().real, 3);
  EXPECT_THAT(log.text(), HasSubstr("column 1 (max) got nan"));
  EXPECT_ANY_THROW(internal::require_finite(std::chrono::duration<double>(std::nan("")), ""));
  EXPECT_EQ(row_of(RowColumns().max(&Row::first, &itself), {std::nan("")}).value().first,
            std::nullopt);
}

TEST(Columns, LeaveNoResidueOfValuesThatCancel) {
  const auto columns = RowColumns()
                           .sum(&Row::real, &itself)
                           .mean(&Row::first, &itself)
                           .mean(&Row::second, &itself, &itself);
  const Row flat = row_of(columns, {0.1, 0.2, -0.3}).value();
  EXPECT_EQ(flat.real, 0);
  EXPECT_EQ(flat.first, 0);
  EXPECT_EQ(flat.second, std::nullopt);
  EXPECT_EQ(row_of(columns, {100.0 / 3, 1.0 / 7, -100.0 / 3, -1.0 / 7}).value().second,
            std::nullopt);
  EXPECT_EQ(row_of(columns, {1e12, 0.01, -1e12}).value().real, 0.01);
  EXPECT_EQ(row_of(columns, {0.1, 0.1, 0.1}).value().first, 0.1);
}

TEST(DecimalSum, EqualsASumOfIntegers) {
  Rng rng(testing::seed_of_run());
  for (const double unit : {1e1, 1e2, 1e5, 1e8, 1e12, 1024.0}) {
    std::int64_t exact = 0;
    double total = 0;
    for (int i = 0; i < testing::rounds(20'000, 500'000); ++i) {
      const std::int64_t step = rng.between(-1'000'000'000, 1'000'000'000) >> rng.below(30);
      exact += step;
      total = internal::decimal_sum(total, static_cast<double>(step) / unit);
      ASSERT_EQ(total, static_cast<double>(exact) / unit) << unit << " at " << i;
    }
  }
  float small = 0;
  for (int i = 0; i < 10'000; ++i) {
    small = internal::decimal_sum(small, 0.1F);
  }
  EXPECT_EQ(small, 1000.0F);
  EXPECT_EQ(internal::decimal_sum(1.0 / 3, 1e-300), 1.0 / 3);
}

TEST(Columns, WarnOfAValueThatIsLostInASum) {
  const auto sum = RowColumns().sum(&Row::real, &itself);
  const auto mean = RowColumns().mean(&Row::real, &itself);
  const testing::CapturedLog log;
  EXPECT_DOUBLE_EQ(row_of(sum, {1.0 / 3, 1e6, 0.1, 2.0 / 3}).value().real, 1'000'001.1);
  EXPECT_THAT(log.text(), ::testing::Not(HasSubstr("too few digits")));
  ASSERT_TRUE(row_of(sum, {1e16, 1, -1e16}).ok());
  EXPECT_THAT(log.text(), HasSubstr("column 1 (sum) has too few digits to add 1 to 1e+16"));
  ASSERT_TRUE(row_of(mean, {0.1, 1e15, -1e15}).ok());
  EXPECT_THAT(log.text(), HasSubstr("column 1 (mean) has too few digits to add 0.1 to"));
}

TEST(Columns, TakeOnlyTheRecordsThatPassTheirFilter) {
  const auto is_small = [](double x) { return x < 5; };
  const RowColumns none;
  constexpr auto kMember = &Row::first;
  for (const auto& [columns, expected] : std::vector<std::pair<RowColumns, double>>{
           {none.sum(kMember, &itself, is_small), 6},
           {none.min(kMember, &itself, is_small), 1},
           {none.max(kMember, &itself, is_small), 3},
           {none.earliest(kMember, &itself, is_small), 3},
           {none.latest(kMember, &itself, is_small), 2},
           {none.mean(kMember, &itself, is_small), 2},
           {none.mean(kMember, &itself, &itself, is_small), 14.0 / 6},
           {none.stddev(kMember, &itself, is_small), 1},
           {none.quantile(kMember, &itself, 0.5, is_small), 2},
           {none.exact_quantile(kMember, &itself, 1, is_small), 3}}) {
    EXPECT_EQ(row_of(columns, {9, 3, std::nan(""), 1, 2, 7}).value().first, expected);
    EXPECT_EQ(row_of(columns, {9}).value().first, std::nullopt);
  }
  EXPECT_EQ(row_of(none.sum(&Row::real, &itself, is_small), {9}).value().real, 0);
}

TEST(Columns, FindTheMedianOfCloseValues) {
  const auto median = RowColumns().quantile(&Row::real, &itself, 0.5);
  EXPECT_EQ(row_of(median, {1.1210, 1.1215, 1.1220}).value().real, 1.1215);
  EXPECT_EQ(row_of(median, {1005, 1013, 1020}).value().real, 1013);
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
