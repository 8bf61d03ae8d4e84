#pragma once

#include "operators/upgrade/plan_registry.h"

#include <weir/operators/dead_letters.h>
#include <weir/runtime/internal/topic_growth.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// Chooses the partition to which a dead-letter record returns: the one that its key has now. It is
// the record's own unless the topic is known to have grown and the keys reveal the hash.
//
// Threading: not thread-safe. It borrows the log.
class RedrivePlacement {
 public:
  explicit RedrivePlacement(Backend& log) : log_(log) {}

  // `partitions` is the source topic's count. Requires: the record has a source.
  Result<PartitionId> place(const StoredDeadLetter& letter, std::int32_t partitions);
  // The same for a redrive topic, given the offsets of the source's partitions. A session stays
  // with the ancestor of an added partition that is still empty, which its group may not have started.
  Result<PartitionId> place_for_group(const StoredDeadLetter& letter,
                                      const std::vector<PartitionOffsets>& source);

 private:
  // What the log tells about one input of one group.
  struct Past {
    std::optional<KeyHash> declared;  // by the topic
    std::vector<KeyHash> hashes;      // that its producers may use, most likely first
    std::int32_t families = 0;        // of the group; 0 if unknown
    std::int32_t smallest = 0;        // partition count that the topic has had
    std::int32_t grown_from = 0;      // as in RecordedLayout
    bool has_changelog = false;
    // Those of `hashes` that explain the latest records, by the lowest count that was assumed.
    std::map<std::int32_t, std::vector<KeyHash>> fitting = {};
    bool has_warned = false;
  };

  Result<Past> read_past(const std::string& topic, const std::string& group);
  Status read_group(const std::string& topic, const std::string& group, Past& past);
  // Those that can have placed the record and the latest ones, with `least` to `most` partitions.
  Result<std::vector<KeyHash>> possible_hashes(const TopicPartition& source, NullableBytes key,
                                               std::int32_t least, std::int32_t most, Past& past);

  // The partition count from which the sessions of a group have spread by multiples, or 0.
  Result<std::int32_t> read_base(const std::string& topic, const std::string& group);

  Backend& log_;
  std::optional<PlanRegistry> registry_;
  std::map<std::pair<std::string, std::string>, Past> pasts_;          // by topic and group
  std::map<std::pair<std::string, std::string>, std::int32_t> bases_;  // likewise
};

}  // namespace weir::internal
