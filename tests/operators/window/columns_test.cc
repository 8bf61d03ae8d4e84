#include "tests/operators/upgrade/upgrade_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"

#include <weir/operators/testing/topology_test_driver.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/rng.h>
#include <weir/state/aggregate_serde.h>
#include <weir/state/decimal.h>
#include <weir/state/serde_text.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <span>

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

// A sum as a column keeps it.
template <class T>
struct RunningSum {
  void add(T value) {
    std::string next;
    internal::add_to_sum(total, value, {"sum", state, {}, next});
    state = next;
  }
  T total{};
  std::string state = {};
};

TEST(ColumnSum, OfDecimalsEqualsASumOfIntegers) {
  Rng rng(testing::seed_of_run());
  for (const double unit : {1e1, 1e2, 1e5, 1e8, 1e12, 1024.0}) {
    std::int64_t exact = 0;
    RunningSum<double> sum;
    for (int i = 0; i < testing::rounds(20'000, 500'000); ++i) {
      const std::int64_t step = rng.between(-1'000'000'000, 1'000'000'000) >> rng.below(30);
      exact += step;
      sum.add(static_cast<double>(step) / unit);
      ASSERT_EQ(sum.total, static_cast<double>(exact) / unit) << unit << " at " << i;
    }
  }
}

TEST(ColumnSum, IsExactForEachFloatingPointType) {
  RunningSum<float> tenths;
  RunningSum<float> ones{0x1p24F};
  for (int i = 0; i < 10'000; ++i) {
    tenths.add(0.1F);
    ones.add(1);
  }
  EXPECT_EQ(tenths.total, 1000.0F);
  EXPECT_EQ(ones.total, 16'787'216.0F);
  RunningSum<long double> wide;
  RunningSum<std::chrono::duration<double>> seconds;
  for (const double value : {1e30, 1.0, 1.0, -1e30}) {
    wide.add(static_cast<long double>(value));
    seconds.add(std::chrono::duration<double>(value));
  }
  EXPECT_EQ(wide.total, 2);
  EXPECT_EQ(seconds.total.count(), 2);
}

TEST(ColumnSum, KeepsValuesOfEveryMagnitude) {
  std::vector<double> values;
  for (int exponent = -1070; exponent < 1020; exponent += 7) {
    values.push_back(std::ldexp(exponent % 2 == 0 ? 1.0 : -1.0, exponent));
  }
  RunningSum<double> sum{1.0 / 3};
  for (const double sign : {1, -1}) {
    for (std::size_t i = 0; i < values.size(); ++i) {
      sum.add(sign * values[i * 11 % values.size()]);
    }
  }
  EXPECT_EQ(sum.total, 1.0 / 3);
}

struct SumCase {
  std::vector<double> values;
  double sum = 0;
  double mean = 0;
};

// The results are from Python's math.fsum and fractions. The last three cases have decimals.
std::vector<SumCase> sum_cases() {
  return {{{1e+16, 1, 1, -1e+16}, 2.0, 0.5},
          {{1e+100, 1e+50, 1, -1e+100, -1e+50}, 1.0, 0.2},
          {{1e+16, 1, 3.3333333333333335e-17}, 1.0000000000000002e+16, 3333333333333333.5},
          {{9007199254740992.0, 1, 7.888609052210118e-31}, 9007199254740994.0, 3002399751580331.0},
          {{0.3333333333333333, 1000000.0, 0.1, 0.6666666666666666, -1000000.0},
           1.0999999999999999,
           0.22},
          {{1e+300, 5e-324, -1e+300, 3.5e-323}, 4e-323, 1e-323},
          {{245.80338977940386, 59038713.11313933, -941989.5434327705, 0.055191713487143385,
            0.00029794910627384843},
           58096969.428586006,
           11619393.8857172},
          {{0.1, 1e15, -1e15}, 0.1, 0.03333333333333333},
          {{0.1, 0.2, 1e18, -0.3, -1e18}, 0.0, 0.0},
          {{123456789012.345, 0.000001, 0.07, -123456789012.345}, 0.070001, 0.01750025}};
}

RowColumns sum_and_mean() {
  return RowColumns().sum(&Row::real, &itself).mean(&Row::first, &itself);
}

TEST(Columns, RoundSumsAndMeansOnceInAnyOrder) {
  for (auto [values, sum, mean] : sum_cases()) {
    Driver driver(topology_of(sum_and_mean()));
    std::ranges::sort(values);
    std::int64_t key = 0;
    for (bool has_next = true; has_next; has_next = std::ranges::next_permutation(values).found) {
      ++key;
      for (const double value : values) {
        ASSERT_TRUE(driver.pipe(kNumbers, key, value, 1).ok());
      }
      ASSERT_EQ(driver.get(kRows, key).value_or(Row()).real, sum);
      ASSERT_EQ(driver.get(kRows, key).value_or(Row()).first, mean) << sum;
    }
  }
  const auto weighted = RowColumns().mean(&Row::first, &itself, [](double x) { return x * x; });
  EXPECT_EQ(row_of(weighted, {1.0 / 3, 1e9 / 7, -1e9 / 7, 2.0 / 3}).value().first,
            8.166666666666665e-18);
}

enum class Shape : std::uint8_t { kPlain, kCombined, kHopping, kSliding, kSession, kRolling };

Topology shaped(Shape shape, const RowColumns& columns) {
  constexpr milliseconds kSize(100);
  constexpr Grace kGrace{milliseconds(1000)};
  StreamBuilder builder;
  const auto all = builder.from(kNumbers).group_by([](double /*value*/) { return kKey; });
  const auto write = [&](const auto& windows) {
    windows.emit(Emit::kOnClose).aggregate("rows", columns).to("out");
  };
  if (shape == Shape::kPlain) {
    all.aggregate(kRows, columns).to("out");
  } else if (shape == Shape::kCombined) {
    all.pre_aggregate().aggregate(kRows, columns).to("out");
  } else if (shape == Shape::kRolling) {
    all.rolling("rows", Last{kSize}, columns).to("out");
  } else if (shape == Shape::kSession) {
    write(all.windowed_by(SessionWindows::with_gap(kSize, kGrace)));
  } else {
    write(all.windowed_by(shape == Shape::kSliding
                              ? TimeWindows::sliding(kSize, kGrace)
                              : TimeWindows::hopping(kSize, kSize / 2, kGrace)));
  }
  return std::move(builder).build();
}

// Runs of an application, whose records have the time 1010 unless they have another.
struct NumberWorld : UpgradeWorld {
  NumberWorld() : UpgradeWorld(2) {}

  void add(std::span<const double> values, Timestamp time = 1010) {
    for (const double value : values) {
      std::string bytes;
      Serde<double>::write(value, bytes);
      produce("in", sent++ % 2, {{ByteView("12345678"), ByteView(bytes), time, {}}});
    }
  }
  // Returns all results so far.
  std::vector<Row> process(const Topology& topology) {
    const std::unique_ptr<App> app = create(topology);
    EXPECT_TRUE(app->start().ok());
    const Status drained = drain(*this, *app);
    EXPECT_TRUE(drained.ok()) << drained.error().to_string();
    EXPECT_TRUE(app->stop(std::chrono::seconds(10)).ok());
    std::vector<Row> rows;
    for (const auto& record : memory.records({"out", PartitionId(0)})) {
      rows.push_back(Serde<Row>::read(record.value.value()).value());
    }
    return rows;
  }
  // The last result with all values. A later record closes the windows.
  Row finish(Shape shape, const Topology& topology) {
    if (shape == Shape::kHopping || shape == Shape::kSliding || shape == Shape::kSession) {
      add(std::array{0.0, 0.0}, 5000);
    }
    const std::vector<Row> rows = process(topology);
    return rows.empty() ? Row() : rows.back();
  }

  std::int32_t sent = 0;
};

TEST(Columns, KeepSumsExactInEveryOperatorAndAcrossARestart) {
  const RowColumns only_sum = RowColumns().sum(&Row::real, &itself);
  for (const Shape shape : {Shape::kPlain, Shape::kCombined, Shape::kHopping, Shape::kSliding,
                            Shape::kSession, Shape::kRolling}) {
    for (const std::size_t index : {0U, 1U, 8U}) {
      const auto [values, sum, mean] = sum_cases()[index];
      const Topology topology = shaped(shape, index == 0 ? only_sum : sum_and_mean());
      NumberWorld world;
      world.add(std::span(values).first(3));
      world.process(topology);
      world.add(std::span(values).subspan(3));
      const Row row = world.finish(shape, topology);
      EXPECT_EQ(row.real, sum) << static_cast<int>(shape);
      EXPECT_EQ(row.first, index == 0 ? Maybe() : mean) << static_cast<int>(shape);
    }
  }
}

TEST(Columns, KeepSumsExactWhenSessionsMergeAndRecordsLeaveAFrame) {
  const Topology sessions = shaped(Shape::kSession, sum_and_mean());
  NumberWorld merged;
  merged.add(std::array{1e16, 1.0}, 1000);
  merged.add(std::array{-1e16, 1.0}, 1200);
  merged.process(sessions);
  merged.add(std::array{1.0}, 1100);
  EXPECT_EQ(merged.finish(Shape::kSession, sessions).real, 3);

  NumberWorld rolled;
  rolled.add(std::array{1e300}, 1000);
  rolled.add(std::array{1e16, 1.0, 1.0 / 3}, 1050);
  rolled.add(std::array{-1e16}, 1100);
  EXPECT_EQ(rolled.process(shaped(Shape::kRolling, sum_and_mean())).back().real, 4.0 / 3);
}

TEST(Columns, KeepSumsExactWhenTheyChangePlaces) {
  const auto negative = [](double x) { return -x; };
  NumberWorld world;
  world.add(std::array{1e16, 1.0});
  world.process(shaped(Shape::kPlain, sum_and_mean().sum(&Row::second, negative)));
  world.add(std::array{-1e16});
  const auto swapped = RowColumns().sum(&Row::second, negative).sum(&Row::real, &itself);
  const Row row = world.process(shaped(Shape::kPlain, swapped)).back();
  EXPECT_EQ(row.real, 1);
  EXPECT_EQ(row.second, -1);
}

TEST(Columns, HaveTheDocumentedStatesOfSumsAndMeans) {
  Driver driver(topology_of(sum_and_mean()));
  ASSERT_TRUE(driver.pipe(kNumbers, kKey, 0.1, 1).ok());
  ASSERT_TRUE(driver.pipe(kNumbers, kKey, 0.2, 1).ok());
  EXPECT_EQ(hex_text(driver.rows("rows-columns").at(0).value),
            "0000003c010000000000000000000000000000000302bc800000000000003fd3"
            "3333333333340000000000000000000000000000000002014000000000000000"
            "0000002a3fd3333333333333010000000000000000000000000000000302bc80"
            "0000000000003fd3333333333334");
}

// It stored the sum and the weight of a mean, here 0.3 and 2, and no state for a sum.
TEST(Columns, ContinueTheStatesOfRelease07) {
  const std::string old =
      state::value_bytes("bytes", "000000103fd33333333333334000000000000000").value();
  auto list = sum_and_mean().list_for<std::int64_t>("rows");
  Row row{.real = 0.3, .first = 0.15, .second = {}};
  ByteView states = old;
  for (const double value : {1e16, 0.2, -1e16}) {
    const internal::PartialRow<Row>& added = list.evaluate(value, {});
    states = list.merge_states(row, states, added.row, added.states);
  }
  EXPECT_EQ(row.real, 0.5);
  EXPECT_EQ(row.first, 0.1);
}

// The numbers from 1 to `count`, which must be no multiple of 7919.
std::vector<double> shuffled_numbers(std::int64_t count) {
  std::vector<double> values;
  values.reserve(static_cast<std::size_t>(count));
  for (std::int64_t i = 0; i < count; ++i) {
    values.push_back(static_cast<double>((i * 7919 % count) + 1));
  }
  return values;
}

TEST(Columns, HaveAnExactQuantileInEveryOperatorAndAcrossARestart) {
  const auto columns = RowColumns()
                           .quantile(&Row::real, &itself, 0.95)
                           .approximate_quantile(&Row::first, &itself, 0.95)
                           .quantile(&Row::second, [](double x) { return -x; }, 0.25);
  const std::vector<double> values = shuffled_numbers(2000);
  for (const Shape shape :
       {Shape::kPlain, Shape::kCombined, Shape::kHopping, Shape::kSliding, Shape::kSession}) {
    const Topology topology = shaped(shape, columns);
    NumberWorld world;
    world.add(std::span(values).first(1500));
    world.process(topology);
    world.add(std::span(values).subspan(1500));
    const Row row = world.finish(shape, topology);
    EXPECT_EQ(row.real, 1900) << static_cast<int>(shape);
    EXPECT_NEAR(row.first.value_or(0), 1900, 19);
    EXPECT_EQ(row.second, -1501);
  }
}

TEST(Columns, HaveAnExactQuantileAfterEachRecordAndDeleteItsValues) {
  Driver driver(topology_of(RowColumns().quantile(&Row::real, &itself, 0.5), milliseconds(100)));
  Rng rng(testing::seed_of_run());
  std::vector<double> sorted;
  for (int i = 0; i < 2500; ++i) {
    const double value = static_cast<double>(rng.between(-2000, 3000)) * (i % 9 == 0 ? 1e-40 : 0.1);
    sorted.insert(std::ranges::upper_bound(sorted, value), value);
    ASSERT_TRUE(driver.pipe(kNumbers, kKey, value, 1).ok());
    ASSERT_EQ(driver.get(kRows, kKey).value_or(Row()).real, sorted[(sorted.size() - 1) / 2]) << i;
  }
  EXPECT_THAT(hex_text(driver.rows("rows-columns").at(0).value),
              HasSubstr("ffffffffffffffff0000000b09000000000000002a0000"));
  EXPECT_EQ(driver.rows("rows-quantile-columns").at(0).value.size(), 128U);
  ASSERT_TRUE(driver.pipe(kNumbers, 7, 0.0, 500).ok());
  EXPECT_TRUE(driver.rows("rows-quantile-columns").empty());
}

// A changelog record could hold 65,000 values. Each of the session's columns has a part of them.
TEST(Columns, HaveAQuantileOfMoreValuesThanARecordHolds) {
  const auto p95 = RowColumns().quantile(&Row::real, &itself, 0.95);
  NumberWorld world;
  world.add(shuffled_numbers(70'000));
  EXPECT_EQ(world.finish(Shape::kPlain, shaped(Shape::kPlain, p95)).real, 66'500);

  RowColumns many;
  for (int column = 0; column < 70; ++column) {
    many = many.quantile(&Row::real, &itself, 0.95);
  }
  const Topology topology = shaped(Shape::kSession, many);
  const std::vector<double> values = shuffled_numbers(1020);
  NumberWorld sessions;
  sessions.add(std::span(values).first(1010));
  sessions.process(topology);
  sessions.add(std::span(values).subspan(1010), 1020);
  EXPECT_EQ(sessions.finish(Shape::kSession, topology).real, 969);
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
           {none.approximate_quantile(kMember, &itself, 0.5, is_small), 2},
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
