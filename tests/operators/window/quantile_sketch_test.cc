#include "operators/aggregate/quantile_sketch.h"

#include "tests/support/size_of_run.h"

#include <weir/operators/internal/column_states.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/rng.h>
#include <weir/state/serde_text.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <numeric>
#include <set>
#include <span>
#include <vector>

namespace weir::internal::quantile_sketch_test {
namespace {

using Values = std::vector<double>;

// A state is four bytes of size and a sketch.
QuantileSketch sketch_in(ByteView state) {
  return QuantileSketch(state.substr(4));
}

std::string merged(ByteView a, ByteView b, Statistic statistic = Statistic::kApproximateQuantile) {
  std::string state;
  merge_state({statistic}, a, b, state);
  return state;
}

std::string state_of(std::span<const double> values,
                     Statistic statistic = Statistic::kApproximateQuantile) {
  if (values.size() == 1) {
    std::string state;
    append_state({statistic}, ColumnSample{values.front()}, {}, state);
    return state;
  }
  const std::size_t part = (values.size() / 3) + 1;
  return merged(state_of(values.first(part), statistic), state_of(values.subspan(part), statistic),
                statistic);
}

double percentile(const Values& sorted, std::size_t percent) {
  return sorted[std::max<std::size_t>(((percent * sorted.size()) + 99) / 100, 1) - 1];
}

void expect_promised_error(Values values) {
  const std::string state = state_of(values);
  std::string one_by_one;
  for (const double value : values) {
    one_by_one = merged(one_by_one, state_of({&value, 1}));
  }
  std::ranges::sort(values);
  ASSERT_TRUE(state == one_by_one && state == state_of(values));
  const bool is_exact = std::set(values.begin(), values.end()).size() <= 1000;
  for (std::size_t percent = 0; percent <= 100; ++percent) {
    const double exact = percentile(values, percent);
    const double scale = std::min(std::abs(exact), values.back() - values.front());
    ASSERT_NEAR(sketch_in(state).quantile(static_cast<double>(percent) / 100), exact,
                is_exact || percent % 100 == 0 ? 0 : scale / 100)
        << percent << "%";
  }
}

TEST(QuantileSketch, IsWithinOnePercentOfValueAndRangeInAnyOrder) {
  Rng rng(testing::seed_of_run());
  for (int round = 0; round < testing::rounds(40, 2000); ++round) {
    SCOPED_TRACE(round);
    Values values(static_cast<std::size_t>(rng.between(1, 4000)));
    const std::int64_t spread = rng.chance(1, 2) ? 0 : rng.between(0, 30);
    const double middle = rng.chance(1, 2) ? 0 : std::pow(-10.0, rng.between(0, 15));
    const double unit = std::pow(10.0, rng.between(-200, 200));
    for (double& value : values) {
      value = unit * (middle + std::ldexp(static_cast<double>(rng.between(-3000, 10'000)),
                                          static_cast<int>(rng.between(-spread, spread))));
    }
    expect_promised_error(values);
  }
}

TEST(QuantileSketch, SeparatesPricesAndPressures) {
  Values prices;
  Values pressures;
  for (int i = 0; i < 2000; ++i) {
    prices.push_back((10'000 + (i % 46)) / 100.0);
    pressures.push_back(1010 + (5 * std::sin(i)));
  }
  expect_promised_error(prices);
  expect_promised_error(pressures);
}

TEST(QuantileSketch, HasBounds) {
  Values values(50'001);
  std::iota(values.begin(), values.end(), 1e6);
  const std::span all(values);
  EXPECT_EQ(sketch_in(state_of(all.first(1000))).buckets(), 1000U);
  EXPECT_LE(sketch_in(state_of(all.first(1001))).buckets(), 512U);
  EXPECT_LE(sketch_in(state_of(all)).buckets(), 512U);
  EXPECT_EQ(sketch_in(state_of(all.first(50'000), Statistic::kQuantile)).quantile(0.5), 1'024'999);
  EXPECT_EQ(sketch_in(state_of(all, Statistic::kQuantile)).buckets(), 50'001U);
  // What release 0.7 has stored for quantile() stays a sketch.
  EXPECT_EQ(merged(state_of(all.first(2000)), state_of(all.subspan(2000), Statistic::kQuantile),
                   Statistic::kQuantile),
            state_of(all));
  std::ranges::transform(values, values.begin(), [](double x) { return std::pow(1.01, x - 1e6); });
  EXPECT_ANY_THROW(state_of(all));
}

TEST(QuantileSketch, HasTheDocumentedBytes) {
  EXPECT_EQ(hex_text(state_of(Values{1.5, -2, 1.5})),
            "00000038"
            "8000000000000003"
            "c000000000000000"
            "3ff8000000000000"
            "c0000000000000000000000000000001"
            "3ff80000000000000000000000000002");
  EXPECT_EQ(state_of(Values{0.0, -0.0}), state_of(Values{-0.0, 0.0}));
  Values extremes;
  for (int i = -1000; i <= 1000; ++i) {
    extremes.push_back(std::numeric_limits<double>::max() * (i / 1000.0));
  }
  expect_promised_error(extremes);
}

TEST(QuantileSketch, ContinuesOneOfRelease05) {
  Values values{1.5, -2, 1.503};
  const std::string old = state::value_bytes("bytes",
                                             "00000028"
                                             "0000000000000003"
                                             "c000000000000000"
                                             "3ff80c49ba5e353f"
                                             "4000000000000001"
                                             "bff8000000000002")
                              .value();
  EXPECT_EQ(sketch_in(merged(old, {})).quantile(0.5), 1.5);
  EXPECT_EQ(sketch_in(merged(old, old)).quantile(0.3), -2);
  EXPECT_EQ(sketch_in(merged(old, state_of(Values{1.1210, 1.1215}))).quantile(0.5), 1.1215);
  for (int i = 0; i < 2000; ++i) {
    values.push_back(1 + (i / 1999.0));
  }
  const std::string added = state_of(std::span(values).subspan(3));
  EXPECT_EQ(merged(old, added), merged(added, old));
  std::ranges::sort(values);
  EXPECT_NEAR(sketch_in(merged(old, added)).quantile(0.5), percentile(values, 50), 0.015);
}

}  // namespace
}  // namespace weir::internal::quantile_sketch_test
