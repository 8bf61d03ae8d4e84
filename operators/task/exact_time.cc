#include <weir/operators/internal/timer_time.h>
#include <weir/operators/internal/traits.h>
#include <weir/operators/task_time.h>
#include <weir/runtime/internal/warn_once.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

namespace weir::internal {

std::chrono::sys_time<std::chrono::nanoseconds> ExactTime::time_point() const {
  constexpr Timestamp kYear2262 = 9'214'646'400'000;
  if (timestamp >= kYear2262 || timestamp <= -kYear2262) [[unlikely]] {
    throw_returned(Error(Errc::kInvalidTimestamp,
                         fmt::format("time() cannot hold the timestamp {}, because it ends with "
                                     "the year 2261; check its unit, or use the member timestamp",
                                     timestamp)));
  }
  return to_time_point(timestamp) + std::chrono::nanoseconds(nanos);
}

Timestamp timer_timestamp(ExactTime time) {
  static WarnOnce warning;
  if (time.nanos != 0 && warning.is_due()) {
    WEIR_WARN(
        "timers count whole milliseconds, so one fires up to a millisecond early; to confirm this, "
        "round its time with std::chrono::floor or ceil timer={}",
        event_time_text(time.timestamp));
  }
  return time.timestamp;
}

void check_timer_distance(Timestamp timer, Timestamp record) {
  constexpr std::int64_t kDistanceMsMax = std::chrono::milliseconds(std::chrono::years(20)).count();
  static WarnOnce warning;
  if (record > kDistanceMsMax && timer < record - kDistanceMsMax && warning.is_due()) {
    WEIR_WARN(
        "a timer is decades before the record that sets it, so it fires at once; pass a time, such "
        "as record.time() + 5min, instead of a delay timer={} record={}",
        event_time_text(timer), event_time_text(record));
  }
}

}  // namespace weir::internal
