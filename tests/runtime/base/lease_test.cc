#include <weir/runtime/lease.h>
#include <weir/runtime/testing/manual_clock.h>

#include <gtest/gtest.h>

namespace weir::lease_test {
namespace {

using std::chrono::seconds;

TEST(Lease, CountsItsTermFromTheRequest) {
  testing::ManualClock clock;
  Lease lease(clock);
  EXPECT_FALSE(lease.is_held());
  const Lease::Moment asked_at = lease.now();
  clock.advance(seconds(4));
  lease.grant(asked_at, seconds(10));
  EXPECT_EQ(lease.remaining(), seconds(6));
  clock.advance(seconds(6));
  EXPECT_FALSE(lease.is_held());
}

TEST(Lease, EndsDuringASuspendThatOnlyTheWallClockSees) {
  testing::ManualClock clock;
  Lease lease(clock);
  lease.grant(lease.now(), seconds(10));
  clock.set_now(clock.now() + 10'000);
  EXPECT_FALSE(lease.is_held());
}

TEST(Lease, IsNotExtendedByAWallClockThatIsSetBack) {
  testing::ManualClock clock;
  Lease lease(clock);
  lease.grant(lease.now(), seconds(10));
  clock.set_now(clock.now() - 3'600'000);
  EXPECT_EQ(lease.remaining(), seconds(10));
  clock.advance(seconds(10));
  EXPECT_FALSE(lease.is_held());
}

TEST(Lease, AnUnlimitedTermLastsUntilItIsReplaced) {
  testing::ManualClock clock;
  Lease lease(clock);
  lease.grant(lease.now(), Duration::max());
  clock.advance(std::chrono::hours(24 * 1'000));
  EXPECT_TRUE(lease.is_held());
  lease.grant(lease.now(), Duration::zero());
  EXPECT_FALSE(lease.is_held());
}

}  // namespace
}  // namespace weir::lease_test
