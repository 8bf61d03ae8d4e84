#pragma once

#include "log/coordinator/group/group_messages.h"
#include "log/coordinator/share/share_state.h"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

// The requests and responses of consumer groups (KIP-848) and share groups (KIP-932), which Kafka
// calls modern groups.

namespace weir::log {

using PartitionSet = std::set<TopicIdPartition>;
using TopicNames = std::set<std::string>;

// Member epochs with a special meaning.
inline constexpr std::int32_t kJoinEpoch = 0;
inline constexpr std::int32_t kLeaveEpoch = -1;
inline constexpr std::int32_t kStaticLeaveEpoch = -2;  // the member keeps its partitions

struct GroupStatus {
  GroupError error = GroupError::kNone;
  std::string message = {};

  bool ok() const { return error == GroupError::kNone; }
};

// ConsumerGroupHeartbeat or ShareGroupHeartbeat. An absent field is unchanged.
struct MemberHeartbeat {
  GroupType type = GroupType::kConsumer;
  std::string group = {};
  std::string member_id = {};  // empty in a join of version 0: the coordinator chooses it
  std::int32_t epoch = kJoinEpoch;
  std::string client_id = {};
  std::string client_host = {};
  std::optional<std::string> rack = {};
  std::optional<TopicNames> topics = {};
  // Consumer groups only.
  std::optional<std::string> instance_id = {};
  std::optional<std::int32_t> rebalance_timeout_ms = {};
  std::optional<std::string> regex = {};  // empty: none
  std::optional<std::string> assignor = {};
  std::optional<PartitionSet> owned = {};
};

// Asks the broker to match a regular expression with the permissions of the member that uses it.
struct RegexQuery {
  std::string regex = {};
  std::uint64_t metadata_generation = 0;
};

// A change of `__share_group_state` that the group has recorded. The caller makes it, and then
// reports the outcome.
struct ShareStateWork {
  std::int32_t epoch = 0;    // of the group
  std::uint64_t number = 0;  // distinguishes the changes of one coordinator
  std::vector<TopicIdPartition> partitions = {};
  std::vector<Uuid> deleted_topics = {};  // empty unless the change is a deletion
};

struct HeartbeatAnswer {
  GroupStatus status = {};
  std::string member_id = {};
  std::int32_t epoch = 0;
  std::int32_t interval_ms = 0;
  std::optional<PartitionSet> assignment = {};  // absent: unchanged
  // Work for the caller.
  std::optional<RegexQuery> regex_query = {};
  std::optional<ShareStateWork> initialization = {};
};

struct NamedPartitions {
  Uuid topic_id = {};
  std::string topic = {};
  std::vector<std::int32_t> partitions = {};
};

// For ConsumerGroupDescribe and ShareGroupDescribe. Deleted topics are left out.
struct ModernGroupDescription {
  struct Member {
    std::string id = {};
    std::optional<std::string> instance_id = {};
    std::optional<std::string> rack = {};
    std::int32_t epoch = 0;
    std::string client_id = {};
    std::string client_host = {};
    TopicNames topics = {};
    std::string regex = {};
    std::vector<NamedPartitions> assignment = {};
    std::vector<NamedPartitions> target = {};
    bool is_classic = false;
  };
  GroupStatus status = {};
  GroupState state = GroupState::kDead;
  std::int32_t epoch = 0;
  std::int32_t assignment_epoch = 0;
  std::string assignor = {};
  std::vector<Member> members = {};
};

}  // namespace weir::log
