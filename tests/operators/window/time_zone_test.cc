#include "operators/calendar/calendar.h"

#include <weir/operators/internal/time_zone.h>
#include <weir/operators/windows.h>
#include <weir/runtime/file_system.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace weir::internal::time_zone_test {
namespace {

// Written by `zic -b slim` of glibc 2.36 from the public-domain tz database.
std::string compact_file(const std::string& city) {
  return read_file(posix_file_system(), WEIR_TEST_DATA "/zoneinfo/" + city).value();
}

TEST(TimeZone, ReadsCompactFiles) {
  struct Midnight {
    const char* city;
    std::int64_t local;
    std::int64_t time;
  };
  // From Python's zoneinfo.
  for (const auto& [city, local, time] : {
           Midnight{"Petersburg", 1782864000, 1782878400},
           Midnight{"Petersburg", 1200355200, 1200373200},  // soon after its last transition
           Midnight{"Petersburg", 1773014400, 1773028800},
           Midnight{"Havana", 1699142400, 1699156800},  // the first of two
           Midnight{"Havana", 1699228800, 1699246800},
           Midnight{"Havana", 1710028800, 1710046800},  // skipped
           Midnight{"Lord_Howe", 1735689600, 1735650000},
           Midnight{"Lord_Howe", 1751328000, 1751290200},
       }) {
    const std::optional<TimeZone> zone = TimeZone::parse(compact_file(city));
    ASSERT_TRUE(zone.has_value()) << city;
    EXPECT_EQ(zone.value_or(TimeZone()).first_time_at(local), time) << city;
  }
}

TEST(TimeZone, RefusesTruncatedAndContradictoryFiles) {
  const std::string file = compact_file("Petersburg");
  for (std::size_t size = 0; size < file.size(); ++size) {
    EXPECT_FALSE(TimeZone::parse(file.substr(0, size)).has_value()) << size;
  }
  EXPECT_FALSE(TimeZone::parse(compact_file("Ojinaga")).has_value());
}

TEST(YearlyRule, CountsDaysWithAndWithoutTheLeapDay) {
  constexpr std::int64_t kLeapDayNoon = 1709208000;  // 2024-02-29
  const auto offset = [](const char* rule) {
    return YearlyRule::parse(rule).value_or(YearlyRule()).offset_at(kLeapDayNoon);
  };
  EXPECT_EQ(offset("AAA-1BBB,J60,J300"), 3600);
  EXPECT_EQ(offset("AAA-1BBB,59,300"), 7200);
  EXPECT_EQ(offset("EST5EDT,0/0,J365/25"), -4 * 3600);  // RFC 8536: daylight saving all year
  EXPECT_EQ(offset("<+0545>-5:45"), 20700);
  for (const char* malformed : {"", "CET", "CET-1CEST", "CET-1CEST,M13.1.0,M1.1.0", "<A-1"}) {
    EXPECT_FALSE(YearlyRule::parse(malformed).has_value()) << malformed;
  }
}

// Dates and weekdays repeat after 400 years.
constexpr std::int64_t kCycleSeconds = std::int64_t{146'097} * 86'400;

TEST(YearlyRule, AppliesToEveryTimestamp) {
  const YearlyRule rule = YearlyRule::parse("CET-1CEST,M3.5.0,M10.5.0/3").value_or(YearlyRule());
  for (const int cycles : {-730'000, -6, -1, 0, 77, 730'000}) {
    const std::int64_t change = 1711846800 + (cycles * kCycleSeconds);  // 2024-03-31T01:00Z
    EXPECT_EQ(rule.offset_at(change - 1), 3600) << cycles;
    EXPECT_EQ(rule.offset_at(change), 7200) << cycles;
  }
}

TEST(Calendar, ContinuesAfterTheYear32767) {
  struct Case {
    CalendarUnit unit;
    std::int64_t start;
    std::int64_t days;
  };
  for (const auto& [unit, start, days] : {
           Case{CalendarUnit::kWeek, 1708905600, 7},      // 2024-02-26
           Case{CalendarUnit::kMonth, 1706745600, 29},    // 2024-02-01
           Case{CalendarUnit::kQuarter, 1727740800, 92},  // 2024-10-01
           Case{CalendarUnit::kYear, 1704067200, 366},
       }) {
    for (const int cycles : {0, 77, 730'000}) {
      const Timestamp first = 1000 * (start + (cycles * kCycleSeconds));
      const Timestamp end = first + (days * 86'400'000);
      EXPECT_EQ(Calendar(unit, "UTC").period_of(first).end, end);
      EXPECT_EQ(Calendar(unit, "UTC").period_of(end - 1).start, first);
    }
  }
}

TEST(TimeZone, KnowsFixedOffsetsOfUpToADay) {
  EXPECT_EQ(TimeZone::load("Fixed/UTC+05:30:01").value_or(TimeZone()).offset_at(0), 19'801);
  EXPECT_EQ(TimeZone::load("Fixed/UTC-24:00:00").value_or(TimeZone()).offset_at(0), -86'400);
  for (const char* name :
       {"Fixed/UTC+24:00:01", "Fixed/UTC+05:30", "Fixed/UTC+0x:00:00", "Fixed/"}) {
    EXPECT_FALSE(TimeZone::load(name).has_value()) << name;
  }
}

TEST(TimeZone, AnUnknownNameMentionsTheLegacyPackage) {
  const Status valid = TimeWindows::calendar(CalendarUnit::kDay, "US/Nowhere", kNoGrace).validate();
  ASSERT_FALSE(valid.ok());
  EXPECT_THAT(valid.error().message(), ::testing::HasSubstr("tzdata-legacy"));
}

}  // namespace
}  // namespace weir::internal::time_zone_test
