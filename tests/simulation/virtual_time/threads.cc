// The start and the end of threads.
#include "tests/simulation/virtual_time/replace.h"
#include "tests/simulation/virtual_time/turn.h"
#include "tests/simulation/virtual_time/waiters.h"

#include <algorithm>
#include <array>
#include <climits>
#include <pthread.h>
#include <threads.h>
#include <unistd.h>

namespace weir::virtual_time {
namespace {

struct Start {
  void* (*function)(void*);
  void* argument;
  pthread_t handle;  // 0 once it has ended
  int thread;
  int destructor_rounds;
};

std::array<Start, Scheduler::kThreadsMax> starts;

void end_thread(void* own);

pthread_key_t end_key() {
  static const pthread_key_t created = [] {
    pthread_key_t key = 0;
    ::pthread_key_create(&key, end_thread);
    return key;
  }();
  return created;
}

// The destructors of other thread-specific values may take locks, so this waits for the last round.
void end_thread(void* own) {
  Start& start = *static_cast<Start*>(own);
  if (++start.destructor_rounds < PTHREAD_DESTRUCTOR_ITERATIONS) {
    ::pthread_setspecific(end_key(), own);
    return;
  }
  start.handle = 0;
  wake_waiters(own);
  scheduler().end_thread(start.thread, ::gettid());
  scheduler().give_turn();
}

void* run_thread(void* own) {
  const Start& start = *static_cast<Start*>(own);
  scheduler().await_turn(start.thread);
  ::pthread_setspecific(end_key(), own);
  return start.function(start.argument);
}

}  // namespace

WEIR_REPLACE(int, pthread_create, pthread_t* handle, const pthread_attr_t* attributes,
             void* (*function)(void*), void* argument) {
  const int thread = scheduler().add_thread(this_process());
  Start& start = starts[static_cast<std::size_t>(thread)] = {function, argument, 0, thread, 0};
  if (WEIR_REAL(pthread_create)(handle, attributes, run_thread, &start) != 0) {
    fail_run("cannot start a thread");
  }
  start.handle = *handle;
  scheduler().wake(thread);
  return 0;
}

WEIR_REPLACE(int, pthread_join, pthread_t handle, void** result) {
  if (const auto* start = std::ranges::find(starts, handle, &Start::handle);
      start != starts.end()) {
    wait_for(start);
  }
  return WEIR_REAL(pthread_join)(handle, result);
}

// The function returns an int, which is passed in the same register as a pointer.
WEIR_REPLACE(int, thrd_create, pthread_t* handle, void* (*function)(void*), void* argument) {
  return replaced_pthread_create(handle, nullptr, function, argument);
}

WEIR_REPLACE(int, thrd_join, pthread_t handle, int* code) {
  void* result = nullptr;
  const int error = replaced_pthread_join(handle, &result);
  if (code != nullptr) {
    *code = static_cast<int>(reinterpret_cast<std::intptr_t>(result));
  }
  return error == 0 ? thrd_success : thrd_error;
}

}  // namespace weir::virtual_time
