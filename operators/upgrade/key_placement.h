#pragma once

#include "operators/commit/log_scan.h"

#include <string>

// State is partitioned like its input, so all records of a key must be in one partition. Adding
// partitions to a topic breaks this. These checks read what a group has not processed yet, and
// return a description of the first violation or an empty string.

namespace weir::internal {

struct UnreadInput {
  TopicDescription topic;
  std::string group;
  UncommittedStart uncommitted = UncommittedStart::kEarliest;
};

// A record outside the partition that the default partitioner chooses for its key now.
Result<std::string> find_misplaced_key(Backend& log, const UnreadInput& input);

// A key that is in two partitions. This does not prove growth: a producer may have put it there.
// Bounds: reads the first records of each partition once, 16,384 in all but at least 64 of each.
Result<std::string> find_split_key(Backend& log, const UnreadInput& input);

}  // namespace weir::internal
