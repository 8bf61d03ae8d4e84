#pragma once

#include "apps/lib/report/scan_cursor.h"
#include "apps/lib/report/scan_environment.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace weir::report {

// A cursor of more partitions would not fit into a request line.
inline constexpr std::size_t kScanPartitionsMax = 1000;

// Something that kept a scan from reading every record once.
struct ScanNotice {
  std::string kind;  // as listed in docs/reference/console_api/records.md
  std::optional<std::int32_t> partition;
  std::string message;
};

// The notice for a partition that cannot be read.
ScanNotice unreadable_notice(const TopicPartition& partition, const Error& error);

// What is left to read of a topic.
struct ScanPlan {
  struct Partition {
    OffsetRange range;
    Offset log_start;
    Offset end;  // under the scan's isolation level
  };
  TopicDescription topic;
  ScanCursor cursor;
  Timestamp began_at = 0;                  // before the offsets were read
  std::vector<Partition> partitions = {};  // those whose offsets are known
  std::vector<ScanNotice> notices = {};

  bool has_every_partition() const { return partitions.size() == cursor.positions.size(); }
};

// Resolves the cursor's start, and compares its positions with the log. Reassigns `source`.
// Errors: kUnknownTopic, kInvalidArgument (too many partitions), kClosed, the log's.
Result<ScanPlan> plan_scan(const ScanEnvironment& environment, RecordSource& source,
                           TopicDescription topic, ScanCursor cursor);

}  // namespace weir::report
