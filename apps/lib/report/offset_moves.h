#pragma once

#include "apps/lib/report/json.h"

#include <weir/log/group_admin.h>
#include <weir/runtime/backend.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace weir::report {

// Where the offsets of a group are moved to.
struct OffsetTarget {
  enum class Kind { kEarliest, kLatest, kOffset, kTime };
  Kind kind = Kind::kEarliest;
  Offset offset;
  Timestamp time = kNoTimestamp;
};

// Errors: kOffsetOutOfRange, which names the valid range.
Status check_offset_in_log(const TopicPartition& partition, const PartitionOffsets& at,
                           Offset offset);

struct OffsetMove {
  TopicPartition partition;
  std::optional<Offset> current;
  Offset next;
  std::string metadata = {};  // to commit with `next`
};

// What moving a group's offsets to `target` means for each partition. A time behind the last record
// is the end. Errors: kUnknownTopic; kOffsetOutOfRange names what the partition holds.
Result<std::vector<OffsetMove>> plan_offset_moves(Admin& admin, const std::string& group,
                                                  const std::vector<TopicPartition>& partitions,
                                                  const OffsetTarget& target);

// The same for a share group whose start offsets are `current`.
Result<std::vector<OffsetMove>> plan_share_moves(Admin& admin,
                                                 const std::vector<log::ShareGroupOffset>& current,
                                                 const std::vector<TopicPartition>& partitions,
                                                 const OffsetTarget& target);

// All or nothing; durable when ok.
Status commit_offset_moves(Backend& log, const std::string& group,
                           const std::vector<OffsetMove>& moves);

// Every partition of a topic, or those named. Errors: kUnknownTopic.
Result<std::vector<TopicPartition>> partitions_of(Admin& admin, const std::string& topic,
                                                  const std::vector<std::int32_t>& only = {});

// "topic", "partition", "currentOffset" and "newOffset".
Json offset_move_json(const OffsetMove& move);

}  // namespace weir::report
