#pragma once

#include "tests/simulation/virtual_time/world.h"

#include <ctime>

// How a thread of a simulated process takes turns.
namespace weir::virtual_time {

// A program starts while its process has the turn, and joins the run at its first call.
World* join_run();
inline World& world() {
  static World* joined = nullptr;
  if (joined == nullptr) {
    joined = join_run();
  }
  return *joined;
}
inline Scheduler& scheduler() {
  return world().scheduler;
}
inline Network& network() {
  return world().network;
}
inline Nanos now() {
  return scheduler().now();
}
inline int this_thread() {
  return scheduler().running();
}
inline int this_process() {
  return scheduler().process_of(this_thread());
}

// Lets other threads run until this one is woken or the time is `due`, then handles signals. It can
// also return for no reason.
void wait_until(Nanos due);
void sleep_until(Nanos due);
// For a wait that nothing wakes: lets other threads run for longer, the longer it has lasted.
void wait_to_look_again(Nanos began, Nanos due);
// A point at which a thread can lose its turn.
void maybe_yield();

// The wall clock is ahead of the monotonic clock by this: a run begins in 2023.
inline constexpr Nanos kWallClockOffset = 1'700'100'000 * kSecond;

Nanos length_of(const timespec& time);
// Takes a time of either clock, or null for none.
Nanos deadline_of(const timespec* time);
inline timespec timespec_of(Nanos time) {
  return {time / kSecond, time % kSecond};
}

}  // namespace weir::virtual_time
