#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace weir::internal {

// What an instance has of a task's stores.
enum class LocalState : std::uint8_t {
  kNone,
  kStale,    // a checkpoint, or a standby that is still catching up
  kCurrent,  // a standby that could take over within about a second
};

// Threads, instances and tasks are named by their indexes.
struct PlacementInput {
  struct Task {
    std::size_t stage = 0;  // its sub-topology
    bool has_state = false;
    std::optional<std::size_t> holder = {};  // the thread that has it now
  };
  struct Instance {
    bool is_leaving = false;
    std::vector<LocalState> states = {};  // by task
  };

  std::vector<Task> tasks;
  std::vector<Instance> instances;
  std::vector<std::size_t> threads;  // the instance of each
};

struct PlacedTask {
  std::optional<std::size_t> owner;   // the thread that should have the task now
  std::optional<std::size_t> target;  // the one that gets it as soon as its state is current
};

// Places each task (docs/adr/0062-task-placement.md). Pure.
//
// The targets of any two threads differ by at most one task, in each stage and in all, and as few
// tasks as possible have another target than their holder. A task with state stays with its holder
// until another instance is current. One without a holder goes where the most state is. If all
// instances are leaving, nothing moves.
std::vector<PlacedTask> place_tasks(const PlacementInput& input);

}  // namespace weir::internal
