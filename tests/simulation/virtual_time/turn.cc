#include "tests/simulation/virtual_time/turn.h"

#include "tests/simulation/virtual_time/replace.h"

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

namespace weir::virtual_time {
namespace {

void handle_signals() {
  std::uint64_t& pending = scheduler().process(this_process()).pending_signals;
  if (pending == 0) {
    return;
  }
  sigset_t blocked;
  ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
  for (int signal = 1; signal < 64; ++signal) {
    const std::uint64_t bit = std::uint64_t{1} << signal;
    if ((pending & bit) != 0 && ::sigismember(&blocked, signal) == 0) {
      pending &= ~bit;
      std::raise(signal);
    }
  }
}

}  // namespace

World* join_run() {
  const char* supervisor = std::getenv(kSupervisorVariable);  // NOLINT(concurrency-mt-unsafe)
  if (supervisor == nullptr) {
    fail_run("the library was loaded without its supervisor; use the program virtual_time");
  }
  std::array<char, 64> path{};
  std::snprintf(path.data(), path.size(), "/proc/%ld/fd/%d", std::strtol(supervisor, nullptr, 10),
                kWorldDescriptor);
  const int file = WEIR_REAL(open)(path.data(), O_RDWR);
  void* memory = ::mmap(nullptr, sizeof(World), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (memory == MAP_FAILED) {
    fail_run("cannot map the memory of the supervisor");
  }
  WEIR_REAL(close)(file);
  return static_cast<World*>(memory);
}

void wait_until(Nanos due) {
  const int error = errno;
  const int thread = this_thread();
  scheduler().suspend(due);
  if (scheduler().give_turn()) {
    scheduler().await_turn(thread);
  }
  handle_signals();
  errno = error;
}

void sleep_until(Nanos due) {
  do {
    wait_until(due);
  } while (now() < due);
}

void wait_to_look_again(Nanos began, Nanos due) {
  wait_until(
      std::min(due, now() + std::clamp((now() - began) / 2, kMillisecond, 100 * kMillisecond)));
}

// The first process drives the run. What it computes must not change the schedule.
void maybe_yield() {
  if (this_process() != kFirstProcess && scheduler().is_preempted()) {
    sleep_until(now() + scheduler().draw_stall());
  }
}

Nanos length_of(const timespec& time) {
  return (std::min(time.tv_sec, kNever / 2 / kSecond) * kSecond) + time.tv_nsec;
}

Nanos deadline_of(const timespec* time) {
  if (time == nullptr) {
    return kNever;
  }
  const Nanos value = length_of(*time);
  return value > kWallClockOffset / 2 ? value - kWallClockOffset : value;
}

}  // namespace weir::virtual_time
