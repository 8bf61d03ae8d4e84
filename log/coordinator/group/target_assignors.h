#pragma once

#include "log/coordinator/group/modern_group.h"

#include <map>
#include <string>
#include <string_view>
#include <vector>

// The assignors that the coordinator runs for consumer and share groups. Pure functions.

namespace weir::log {

struct AssignableTopic {
  Uuid id = {};
  // Ascending. For a consumer group they are all partitions of the topic.
  std::vector<std::int32_t> partitions = {};
};
using AssignableTopics = std::map<std::string, AssignableTopic>;
// By member id. It has every member.
using TargetAssignment = std::map<std::string, PartitionSet>;

bool is_consumer_assignor(std::string_view name);
// For a consumer group, the one that most members name: "uniform" (also at a tie) or "range". For a
// share group, "simple".
std::string_view assignor_of(const ModernGroup& group);

// "uniform" and "simple" stay close to the group's current target.
//
// "simple" gives each partition to ceil(members / partitions) members, so that no member is idle. If
// the subscriptions differ, it does so for each topic separately.
TargetAssignment compute_target(const ModernGroup& group, const AssignableTopics& topics);

}  // namespace weir::log
