#pragma once

#include "log/coordinator/group/consumer_protocol.h"
#include "log/coordinator/group/group_update.h"

#include <string>
#include <vector>

// The conversion of groups with members between the classic and the consumer protocol.

namespace weir::log {

// Fills a new consumer group from the classic group of the same id. After the commit, the caller
// unloads the classic group.
//
// A classic group that is rebalancing does not know who owns what, so the error is then
// kCoordinatorLoadInProgress, on which clients retry.
GroupStatus upgrade_classic_group(GroupUpdate& update);

// Whether only classic members are left, and the group may become a classic group.
bool should_downgrade(const GroupUpdate& update);
// Commits the update, replaces the group with a classic group, and starts its rebalance. `departed`
// is the id of a member that has just been removed.
GroupStatus commit_downgrade(GroupUpdate& update, const std::string& departed, GroupEffects& out);

// Whether the protocol is a custom assignor that depends on data which the members exchange. The
// coordinator's assignors cannot stand in for it.
bool needs_client_assignor(const std::string& protocol, const ConsumerSubscription& subscription);

// Both leave out the topics that do not exist.
PartitionSet with_topic_ids(const std::vector<TopicPartition>& partitions, const GroupHost& host);
std::vector<TopicPartition> with_topic_names(const PartitionSet& partitions, const GroupHost& host);
// The member's assignment in the encoding of the classic protocol, in a version that it can read.
std::string classic_assignment_of(const ModernGroup& group, const std::string& member_id,
                                  const GroupHost& host);

}  // namespace weir::log
