#pragma once

#include "operators/plan/plan.h"

#include <weir/runtime/backend.h>

#include <cstdint>
#include <optional>
#include <string>

namespace weir::internal {

struct TableInput {
  const TopicDescription& topic;
  PartitionId partition;
  const CommittedOffset& committed;
  const PartitionOffsets& offsets;
};

// For a log without a tombstone horizon, where a transaction marker looks like a removed record.
// Counts the rows of the input's stored table whose keys have vanished from the compacted partition,
// which proves that their tombstones were removed. It reads the partition and the changelog only if
// the unread offsets have a hole that may be older than delete.retention.ms.
//
// Returns nullopt if it has no reason to count, or cannot compare the keys.
// Bounds: holds the keys of one partition in memory. Errors: the log's.
Result<std::optional<std::int64_t>> count_stale_rows(Backend& log, const Plan& plan,
                                                     const std::string& application_id,
                                                     const TableInput& input, Timestamp now);

}  // namespace weir::internal
