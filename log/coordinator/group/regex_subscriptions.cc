#include "log/coordinator/group/regex_subscriptions.h"

#include "log/coordinator/group/reconciliation.h"

#include <chrono>

namespace weir::log {

std::optional<RegexQuery> due_regex(const ModernGroups& groups, const ModernGroup& group,
                                    const std::string& member_id, GroupTime now) {
  constexpr auto kIntervalMin = std::chrono::seconds(10);
  const std::string& regex = group.get<MemberMetadata>(member_id).regex;
  if (regex.empty()) {
    return std::nullopt;
  }
  const std::uint64_t generation = groups.host().metadata_generation();
  const auto last = group.regex_checks.find(regex);
  if (last != group.regex_checks.end() && group.find<ResolvedRegex>(regex) != nullptr) {
    const Duration age = now.monotonic - last->second.time;
    const std::chrono::milliseconds refresh(groups.config().modern.regex_refresh_interval_ms);
    if (age < refresh && (age < kIntervalMin || last->second.metadata_generation == generation)) {
      return std::nullopt;
    }
  }
  return RegexQuery{regex, generation};
}

GroupStatus resolve_regex(ModernGroups& groups, const std::string& id, const RegexQuery& query,
                          const TopicNames& topics, GroupTime now) {
  ModernGroup* group = groups.find(id);
  if (group == nullptr || !group->uses_regex(query.regex)) {
    return {};
  }
  if (const auto last = group->regex_checks.find(query.regex);
      last != group->regex_checks.end() &&
      last->second.metadata_generation > query.metadata_generation) {
    return {};
  }
  GroupUpdate update(groups, id, GroupType::kConsumer, now);
  if (const auto* old = group->find<ResolvedRegex>(query.regex);
      old == nullptr || old->topics != topics) {
    update.put(query.regex, ResolvedRegex{topics, now.wall});
    update_group_epoch(update, EpochChange::kAlways);
  }
  GroupStatus status = update.commit();
  if (status.ok()) {
    group->regex_checks[query.regex] = {query.metadata_generation, now.monotonic};
  }
  return status;
}

}  // namespace weir::log
