#pragma once

#include <weir/runtime/types.h>

#include <algorithm>
#include <chrono>
#include <compare>
#include <concepts>
#include <cstdint>

// Event times with their fraction of a millisecond (docs/adr/0064-time-precision.md).

namespace google::protobuf {
class Timestamp;  // completed by the .pb.h of a message that has one
}

namespace weir::internal {

struct ExactTime {
  static constexpr std::int32_t kNanosMax = 999'999;

  Timestamp timestamp = kNoTimestamp;
  std::int32_t nanos = 0;  // within that millisecond

  // The time of a record whose timestamp is now `current`. Changing it drops the fraction.
  constexpr ExactTime at(Timestamp current) const {
    return {current, current == timestamp ? nanos : 0};
  }
  // Throws after the year 2261.
  std::chrono::sys_time<std::chrono::nanoseconds> time_point() const;

  friend auto operator<=>(const ExactTime&, const ExactTime&) = default;
};

template <std::integral T>
constexpr ExactTime to_exact_time(T milliseconds) {
  return {static_cast<Timestamp>(milliseconds)};
}
template <class Unit>
constexpr ExactTime to_exact_time(std::chrono::sys_time<Unit> time) {
  const auto whole = std::chrono::floor<std::chrono::milliseconds>(time);
  const auto rest = std::chrono::duration_cast<std::chrono::nanoseconds>(time - whole);
  return {whole.time_since_epoch().count(),
          std::clamp(static_cast<std::int32_t>(rest.count()), 0, ExactTime::kNanosMax)};
}
// A field that is not set reads as zero, which must not pass for a time in 1970.
template <std::same_as<google::protobuf::Timestamp> T>
ExactTime to_exact_time(const T& time) {
  constexpr std::int64_t kSecondsMax = 253'402'300'799;  // of the type: the end of the year 9999
  constexpr std::int32_t kNanosPerMillisecond = ExactTime::kNanosMax + 1;
  const std::int64_t seconds = time.seconds();
  const std::int32_t nanos = time.nanos();
  const bool is_valid = seconds >= 0 && seconds <= kSecondsMax && nanos >= 0 &&
                        nanos < 1000 * kNanosPerMillisecond && seconds + nanos > 0;
  return is_valid ? ExactTime{(seconds * 1000) + (nanos / kNanosPerMillisecond),
                              nanos % kNanosPerMillisecond}
                  : ExactTime();
}

using MillisecondTime = std::chrono::sys_time<std::chrono::milliseconds>;
constexpr MillisecondTime to_time_point(Timestamp timestamp) {
  return MillisecondTime(std::chrono::milliseconds(timestamp));
}

}  // namespace weir::internal
