#pragma once

#include "log/format/metadata/partition_image.h"
#include "log/format/protocol/error_codes.h"

#include <optional>
#include <string>
#include <vector>

namespace weir::log {

// The partitions that one request may create, as in Kafka.
inline constexpr std::int32_t kPartitionsPerCallMax = 10'000;
// The partitions in one request for elections, reassignments or ISR changes.
inline constexpr std::size_t kItemsPerCallMax = 200'000;
// The requests of one node, counted from its oldest unanswered one.
inline constexpr std::int64_t kCallsPendingMax = 4096;

// An error code of the Kafka protocol, and a message that names the object, cause and next step.
struct ControllerResult {
  std::int16_t code = protocol::error::kNone;
  std::string message = {};
  bool ok() const { return code == protocol::error::kNone; }
};

// AlterPartition (KIP-497, KIP-903).
struct IsrChange {
  struct Member {
    NodeId id = kNoNode;
    std::int64_t broker_epoch = -1;  // -1: it is in the ISR and has not fetched in this epoch
  };
  Uuid topic_id;
  PartitionId partition;
  LeaderEpoch leader_epoch;
  std::int32_t partition_epoch = 0;
  std::vector<Member> isr;
};

struct PartitionMove {
  TopicPartition partition;
  std::optional<NodeIds> replicas;  // nullopt cancels the reassignment in progress
};

enum class ElectionType { kPreferred, kUnclean };

}  // namespace weir::log
