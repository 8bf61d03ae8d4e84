// Clocks, sleeps and entropy.
#include "tests/simulation/virtual_time/replace.h"
#include "tests/simulation/virtual_time/turn.h"

#include <cstddef>
#include <span>
#include <sys/time.h>
#include <sys/types.h>

namespace weir::virtual_time {

// Reading a clock takes time, so that a loop that only watches it ends.
WEIR_REPLACE(int, clock_gettime, clockid_t clock, timespec* out) {
  scheduler().advance(50);
  const bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  const bool is_cpu =
      clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID || clock < 0;
  *out = timespec_of(is_cpu ? now() / 100 : now() + (is_wall ? kWallClockOffset : 0));
  return 0;
}

WEIR_REPLACE(int, gettimeofday, timeval* out, void* /*zone*/) {
  timespec time{};
  replaced_clock_gettime(CLOCK_REALTIME, &time);
  *out = {time.tv_sec, time.tv_nsec / kMicrosecond};
  return 0;
}

WEIR_REPLACE(time_t, time, time_t* out) {
  const time_t seconds = (now() + kWallClockOffset) / kSecond;
  return out == nullptr ? seconds : *out = seconds;
}

WEIR_REPLACE(int, timespec_get, timespec* out, int base) {
  replaced_clock_gettime(CLOCK_REALTIME, out);
  return base;
}

WEIR_REPLACE(int, clock_nanosleep, clockid_t /*clock*/, int flags, const timespec* time,
             timespec* /*left*/) {
  sleep_until((flags & TIMER_ABSTIME) != 0 ? deadline_of(time) : now() + length_of(*time));
  return 0;
}

WEIR_REPLACE(int, nanosleep, const timespec* time, timespec* /*left*/) {
  sleep_until(now() + length_of(*time));
  return 0;
}

WEIR_REPLACE(int, thrd_sleep, const timespec* time, timespec* left) {
  return replaced_nanosleep(time, left);
}

WEIR_REPLACE(int, usleep, useconds_t time) {
  sleep_until(now() + (time * kMicrosecond));
  return 0;
}

WEIR_REPLACE(int, sched_yield) {
  sleep_until(now() + (5 * kMicrosecond));
  return 0;
}

// Asio then passes its timeout to epoll_wait().
WEIR_REPLACE(int, timerfd_create, int /*clock*/, int /*flags*/) {
  return fail_with(ENOSYS);
}

WEIR_REPLACE(ssize_t, getrandom, void* out, std::size_t size, unsigned /*flags*/) {
  for (std::byte& byte : std::span(static_cast<std::byte*>(out), size)) {
    byte = static_cast<std::byte>(scheduler().draw(256));
  }
  return static_cast<ssize_t>(size);
}

WEIR_REPLACE(int, getentropy, void* out, std::size_t size) {
  replaced_getrandom(out, size, 0);
  return 0;
}

// The random device of libstdc++, which would ask the processor.
WEIR_REPLACE(unsigned, _ZNSt13random_device9_M_getvalEv, void* /*device*/) {
  return static_cast<unsigned>(scheduler().draw(std::uint64_t{1} << 32U));
}

WEIR_REPLACE(int, sched_getcpu) {
  return 0;
}

}  // namespace weir::virtual_time
