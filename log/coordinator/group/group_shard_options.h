#pragma once

#include "log/coordinator/group/group_coordinator.h"

#include <cstdint>
#include <string_view>

namespace weir::log {

struct GroupShardOptions {
  GroupConfig groups;
  std::int64_t offsets_retention_ms = 7LL * 24 * 3600 * 1000;  // offsets.retention.minutes
  std::int64_t offsets_check_interval_ms = 600'000;  // offsets.retention.check.interval.ms
};

// The client.host of members in the process that holds a standalone directory, and in processes that
// are attached to it. Neither kind survives that process.
inline constexpr std::string_view kInProcessHost = "/in-process";
inline constexpr std::string_view kAttachedHost = "/attached";

}  // namespace weir::log
