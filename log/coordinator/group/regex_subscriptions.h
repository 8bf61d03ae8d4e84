#pragma once

#include "log/coordinator/group/modern_groups.h"

#include <optional>
#include <string>

// The regular expressions of consumer groups. The coordinator decides when one is due, and the
// broker that serves the member's heartbeat matches it, so that a costly expression delays no other
// group.

namespace weir::log {

// An expression is due until it is resolved, then at most every 10 seconds if topics have changed,
// and after group.consumer.regex.refresh.interval.ms in any case.
std::optional<RegexQuery> due_regex(const ModernGroups& groups, const ModernGroup& group,
                                    const std::string& member_id, GroupTime now);
// Stores the result of a query, unless it is outdated. After an error the expression stays due.
GroupStatus resolve_regex(ModernGroups& groups, const std::string& id, const RegexQuery& query,
                          const TopicNames& topics, GroupTime now);

}  // namespace weir::log
