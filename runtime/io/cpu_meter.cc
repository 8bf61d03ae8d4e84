#include <weir/runtime/cpu_meter.h>
#include <weir/runtime/internal/cgroup_limits.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <sched.h>
#include <thread>
#include <utility>

namespace weir {
namespace {

Duration process_time() {
  timespec time{};
  ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

double usable_processors() {
  cpu_set_t affinity{};
  const int available = ::sched_getaffinity(0, sizeof(affinity), &affinity) == 0
                            ? CPU_COUNT(&affinity)
                            : static_cast<int>(std::thread::hardware_concurrency());
  return internal::processors_within_quota(posix_file_system(), std::max(1, available));
}

}  // namespace

CpuMeter::CpuMeter() : looked_(system_clock().monotonic()), used_(process_time()) {}

double CpuMeter::share() {
  const MonotonicTime now = system_clock().monotonic();
  if (now - looked_ < std::chrono::seconds(1)) {
    return share_;
  }
  const Duration used = process_time();
  const auto passed = static_cast<double>((now - std::exchange(looked_, now)).count());
  const auto worked = static_cast<double>((used - std::exchange(used_, used)).count());
  share_ = std::min(1.0, worked / passed / usable_processors());
  return share_;
}

}  // namespace weir
