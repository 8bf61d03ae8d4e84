#include "apps/lib/report/time_series.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace weir::report::time_series_test {
namespace {

using Points = std::vector<SeriesPoint>;

TEST(TimeSeries, KeepsAShortSeriesWholeAndInTimeOrder) {
  TimeSeries series;
  for (const SeriesPoint& point : Points{{30, 3}, {10, 1}, {30, -3}, {20, 2}}) {
    series.add(point);
  }
  EXPECT_EQ(series.points(), (Points{{10, 1}, {20, 2}, {30, 3}, {30, -3}}));
}

TEST(TimeSeries, ReplacesAndRemovesWindowsAndTellsSessionsApartByTheirEnd) {
  TimeSeries series;
  series.update(10, 15, 1);
  series.update(10, 18, 2);
  series.update(10, 15, std::nullopt);
  series.update(40, 40, 7);
  series.update(40, 40, 5);
  EXPECT_EQ(series.points(), (Points{{10, 2}, {40, 5}}));
  EXPECT_EQ(series.size(), 2U);
}

TEST(TimeSeries, ALongSeriesKeepsEveryIsolatedPeakInAnyOrder) {
  constexpr std::int64_t kCount = 30'011;  // a prime, so each stride visits every time
  const auto value_at = [](std::int64_t i) {
    const std::int64_t peak = i % 2000 == 7 ? 100 + i : -100 - i;
    return static_cast<double>(i % 1000 == 7 ? peak : i % 13);
  };
  for (const std::int64_t stride : {std::int64_t{1}, kCount - 1, std::int64_t{7919}}) {
    TimeSeries series;
    for (std::int64_t n = 0; n < kCount; ++n) {
      const std::int64_t i = n * stride % kCount;
      series.add({i * 1000, value_at(i)});
    }
    const Points points = series.points();
    EXPECT_EQ(series.size(), std::uint64_t{kCount});
    EXPECT_LE(points.size(), TimeSeries::kPointsMax);
    EXPECT_GE(points.size(), TimeSeries::kPointsMax / 3);
    EXPECT_TRUE(std::ranges::is_sorted(points, {}, &SeriesPoint::time));
    for (const SeriesPoint& point : points) {
      EXPECT_EQ(point.value, value_at(point.time / 1000));
    }
    for (std::int64_t i = 7; i < kCount; i += 1000) {
      EXPECT_EQ(std::ranges::count(points, SeriesPoint{i * 1000, value_at(i)}), 1) << i;
    }
  }
}

TEST(TimeSeries, AReplacedValueIsNoPeakAndAnUpdateBehindTheReductionIsCounted) {
  TimeSeries series;
  for (Timestamp start = 0; start < Timestamp{TimeSeries::kExactMax} + 5000; ++start) {
    series.update(start, 0, 1);
    series.update(start, 0, 50);
  }
  for (const SeriesPoint& point : series.points()) {
    EXPECT_EQ(point.value, 50);
  }
  EXPECT_EQ(series.late_updates(), 0U);
  series.update(3, 0, 60);
  EXPECT_EQ(series.late_updates(), 1U);
  EXPECT_EQ(std::ranges::count(series.points(), SeriesPoint{3, 60}), 1);
}

}  // namespace
}  // namespace weir::report::time_series_test
