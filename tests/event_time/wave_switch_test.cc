#include "operators/app/wave_switch.h"

#include <gtest/gtest.h>

#include <chrono>
#include <vector>

namespace weir::test::wave_switch_test {
namespace {

using internal::WaveSwitch;
using Route = WaveSwitch::Route;
using Ms = std::chrono::milliseconds;

MonotonicTime at(std::int64_t ms) {
  return MonotonicTime() + std::chrono::hours(1) + Ms(ms);
}

WaveSwitch in_memory() {
  WaveSwitch waves;
  waves.next({.owns_all = true}, at(0));
  waves.next({.owns_all = true, .are_topics_empty = true}, at(0));
  return waves;
}

TEST(WaveSwitch, UsesMemoryOnlyWithAllTasksAndAfterTheTopicsWereDrained) {
  WaveSwitch waves;
  EXPECT_EQ(waves.next({.are_topics_empty = true}, at(0)), Route::kTopics);
  EXPECT_EQ(waves.next({.owns_all = true, .are_topics_empty = true}, at(0)), Route::kDraining);
  EXPECT_EQ(waves.next({.owns_all = true}, at(1)), Route::kDraining);
  EXPECT_EQ(waves.next({.owns_all = true, .are_topics_empty = true}, at(2)), Route::kMemory);
  EXPECT_EQ(waves.next({}, at(3)), Route::kTopics);
}

TEST(WaveSwitch, StaysInMemoryWhileItIsIdleOrMakesProgress) {
  WaveSwitch waves = in_memory();
  EXPECT_EQ(waves.next({.owns_all = true}, at(60'000)), Route::kMemory);
  EXPECT_EQ(waves.next({.owns_all = true, .progress = 1, .is_waiting = true}, at(70'000)),
            Route::kMemory);
  EXPECT_EQ(waves.next({.owns_all = true, .progress = 1, .is_waiting = true}, at(70'499)),
            Route::kMemory);
  EXPECT_EQ(waves.next({.owns_all = true, .progress = 1, .is_waiting = true}, at(70'500)),
            Route::kTopics);
}

// The idle time before it may have been one long wait for records.
TEST(WaveSwitch, DoesNotCountIdleTimeAsAStall) {
  WaveSwitch waves = in_memory();
  EXPECT_EQ(waves.next({.owns_all = true, .is_waiting = true}, at(60'000)), Route::kMemory);
}

TEST(WaveSwitch, DrainsAtOnceAfterACommitHasUsedTheTopics) {
  WaveSwitch waves = in_memory();
  waves.leave_memory(at(5));
  EXPECT_EQ(waves.route(), Route::kTopics);
  EXPECT_EQ(waves.next({.owns_all = true}, at(5)), Route::kDraining);
}

TEST(WaveSwitch, EndsADrainThatMakesProgressForTooLong) {
  WaveSwitch waves;
  for (std::int64_t ms = 0; ms < 2000; ms += 100) {
    EXPECT_EQ(waves.next({.owns_all = true, .progress = static_cast<std::uint64_t>(ms)}, at(ms)),
              Route::kDraining);
  }
  EXPECT_EQ(waves.next({.owns_all = true, .progress = 2000}, at(2000)), Route::kTopics);
}

TEST(WaveSwitch, RestsAfterARefusedRecord) {
  WaveSwitch waves = in_memory();
  EXPECT_EQ(waves.next({.owns_all = true, .has_refused = true}, at(10)), Route::kTopics);
  EXPECT_EQ(waves.next({.owns_all = true}, at(1009)), Route::kTopics);
  EXPECT_EQ(waves.next({.owns_all = true}, at(1010)), Route::kDraining);
}

TEST(WaveSwitch, TriesLessOftenWhileTheTopicsCannotBeDrained) {
  WaveSwitch waves;
  std::vector<std::int64_t> rests;
  std::int64_t since = 0;
  for (std::int64_t ms = 0; rests.size() < 9; ms += 100) {
    const Route before = waves.route();
    if (waves.next({.owns_all = true}, at(ms)) != before) {
      if (before == Route::kTopics) {
        rests.push_back((ms - since) / 1000);
      }
      since = ms;
    }
  }
  EXPECT_EQ(rests, (std::vector<std::int64_t>{0, 1, 2, 4, 8, 16, 32, 64, 64}));
}

}  // namespace
}  // namespace weir::test::wave_switch_test
