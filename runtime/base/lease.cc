#include <weir/runtime/lease.h>

#include <algorithm>
#include <chrono>

namespace weir {
namespace {

// Longer terms never end, which also keeps the arithmetic in range.
constexpr Duration kLeaseTermMax = std::chrono::hours(24 * 365);

}  // namespace

void Lease::grant(Moment asked_at, Duration term) {
  if (term <= Duration::zero()) {
    revoke();
  } else if (term > kLeaseTermMax) {
    monotonic_end_ = MonotonicTime::max();
  } else {
    wall_end_ = asked_at.wall + std::chrono::ceil<std::chrono::milliseconds>(term).count();
    monotonic_end_ = asked_at.monotonic + term;
  }
}

void Lease::revoke() {
  monotonic_end_ = MonotonicTime::min();
}

Duration Lease::remaining() const {
  const MonotonicTime end = monotonic_end_;
  if (end == MonotonicTime::min()) {
    return Duration::zero();
  }
  if (end == MonotonicTime::max()) {
    return Duration::max();
  }
  const std::chrono::milliseconds by_wall(std::clamp<Timestamp>(
      wall_end_ - clock_.now(), 0, kLeaseTermMax / std::chrono::milliseconds(1)));
  return std::clamp<Duration>(end - clock_.monotonic(), Duration::zero(), by_wall);
}

}  // namespace weir
