#include <weir/operators/internal/time_unit.h>
#include <weir/operators/internal/timer_time.h>
#include <weir/operators/internal/traits.h>
#include <weir/operators/task_time.h>
#include <weir/runtime/internal/warn_once.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

namespace weir::internal {
namespace {

constexpr Timestamp kStartOf1980 = 315'532'800'000;

}  // namespace

std::string_view likely_time_unit(Timestamp earliest, Timestamp latest) {
  constexpr Timestamp kYear2100 = 4'102'444'800'000;
  const auto is_date = [](Timestamp digits) {
    const std::chrono::month month(static_cast<unsigned>(digits / 100 % 100));
    const std::chrono::day day(static_cast<unsigned>(digits % 100));
    return digits >= 19'000'000 && digits < 21'000'000 && (month / day).ok();
  };
  if (earliest >= kStartOf1980 / 1000 && latest < kYear2100 / 1000) {
    return "seconds";
  }
  if (is_date(earliest) && is_date(latest)) {
    return "dates in digits";
  }
  return earliest >= kStartOf1980 * 1000 ? "microseconds or nanoseconds" : "";
}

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

Status check_timer_distance(Timestamp timer, Timestamp record) {
  constexpr std::int64_t kDistanceMsMax = std::chrono::milliseconds(std::chrono::years(20)).count();
  // As a delay, 0 would fire at once too.
  if (timer > 0 && timer < kStartOf1980 && record > timer + kDistanceMsMax) [[unlikely]] {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("a timer has the time {}, decades before its record of {}, so {} looks like a "
                    "delay or a count of seconds; pass a time, such as record.time() + 5min, or "
                    "record.time() to fire at once",
                    event_time_text(timer), event_time_text(record), timer));
  }
  return {};
}

}  // namespace weir::internal
