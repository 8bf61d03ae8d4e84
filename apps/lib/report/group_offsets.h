#pragma once

#include "apps/lib/report/group_lookup.h"
#include "apps/lib/report/json.h"

#include <string>
#include <vector>

namespace weir::report {

// One line of `weir group describe`.
struct GroupLag {
  TopicPartition partition;
  CommittedOffset committed;
  Offset end;  // high watermark
  std::int64_t lag = 0;
};

// Lag as log::lag_between() defines it: 0 when nothing is left to read. It waits for every
// partition, and fails if one cannot be read; measure_progress() does neither.
Result<std::vector<GroupLag>> group_lags(Backend& backend, const std::string& group);

Json group_lag_json(const std::string& group, const GroupLag& one);
Json share_offset_json(const std::string& group, const log::ShareGroupOffset& one);
Json group_json(const FoundGroup& found);
Json member_json(const GroupMemberDescription& member);
// "topic" and "partition".
Json partition_json(const TopicPartition& partition);

}  // namespace weir::report
