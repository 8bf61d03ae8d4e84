#pragma once

#include "operators/commit/log_scan.h"

#include <weir/runtime/internal/topic_growth.h>

#include <string>

// State is partitioned like its input, so all records of a key must be in one family of
// partitions. Growth to no multiple of the families breaks this. These checks read what a group has
// not processed yet, and return a description of the first violation or an empty string.

namespace weir::internal {

struct UnreadInput {
  TopicDescription topic;
  std::string group;
  UncommittedStart uncommitted = UncommittedStart::kEarliest;
  std::int32_t families = 0;  // 0: one for each partition
  KeyHash hash = KeyHash::kMurmur2;
};

// A record outside the family that the hash chooses for its key.
Result<std::string> find_misplaced_key(Backend& log, const UnreadInput& input);

// A key that is in two families. This does not prove growth: a producer may have put it there.
// Bounds: reads the first records of each partition once, 16,384 in all but at least 64 of each.
Result<std::string> find_split_key(Backend& log, const UnreadInput& input);

}  // namespace weir::internal
