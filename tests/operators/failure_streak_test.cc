#include "operators/app/failure_streak.h"

#include <gtest/gtest.h>

namespace weir::internal::failure_streak_test {
namespace {

using std::chrono::minutes;

int failures_until_timeout(FailureStreak& streak, Duration gap, Duration timeout) {
  int count = 1;
  for (MonotonicTime now{}; !streak.add(now, timeout); now += gap) {
    ++count;
  }
  streak.end();
  return count;
}

TEST(FailureStreak, CountsRetriesButLittleOfAPause) {
  FailureStreak streak;
  EXPECT_EQ(failures_until_timeout(streak, minutes(1), minutes(0)), 1);
  EXPECT_EQ(failures_until_timeout(streak, minutes(1), minutes(5)), 6);
  EXPECT_EQ(failures_until_timeout(streak, std::chrono::hours(24), minutes(5)), 11);
  EXPECT_EQ(failures_until_timeout(streak, minutes(10), minutes(200)), 21);
}

}  // namespace
}  // namespace weir::internal::failure_streak_test
