#include "operators/app/supervisor.h"

#include <gtest/gtest.h>

#include <chrono>

namespace weir::internal::supervisor_test {
namespace {

using std::chrono::seconds;

constexpr MonotonicTime kStart(std::chrono::hours(1));

// Slot 0 is a stream thread, 1 is lanes and 2 is the watcher.
Supervisor running_supervisor() {
  Supervisor supervisor;
  supervisor.open(1, 1, false);
  supervisor.assign({{}, {}, {}}, {});
  for (std::size_t slot = 0; slot < 3; ++slot) {
    supervisor.running(slot, 1);
  }
  return supervisor;
}

TEST(Supervisor, AssignsAgainOnlyWhenAllThreadsHaveLetGo) {
  Supervisor supervisor = running_supervisor();
  EXPECT_EQ(supervisor.state(), AppState::kRunning);

  EXPECT_TRUE(supervisor.request_rebalance());
  EXPECT_FALSE(supervisor.request_rebalance());
  EXPECT_EQ(supervisor.state(), AppState::kRebalancing);
  EXPECT_FALSE(supervisor.directive(0, 1, kStart).assignment.has_value());
  supervisor.released(0, 2);
  supervisor.released(1, 2);
  EXPECT_EQ(supervisor.begin_duty(kStart), Supervisor::Duty::kCheckTopics);
  supervisor.released(2, 2);
  EXPECT_EQ(supervisor.begin_duty(kStart), Supervisor::Duty::kNone);
  supervisor.end_duty();

  EXPECT_EQ(supervisor.begin_duty(kStart), Supervisor::Duty::kAssign);
  supervisor.assign({{}, {}, {}}, {});
  EXPECT_TRUE(supervisor.directive(0, 1, kStart).assignment.has_value());
  EXPECT_EQ(supervisor.rebalances(), 1U);
}

TEST(Supervisor, TasksOutlastTheLanesAndTheHandOver) {
  Supervisor supervisor = running_supervisor();
  supervisor.hand_over_until(kStart + seconds(5), kStart);
  supervisor.request_stop(false, kStart + seconds(100), kStart);
  EXPECT_TRUE(supervisor.directive(1, 1, kStart).stop);
  supervisor.stopped(1, {});

  supervisor.hand_over_until(kStart + seconds(9), kStart + seconds(4));
  EXPECT_FALSE(supervisor.directive(0, 1, kStart + seconds(8)).stop);
  supervisor.hand_over_until(kStart + seconds(15), kStart + seconds(10));
  EXPECT_TRUE(supervisor.directive(0, 1, kStart + seconds(10)).stop);
}

TEST(Supervisor, ThreadsThatAwaitAnAssignmentHaveNothingToHandOver) {
  for (const bool is_stop_first : {false, true}) {
    Supervisor supervisor = running_supervisor();
    if (!is_stop_first) {
      supervisor.request_rebalance();
    }
    supervisor.hand_over_until(kStart + seconds(5), kStart);
    supervisor.request_stop(false, kStart + seconds(100), kStart);
    supervisor.stopped(1, {});
    EXPECT_EQ(supervisor.request_rebalance(), is_stop_first);

    supervisor.hand_over_until(kStart + seconds(6), kStart + seconds(1));
    EXPECT_TRUE(supervisor.directive(0, 1, kStart + seconds(1)).stop) << is_stop_first;
  }
}

TEST(Supervisor, AHandOverLeavesTimeForTheLastCommit) {
  Supervisor supervisor = running_supervisor();
  supervisor.hand_over_until(MonotonicTime::max(), kStart);
  supervisor.request_stop(false, kStart + seconds(100), kStart);
  EXPECT_FALSE(supervisor.tasks_stop(kStart + seconds(69)));
  EXPECT_TRUE(supervisor.tasks_stop(kStart + seconds(70)));

  supervisor.request_stop(true, kStart + seconds(100), kStart);
  EXPECT_TRUE(supervisor.tasks_stop(kStart));
}

}  // namespace
}  // namespace weir::internal::supervisor_test
