// Mutexes, condition variables, semaphores and futexes, of POSIX and of C11.
#include "tests/simulation/virtual_time/replace.h"
#include "tests/simulation/virtual_time/turn.h"
#include "tests/simulation/virtual_time/waiters.h"

#include <array>
#include <cstdarg>
#include <linux/futex.h>
#include <pthread.h>
#include <semaphore.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <threads.h>
#include <unistd.h>

namespace weir::virtual_time {
namespace {

int blocked_on_locks = 0;  // mostly none, which saves a search at each unlock

template <class Lock>
int acquire(int (*try_lock)(Lock*), Lock* lock) {
  maybe_yield();
  while (try_lock(lock) == EBUSY) {
    ++blocked_on_locks;
    wait_for(lock);
    --blocked_on_locks;
  }
  return 0;
}

template <class Lock>
int release(int (*unlock)(Lock*), Lock* lock) {
  if (blocked_on_locks > 0) {
    wake_waiters(lock);
  }
  return unlock(lock);
}

int futex(const int* word, int operation, int value, const timespec* time) {
  operation &= FUTEX_CMD_MASK;
  if (operation == FUTEX_WAKE || operation == FUTEX_WAKE_BITSET) {
    return wake_waiters(word, value);
  }
  if (*word != value) {
    return fail_with(EAGAIN);
  }
  const bool is_relative = operation == FUTEX_WAIT && time != nullptr;
  return wait_for(word, is_relative ? now() + length_of(*time) : deadline_of(time))
             ? 0
             : fail_with(ETIMEDOUT);
}

}  // namespace

WEIR_REPLACE(int, pthread_mutex_lock, pthread_mutex_t* mutex) {
  return acquire(::pthread_mutex_trylock, mutex);
}
WEIR_REPLACE(int, pthread_mutex_unlock, pthread_mutex_t* mutex) {
  return release(WEIR_REAL(pthread_mutex_unlock), mutex);
}
WEIR_REPLACE(int, pthread_rwlock_rdlock, pthread_rwlock_t* lock) {
  return acquire(::pthread_rwlock_tryrdlock, lock);
}
WEIR_REPLACE(int, pthread_rwlock_wrlock, pthread_rwlock_t* lock) {
  return acquire(::pthread_rwlock_trywrlock, lock);
}
WEIR_REPLACE(int, pthread_rwlock_unlock, pthread_rwlock_t* lock) {
  return release(WEIR_REAL(pthread_rwlock_unlock), lock);
}

WEIR_REPLACE(int, pthread_cond_timedwait, void* condition, pthread_mutex_t* mutex,
             const timespec* time) {
  replaced_pthread_mutex_unlock(mutex);
  const bool is_signaled = wait_for(condition, deadline_of(time));
  replaced_pthread_mutex_lock(mutex);
  return is_signaled ? 0 : ETIMEDOUT;
}
WEIR_REPLACE(int, pthread_cond_clockwait, void* condition, pthread_mutex_t* mutex,
             clockid_t /*clock*/, const timespec* time) {
  return replaced_pthread_cond_timedwait(condition, mutex, time);
}
WEIR_REPLACE(int, pthread_cond_wait, void* condition, pthread_mutex_t* mutex) {
  return replaced_pthread_cond_timedwait(condition, mutex, nullptr);
}
WEIR_REPLACE(int, pthread_cond_signal, void* condition) {
  wake_waiters(condition, 1);
  return 0;
}
WEIR_REPLACE(int, pthread_cond_broadcast, void* condition) {
  wake_waiters(condition);
  return 0;
}

// The function may wait, or throw.
WEIR_REPLACE(int, pthread_once, int* state, void (*function)()) {
  constexpr int kRunning = 1;  // the values of the GNU C library
  constexpr int kDone = 2;
  while (*state == kRunning) {
    wait_for(state);
  }
  if (*state != kDone) {
    *state = kRunning;
    try {
      function();
    } catch (...) {
      *state = 0;
      wake_waiters(state);
      throw;
    }
    *state = kDone;
    wake_waiters(state);
  }
  return 0;
}

WEIR_REPLACE(void, call_once, int* state, void (*function)()) {
  replaced_pthread_once(state, function);
}
WEIR_REPLACE(int, mtx_lock, pthread_mutex_t* mutex) {
  return replaced_pthread_mutex_lock(mutex);
}
WEIR_REPLACE(int, mtx_unlock, pthread_mutex_t* mutex) {
  return replaced_pthread_mutex_unlock(mutex);
}
WEIR_REPLACE(int, cnd_timedwait, void* condition, pthread_mutex_t* mutex, const timespec* time) {
  return replaced_pthread_cond_timedwait(condition, mutex, time) == 0 ? thrd_success
                                                                      : thrd_timedout;
}
WEIR_REPLACE(int, cnd_wait, void* condition, pthread_mutex_t* mutex) {
  return replaced_cnd_timedwait(condition, mutex, nullptr);
}
WEIR_REPLACE(int, cnd_signal, void* condition) {
  return replaced_pthread_cond_signal(condition);
}
WEIR_REPLACE(int, cnd_broadcast, void* condition) {
  return replaced_pthread_cond_broadcast(condition);
}

WEIR_REPLACE(int, sem_timedwait, sem_t* semaphore, const timespec* time) {
  while (::sem_trywait(semaphore) != 0) {
    if (!wait_for(semaphore, deadline_of(time))) {
      return fail_with(ETIMEDOUT);
    }
  }
  return 0;
}
WEIR_REPLACE(int, sem_clockwait, sem_t* semaphore, clockid_t /*clock*/, const timespec* time) {
  return replaced_sem_timedwait(semaphore, time);
}
WEIR_REPLACE(int, sem_wait, sem_t* semaphore) {
  return replaced_sem_timedwait(semaphore, nullptr);
}
WEIR_REPLACE(int, sem_post, sem_t* semaphore) {
  wake_waiters(semaphore);
  return WEIR_REAL(sem_post)(semaphore);
}

// libstdc++ and TBB wait on futexes, and OpenSSL gets entropy in this way.
WEIR_REPLACE(std::intptr_t, syscall, std::intptr_t number, ...) {
  std::va_list list;
  va_start(list, number);
  std::array<void*, 6> given{};
  for (void*& argument : given) {
    argument = va_arg(list, void*);
  }
  va_end(list);
  const auto integer = [&](std::size_t index) {
    return static_cast<int>(reinterpret_cast<std::intptr_t>(given[index]));
  };
  if (number == SYS_futex) {
    return futex(static_cast<int*>(given[0]), integer(1), integer(2),
                 static_cast<timespec*>(given[3]));
  }
  if (number == SYS_getrandom) {
    return ::getrandom(given[0], static_cast<std::size_t>(integer(1)), 0);
  }
  return WEIR_REAL(syscall)(number, given[0], given[1], given[2], given[3], given[4], given[5]);
}

}  // namespace weir::virtual_time
