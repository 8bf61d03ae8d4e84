#include "operators/instances/task_placement.h"

#include "tests/support/size_of_run.h"

#include <weir/runtime/rng.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <vector>

namespace weir::internal::task_placement_test {
namespace {

using ::testing::Each;
using ::testing::ElementsAre;
using Threads = std::vector<std::optional<std::size_t>>;

// One stage with state, and one thread in each instance.
PlacementInput stage_of(const Threads& holders, std::size_t instances) {
  PlacementInput input;
  for (const std::optional<std::size_t> holder : holders) {
    input.tasks.push_back({.stage = 0, .has_state = true, .holder = holder});
  }
  for (std::size_t i = 0; i < instances; ++i) {
    input.instances.push_back({.states = std::vector(holders.size(), LocalState::kNone)});
    input.threads.push_back(i);
  }
  return input;
}

Threads placed(const PlacementInput& input, std::optional<std::size_t> PlacedTask::* which) {
  Threads threads;
  for (const PlacedTask& place : place_tasks(input)) {
    threads.push_back(place.*which);
  }
  return threads;
}

TEST(TaskPlacement, ATaskWithStateMovesOnlyWhenItsTargetIsCurrent) {
  PlacementInput input = stage_of({0, 0, 0, 0}, 2);
  EXPECT_THAT(placed(input, &PlacedTask::target), ElementsAre(1, 1, 0, 0));
  EXPECT_THAT(placed(input, &PlacedTask::owner), Each(0));

  input.instances[1].states = {LocalState::kStale, LocalState::kCurrent, {}, {}};
  EXPECT_THAT(placed(input, &PlacedTask::owner), ElementsAre(0, 1, 0, 0));
}

TEST(TaskPlacement, ATaskWithoutStateMovesAtOnce) {
  PlacementInput input = stage_of({0, 0}, 2);
  input.tasks[0].has_state = input.tasks[1].has_state = false;
  EXPECT_THAT(placed(input, &PlacedTask::owner), ElementsAre(1, 0));
}

TEST(TaskPlacement, AReturningInstanceGetsTheTasksWhoseCheckpointsItHas) {
  PlacementInput input = stage_of({0, 0, 0, 0}, 2);
  input.instances[1].states = {{}, LocalState::kStale, {}, LocalState::kStale};
  EXPECT_THAT(placed(input, &PlacedTask::target), ElementsAre(0, 1, 0, 1));
}

TEST(TaskPlacement, AStandbyTakesOverEvenIfItHasNoRoom) {
  PlacementInput input = stage_of({0, 1, std::nullopt, std::nullopt}, 2);
  input.instances[0].states = {{}, {}, LocalState::kCurrent, LocalState::kCurrent};
  EXPECT_THAT(placed(input, &PlacedTask::owner), ElementsAre(0, 1, 0, 0));
  EXPECT_THAT(placed(input, &PlacedTask::target), ElementsAre(0, 1, 0, 1));
}

TEST(TaskPlacement, ALeavingInstanceKeepsATaskUntilAnotherIsCurrent) {
  PlacementInput input = stage_of({0, 0, 1, 2}, 3);
  input.instances[0].is_leaving = true;
  input.instances[2].states[0] = LocalState::kCurrent;
  EXPECT_THAT(placed(input, &PlacedTask::owner), ElementsAre(2, 0, 1, 2));
  EXPECT_THAT(placed(input, &PlacedTask::target), ElementsAre(2, 1, 1, 2));
}

TEST(TaskPlacement, NothingMovesIfAllAreLeaving) {
  PlacementInput input = stage_of({0, 0, std::nullopt}, 2);
  input.instances[0].is_leaving = input.instances[1].is_leaving = true;
  EXPECT_THAT(placed(input, &PlacedTask::owner), ElementsAre(0, 0, std::nullopt));
}

PlacementInput random_input(Rng& rng) {
  PlacementInput input;
  input.instances.resize(1 + rng.below(6));
  for (std::size_t i = 0; i < input.instances.size(); ++i) {
    input.threads.insert(input.threads.end(), 1 + rng.below(3), i);
    input.instances[i].is_leaving = i > 0 && rng.chance(1, 5);
  }
  for (std::size_t stage = rng.below(4); stage < 4; ++stage) {
    const bool has_state = rng.chance(2, 3);
    for (std::size_t task = rng.below(20); task < 20; ++task) {
      const std::size_t thread = rng.below(input.threads.size());
      input.tasks.push_back({.stage = stage,
                             .has_state = has_state,
                             .holder = rng.chance(1, 5) ? std::nullopt : std::optional(thread)});
      for (PlacementInput::Instance& instance : input.instances) {
        instance.states.push_back(rng.chance(1, 6) ? LocalState::kStale : LocalState::kNone);
      }
    }
  }
  return input;
}

// Takes the next step of one of the moves. Returns false if there is none.
bool advance(PlacementInput& input, Rng& rng) {
  const std::vector<PlacedTask> places = place_tasks(input);
  std::vector<std::size_t> moving;
  for (std::size_t i = 0; i < places.size(); ++i) {
    if (input.tasks[i].holder != places[i].target) {
      moving.push_back(i);
    }
  }
  if (moving.empty()) {
    return false;
  }
  const std::size_t i = moving[rng.below(moving.size())];
  std::optional<std::size_t>& holder = input.tasks[i].holder;
  const auto state_at = [&](std::optional<std::size_t> thread) -> LocalState& {
    return input.instances[input.threads[thread.value_or(0)]].states[i];
  };
  if (!holder.has_value()) {
    holder = places[i].owner;
  } else if (holder != places[i].owner) {
    LocalState& left = state_at(std::exchange(holder, std::nullopt));
    left = std::max(left, LocalState::kStale);
  } else {
    LocalState& warming = state_at(places[i].target);
    warming = warming == LocalState::kNone ? LocalState::kStale : LocalState::kCurrent;
  }
  return true;
}

void expect_even(const PlacementInput& input) {
  constexpr std::size_t kAllStages = 99;
  std::map<std::size_t, std::map<std::size_t, int>> counts;  // by stage and thread
  for (const PlacementInput::Task& task : input.tasks) {
    ++counts[task.stage][task.holder.value_or(0)];
    ++counts[kAllStages][task.holder.value_or(0)];
  }
  for (auto& [stage, by_thread] : counts) {
    std::vector<int> staying;
    for (std::size_t thread = 0; thread < input.threads.size(); ++thread) {
      if (input.instances[input.threads[thread]].is_leaving) {
        EXPECT_EQ(by_thread[thread], 0);
      } else {
        staying.push_back(by_thread[thread]);
      }
    }
    EXPECT_LE(std::ranges::max(staying) - std::ranges::min(staying), 1) << "stage " << stage;
  }
}

TEST(TaskPlacement, MovesInAnyOrderEndWithEveryStageSpreadEvenly) {
  for (int round = 0; round < testing::rounds(60, 5000); ++round) {
    SCOPED_TRACE(round);
    Rng rng(static_cast<std::uint64_t>(round));
    PlacementInput input = random_input(rng);
    // A move has four steps, and a task may first go to the instance that has its state.
    for (std::size_t steps = 0; advance(input, rng); ++steps) {
      ASSERT_LT(steps, 8 * input.tasks.size());
    }
    expect_even(input);
  }
}

}  // namespace
}  // namespace weir::internal::task_placement_test
