#include "log/client/common/partition_delays.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::log {

void PartitionDelays::observe(PartitionId partition, Duration delay) {
  const auto index = static_cast<std::size_t>(partition.value());
  delays_.resize(std::max(delays_.size(), index + 1));
  Duration& average = delays_[index];
  average = std::max(average == Duration::zero() ? delay : (average + delay) / 2, Duration(1));
  is_stale_ = true;
}

PartitionId PartitionDelays::draw(std::int32_t count, Rng& rng) {
  constexpr std::uint64_t kShares = 64;
  constexpr std::uint64_t kSharesMin = kShares / 16;
  constexpr int kDrawsMax = 64;  // then a slow partition is as good as any
  if (std::exchange(is_stale_, false)) {
    Duration shortest = std::chrono::hours(1);
    for (const Duration delay : delays_) {
      shortest = delay == Duration::zero() ? shortest : std::min(shortest, delay);
    }
    tolerated_ = 2 * shortest + std::chrono::milliseconds(10);
  }
  for (int draws = 1;; ++draws) {
    const std::uint64_t index = rng.below(static_cast<std::uint64_t>(count));
    if (index >= delays_.size() || delays_[index] <= tolerated_ || draws == kDrawsMax ||
        rng.below(kShares) <
            std::max(kSharesMin, static_cast<std::uint64_t>(static_cast<std::int64_t>(kShares) *
                                                            tolerated_ / delays_[index]))) {
      return PartitionId(static_cast<std::int32_t>(index));
    }
  }
}

}  // namespace weir::log
