#pragma once

#include "operators/app/app_core.h"
#include "operators/app/input_growth.h"

#include <weir/runtime/backend.h>

#include <cstdint>
#include <map>
#include <optional>
#include <span>

namespace weir::internal {

// Finds the records that a producer placed with an earlier partition count, where the log does not
// refuse them (ADR 0046).
//
// Threading: confined to a stream thread. Bounds: one warning a minute.
class MisplacedKeys {
 public:
  // Of one partition: its keys from `cut` on should follow the topic's count.
  struct Check {
    InputGrowth::Topic topic;
    Offset cut;
    // The timestamp of the first record of a child; INT64_MAX if there is none.
    std::map<PartitionId, Timestamp> first_times = {};
  };

  explicit MisplacedKeys(AppCore& core) : core_(core) {}

  // Sets the partition's `check`, or resets it if none is needed. Errors: the log's.
  Status update(const TopicPartition& partition, const InputGrowth::Topic& topic,
                std::optional<Check>& check) const;
  // Returns how many of the records are misplaced, and warns about them.
  std::uint64_t count(const TopicPartition& partition, std::span<const RecordView> records,
                      Check& check);

 private:
  Timestamp first_time(const TopicPartition& child, Check& check) const;

  AppCore& core_;
  MonotonicTime next_warning_{};
};

}  // namespace weir::internal
