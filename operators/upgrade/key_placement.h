#pragma once

#include "operators/upgrade/log_scan.h"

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

// For a topic of unknown history: a key that is both in its default partition and in the one it had
// with fewer partitions. Reads only the first keys of each partition unless one is misplaced.
// Bounds: follows at most 100,000 misplaced keys.
Result<std::string> find_split_key(Backend& log, const UnreadInput& input);

}  // namespace weir::internal
