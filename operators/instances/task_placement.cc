#include "operators/instances/task_placement.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

namespace weir::internal {
namespace {

class Placer {
 public:
  explicit Placer(const PlacementInput& input)
      : input_(input), placements_(input.tasks.size()), totals_(input.threads.size()) {
    for (std::size_t thread = 0; thread < input.threads.size(); ++thread) {
      if (!input.instances[input.threads[thread]].is_leaving) {
        takers_.push_back(thread);
      }
    }
  }

  std::vector<PlacedTask> place() && {
    // Stages with state choose first, so that the others even out the totals.
    std::map<std::pair<bool, std::size_t>, std::vector<std::size_t>> stages;
    for (std::size_t task = 0; task < input_.tasks.size(); ++task) {
      const PlacementInput::Task& given = input_.tasks[task];
      placements_[task] = {.owner = given.holder, .target = given.holder};
      stages[{!given.has_state, given.stage}].push_back(task);
    }
    for (const auto& [stage, tasks] : takers_.empty() ? decltype(stages)() : stages) {
      choose_targets(tasks, room_in(tasks));
      choose_owners(tasks);
    }
    return std::move(placements_);
  }

 private:
  // By thread. It is negative if the thread has too many tasks.
  using Room = std::vector<std::int64_t>;

  LocalState state_of(std::size_t task, std::size_t thread) const {
    const PlacementInput::Task& given = input_.tasks[task];
    const std::size_t instance = input_.threads[thread];
    const bool is_here = given.holder.has_value() && input_.threads[*given.holder] == instance;
    return !given.has_state || is_here ? LocalState::kCurrent
                                       : input_.instances[instance].states[task];
  }

  // How many more tasks of the stage each thread should have.
  Room room_in(const std::vector<std::size_t>& tasks) {
    Room room(input_.threads.size());
    for (const std::size_t task : tasks) {
      if (const std::optional<std::size_t> holder = input_.tasks[task].holder) {
        --room[*holder];
      }
    }
    const auto each = static_cast<std::int64_t>(tasks.size() / takers_.size());
    for (const std::size_t thread : takers_) {
      room[thread] += each;
    }
    std::vector<std::size_t> extras(input_.instances.size());
    std::vector<std::size_t> without = takers_;
    for (std::size_t left = tasks.size() % takers_.size(); left > 0; --left) {
      const auto next = std::ranges::min_element(without, {}, [&](std::size_t thread) {
        return std::tuple(totals_[thread], extras[input_.threads[thread]], room[thread] >= 0);
      });
      ++room[*next];
      ++totals_[*next];
      ++extras[input_.threads[*next]];
      without.erase(next);
    }
    return room;
  }

  // The thread with the most room among those that have at least this much of the task's state.
  std::optional<std::size_t> roomiest(std::size_t task, LocalState least, const Room& room) const {
    std::optional<std::size_t> best;
    for (const std::size_t thread : takers_) {
      if (room[thread] > (best.has_value() ? room[*best] : 0) && state_of(task, thread) >= least) {
        best = thread;
      }
    }
    return best;
  }

  // A warm-up makes its state stale at once, so the task keeps that target.
  void choose_targets(std::vector<std::size_t> tasks, Room room) {
    std::ranges::sort(tasks, {}, [this](std::size_t task) {
      return std::pair(input_.tasks[task].holder.has_value(), task);
    });
    for (const LocalState least : {LocalState::kCurrent, LocalState::kStale, LocalState::kNone}) {
      for (const std::size_t task : tasks) {
        const std::optional<std::size_t> holder = input_.tasks[task].holder;
        if (placements_[task].target != holder || (holder.has_value() && room[*holder] >= 0)) {
          continue;
        }
        if (const std::optional<std::size_t> target = roomiest(task, least, room)) {
          placements_[task].target = target;
          --room[*target];
          if (holder.has_value()) {
            ++room[*holder];
          }
        }
      }
    }
    WEIR_ASSERT(std::ranges::count(room, 0) == std::ssize(room));
  }

  void choose_owners(const std::vector<std::size_t>& tasks) {
    std::vector<std::int64_t> borrowed(input_.threads.size());
    for (const std::size_t task : tasks) {
      PlacedTask& placement = placements_[task];
      const std::optional<std::size_t> holder = input_.tasks[task].holder;
      WEIR_ASSERT(placement.target.has_value());
      const std::size_t target = *placement.target;
      if (state_of(task, target) == LocalState::kCurrent) {
        placement.owner = target;
        continue;
      }
      if (holder.has_value() && !input_.instances[input_.threads[*holder]].is_leaving) {
        continue;
      }
      const std::size_t best = *std::ranges::max_element(takers_, {}, [&](std::size_t thread) {
        return std::tuple(state_of(task, thread), thread == target, -borrowed[thread]);
      });
      if (!holder.has_value() || state_of(task, best) == LocalState::kCurrent) {
        placement.owner = best;
        ++borrowed[best];
      }
    }
  }

  const PlacementInput& input_;
  std::vector<PlacedTask> placements_;
  std::vector<std::size_t> takers_;  // the threads of instances that stay
  std::vector<std::size_t> totals_;  // by thread: stages in which it has one task more than others
};

}  // namespace

std::vector<PlacedTask> place_tasks(const PlacementInput& input) {
  return Placer(input).place();
}

}  // namespace weir::internal
