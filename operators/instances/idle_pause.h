#pragma once

#include <weir/runtime/clock.h>

#include <algorithm>
#include <chrono>

namespace weir::internal {

// The longest time for which an idle instance does not look for new partitions. Only a record in
// such a partition can wait for that, and only if no other record arrives.
inline constexpr Duration kIdleGrowthPauseMax = std::chrono::seconds(5);

// When a periodic request to a remote log is next worth sending. The pause is a quarter of the time
// for which nothing had happened at the last one, so new activity ends it at once.
inline MonotonicTime after_idle_pause(MonotonicTime active_at, MonotonicTime checked_at,
                                      Duration pause_max) {
  return checked_at + std::clamp<Duration>((checked_at - active_at) / 4, {}, pause_max);
}

}  // namespace weir::internal
