#pragma once

#include "log/coordinator/group/group_coordinator.h"

#include <cstdint>

namespace weir::log {

struct GroupShardOptions {
  GroupConfig groups;
  std::int64_t offsets_retention_ms = 7LL * 24 * 3600 * 1000;  // offsets.retention.minutes
  std::int64_t offsets_check_interval_ms = 600'000;  // offsets.retention.check.interval.ms
};

}  // namespace weir::log
