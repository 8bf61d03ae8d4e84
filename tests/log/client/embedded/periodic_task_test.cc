#include "log/client/embedded/periodic_task.h"

#include <weir/runtime/testing/manual_executor.h>

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <thread>
#include <utility>

namespace weir::log::periodic_task_test {
namespace {

using std::chrono::hours;
using std::chrono::seconds;

struct PeriodicTaskTest : ::testing::Test {
  int runs_after(Duration time) {
    clock.advance(time);
    executor.run_ready();
    return runs;
  }

  testing::ManualClock clock;
  testing::ManualExecutor executor{clock};
  int runs = 0;
  bool wakes_itself = false;
  PeriodicTask task{[this]() -> Duration {
    ++runs;
    if (std::exchange(wakes_itself, false)) {
      task.wake();
    }
    return seconds(10);
  }};
};

TEST_F(PeriodicTaskTest, WaitsAsLongAsEachRunSays) {
  task.start(executor, seconds(3));
  EXPECT_EQ(runs_after(seconds(2)), 0);
  EXPECT_EQ(runs_after(seconds(1)), 1);
  EXPECT_EQ(runs_after(seconds(9)), 1);
  EXPECT_EQ(runs_after(seconds(1)), 2);
}

TEST_F(PeriodicTaskTest, WakeUpsReplaceThePendingTimer) {
  task.start(executor, seconds(3));
  task.wake();
  task.wake();
  EXPECT_EQ(runs_after(seconds(0)), 1);
  EXPECT_EQ(runs_after(seconds(9)), 1);
}

TEST_F(PeriodicTaskTest, KeepsAWakeUpThatArrivesAfterTheDelayWasComputed) {
  wakes_itself = true;
  task.start(executor, seconds(0));
  EXPECT_EQ(runs_after(seconds(0)), 2);
}

TEST_F(PeriodicTaskTest, KeepsAWakeUpThatArrivesBeforeTheStart) {
  task.wake();
  task.start(executor, hours(1));
  EXPECT_EQ(runs_after(seconds(0)), 1);
}

TEST_F(PeriodicTaskTest, DoesNotRunAfterStop) {
  task.start(executor, seconds(0));
  task.stop();
  task.wake();
  EXPECT_EQ(runs_after(hours(1)), 0);
}

TEST(PeriodicTask, LosesNoWakeUpFromAnotherThread) {
  const auto executor = make_asio_executor(2);
  std::atomic<int> requested = 0;
  std::atomic<int> seen = 0;
  PeriodicTask task([&]() -> Duration {
    seen = requested.load();
    return hours(1);
  });
  task.start(*executor, hours(1));
  const auto deadline = std::chrono::steady_clock::now() + seconds(120);
  for (int round = 1; round <= 200; ++round) {
    requested = round;
    task.wake();
    while (seen != round) {
      ASSERT_LT(std::chrono::steady_clock::now(), deadline) << "round " << round;
      std::this_thread::yield();
    }
  }
}

}  // namespace
}  // namespace weir::log::periodic_task_test
