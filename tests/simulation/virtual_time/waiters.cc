#include "tests/simulation/virtual_time/waiters.h"

#include "tests/simulation/virtual_time/turn.h"

#include <algorithm>
#include <array>
#include <span>

namespace weir::virtual_time {
namespace {

struct Waiter {
  const void* object;
  int thread;
};

std::array<Waiter, Scheduler::kThreadsMax> waiters;
std::size_t waiter_count = 0;

std::span<Waiter> all_waiters() {
  return std::span(waiters).first(waiter_count);
}

void remove(Waiter& waiter) {
  std::copy(&waiter + 1, waiters.data() + waiter_count--, &waiter);
}

}  // namespace

bool wait_for(const void* object, Nanos due) {
  waiters[waiter_count++] = {object, this_thread()};
  for (;;) {
    wait_until(due);
    const auto own = std::ranges::find(all_waiters(), this_thread(), &Waiter::thread);
    if (own == all_waiters().end()) {
      return true;
    }
    if (now() >= due) {
      remove(*own);
      return false;
    }
  }
}

int wake_waiters(const void* object, int count_max) {
  int count = 0;
  for (std::size_t index = 0; index < waiter_count && count < count_max;) {
    if (waiters[index].object == object) {
      scheduler().wake(waiters[index].thread);
      remove(waiters[index]);
      ++count;
    } else {
      ++index;
    }
  }
  return count;
}

void forget_waiters() {
  waiter_count = 0;
}

}  // namespace weir::virtual_time
