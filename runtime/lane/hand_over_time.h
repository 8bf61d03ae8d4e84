#pragma once

#include <weir/runtime/clock.h>

#include <algorithm>
#include <chrono>

// The last commit has its own part of a handover, or handlers that do not end would take it all.

namespace weir::internal {

inline constexpr Duration kLastCommitMax = std::chrono::seconds(5);
// A deadline that can be computed.
inline constexpr Duration kHandOverMax = std::chrono::hours(24 * 365);

inline Duration drain_share_of(Duration hand_over) {
  return hand_over - std::min(kLastCommitMax, hand_over / 5);
}

inline Duration hand_over_with(Duration drain) {
  return drain + std::min(kLastCommitMax, drain / 4);
}

}  // namespace weir::internal
