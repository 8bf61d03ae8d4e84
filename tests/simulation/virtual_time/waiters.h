#pragma once

#include "tests/simulation/virtual_time/scheduler.h"

#include <climits>

// The threads of this process that wait for an object in its memory, such as a mutex.
namespace weir::virtual_time {

// Returns false if the time was `due` first.
bool wait_for(const void* object, Nanos due = kNever);
// Those that have waited longest go first. Returns their number.
int wake_waiters(const void* object, int count_max = INT_MAX);
// For a child process, which has none of its parent's threads.
void forget_waiters();

}  // namespace weir::virtual_time
