#include <weir/runtime/timestamp_bounds.h>

#include <gtest/gtest.h>

namespace weir::timestamp_bounds_test {
namespace {

bool takes(const TimestampBounds& bounds, Timestamp time, Timestamp written_by = 1'000) {
  return bounds.check("chat", time, 1'000, written_by).ok();
}

TEST(TimestampBounds, TakeWhatLiesWithinThem) {
  const TimestampBounds bounds{.before_max_ms = 100, .after_max_ms = 10};
  EXPECT_FALSE(takes(bounds, 899));
  EXPECT_TRUE(takes(bounds, 900));
  EXPECT_TRUE(takes(bounds, 1'010));
  EXPECT_FALSE(takes(bounds, 1'011));
  EXPECT_TRUE(takes(bounds, kNoTimestamp));
}

// It would be too old by the time its batch is written.
TEST(TimestampBounds, CountTheTimeUntilARecordIsWritten) {
  const TimestampBounds bounds{.before_max_ms = 100, .after_max_ms = 10};
  EXPECT_FALSE(takes(bounds, 904, 1'005));
  EXPECT_TRUE(takes(bounds, 905, 1'005));
  EXPECT_FALSE(takes(bounds, 1'011, 1'005));
}

TEST(TimestampBounds, TakeAnyTimeWhenTheyAreOpen) {
  EXPECT_TRUE(takes({}, 0));
  EXPECT_TRUE(takes({}, INT64_MAX));
}

}  // namespace
}  // namespace weir::timestamp_bounds_test
