#pragma once

#include "operators/commit/log_scan.h"

#include <weir/runtime/internal/topic_growth.h>

#include <string>
#include <vector>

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

// The hashes that can have placed the keys of topics which last grew by a multiple, murmur2 first.
// Bounds: unless a topic has weir.key.hash, reads the last 64 offsets of half of its partitions.
Result<std::vector<KeyHash>> find_key_hashes(Backend& log, const std::vector<std::string>& topics);

// The most families, at most `most`, that keep all records of each key together in a topic which once
// had `least` partitions. `most` if that is no multiple of `least`.
// Bounds: reads the whole topic once, and for each rejected count up to its first misplaced record.
Result<std::int32_t> find_families_of_records(Backend& log, const TopicDescription& topic,
                                              std::int32_t least, std::int32_t most);

// A key that is in two families. This does not prove growth: a producer may have put it there.
// Bounds: reads the first records of each partition once, 16,384 in all but at least 64 of each.
Result<std::string> find_split_key(Backend& log, const UnreadInput& input);

}  // namespace weir::internal
