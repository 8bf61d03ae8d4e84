#pragma once

#include <weir/runtime/clock.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

namespace weir::internal {

// Decides how many sessions of a partition may spill under session.hot=auto. Each rereads the whole
// partition, which is cheap only compared with slow handlers, so it measures their speed first.
class FloodWatch {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(200);

  // Call while the partition has a backlog. Returns 0 until a measurement is complete.
  std::uint64_t measure(std::uint64_t finished, MonotonicTime now) {
    if (since_.has_value() && now - *since_ < kInterval) {
      return 0;
    }
    const auto elapsed_ms =
        static_cast<std::uint64_t>((now - since_.value_or(now)) / std::chrono::milliseconds(1));
    const std::uint64_t sessions = elapsed_ms * kRereadsPerMs / (finished - finished_ + 1);
    since_ = now;
    finished_ = finished;
    return std::min(sessions, kSessionsMax);
  }
  void stop() { since_.reset(); }

 private:
  static constexpr std::uint64_t kRereadsPerMs = 100;
  static constexpr std::uint64_t kSessionsMax = 256;

  std::optional<MonotonicTime> since_;
  std::uint64_t finished_ = 0;
};

}  // namespace weir::internal
