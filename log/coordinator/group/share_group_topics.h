#pragma once

#include "log/coordinator/group/group_update.h"

#include <optional>
#include <string>
#include <vector>

// A share group's record of which partitions have state in `__share_group_state`.
//
// A group has at most one ShareStateWork running. It ends with finish_share_work(), or after 30
// seconds. Work that has failed leaves its partitions as initializing or deleting, so that it can be
// repeated.

namespace weir::log {

struct ShareWorkAnswer {
  GroupStatus status = {};
  ShareStateWork work = {};
};

// Marks the new partitions of subscribed topics as initializing, and forgets deleted topics.
void track_share_topics(GroupUpdate& update);
// Whether `__share_group_state` can have records of the group's existing topics.
bool has_share_state(const ModernGroup& group, const GroupHost& host);
// The partitions of existing topics.
std::vector<TopicIdPartition> initialized_partitions(const ModernGroup& group,
                                                     const GroupHost& host);

// nullopt if no partition is initializing, or if other work is running.
std::optional<ShareStateWork> begin_share_initialization(ModernGroups& groups, ModernGroup& group,
                                                         GroupTime now);
// Both require a group without members. A reset creates the group if the id is unused.
ShareWorkAnswer begin_share_reset(ModernGroups& groups, const std::string& id,
                                  const std::vector<TopicIdPartition>& partitions, GroupTime now);
// Without `topics`, of all topics. The work has no deleted_topics if there is nothing to do.
ShareWorkAnswer begin_share_deletion(ModernGroups& groups, const std::string& id,
                                     const std::optional<std::vector<Uuid>>& topics, GroupTime now);
// `code` is the outcome of the work.
GroupStatus finish_share_work(ModernGroups& groups, const std::string& id,
                              const ShareStateWork& work, std::int16_t code, GroupTime now);

}  // namespace weir::log
