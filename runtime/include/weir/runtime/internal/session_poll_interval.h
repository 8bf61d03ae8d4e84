#pragma once

#include <weir/runtime/clock.h>

#include <chrono>

namespace weir::internal {

// The default session.timeout.ms of pipelines and session processors.
inline constexpr Duration kDefaultSessionTimeout = std::chrono::seconds(10);

// The default max.poll.interval.ms of sessions. A member does not poll while a revocation waits for
// its handlers, so this exceeds the default session.rebalance.drain.max.ms.
inline constexpr Duration kSessionMaxPollInterval = std::chrono::minutes(12);

}  // namespace weir::internal
