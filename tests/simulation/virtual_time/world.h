#pragma once

#include "tests/simulation/virtual_time/network.h"
#include "tests/simulation/virtual_time/scheduler.h"

#include <array>
#include <atomic>
#include <climits>
#include <cstdint>

namespace weir::virtual_time {

// The variable that names the supervisor, whose descriptor kWorldDescriptor is the World.
inline constexpr const char* kSupervisorVariable = "WEIR_VIRTUAL_TIME";
inline constexpr int kWorldDescriptor = 100;

// What all processes of a run share. It starts as zeros in shared memory, so its parts have no
// constructors and no pointers.
//
// Threading: only the thread that has the turn uses it, or the supervisor while none has it.
struct World {
  int supervisor;
  Nanos sync_time_max;
  std::array<char, PATH_MAX> full_folder;  // no file below it can grow; empty: none
  std::atomic<std::uint64_t> deletions;    // the supervisor reads it at any time
  Scheduler scheduler;
  Network network;
};

}  // namespace weir::virtual_time
