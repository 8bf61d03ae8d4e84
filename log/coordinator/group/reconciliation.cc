#include "log/coordinator/group/reconciliation.h"

#include "log/coordinator/group/share_group_topics.h"
#include "log/coordinator/group/target_assignors.h"
#include "log/format/metadata/metadata_image.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace weir::log {
namespace {

// A share group can assign only the partitions whose state is initialized.
AssignableTopics assignable_topics(const ModernGroup& group, const GroupHost& host) {
  const TopicNames names = group.subscribed_topics();
  const auto& initialized = group.get<ShareTopics>().initialized;
  AssignableTopics topics;
  host.read_metadata([&](const MetadataImage& image) {
    for (const std::string& name : names) {
      const TopicImage* topic = image.find(name);
      if (topic == nullptr) {
        continue;
      }
      if (group.type() == GroupType::kConsumer) {
        std::vector<std::int32_t> all(static_cast<std::size_t>(topic->partitions));
        std::iota(all.begin(), all.end(), 0);
        topics[name] = {topic->id, std::move(all)};
      } else if (const auto ready = initialized.find(topic->id); ready != initialized.end()) {
        const std::set<std::int32_t>& indexes = ready->second.partitions;
        topics[name] = {topic->id, {indexes.begin(), indexes.end()}};
      }
    }
  });
  return topics;
}

// FNV-1a. The hash is stored, but a change of this function costs only one rebalance.
std::int64_t hash_of_topics(const AssignableTopics& topics) {
  std::uint64_t hash = 0xcbf29ce484222325U;
  const auto add = [&hash](std::uint64_t value) { hash = (hash ^ value) * 0x100000001b3U; };
  for (const auto& [name, topic] : topics) {
    std::ranges::for_each(topic.id.bytes, add);
    add(topic.partitions.size());
    for (const std::int32_t index : topic.partitions) {
      add(static_cast<std::uint32_t>(index));
    }
  }
  return topics.empty() ? 0 : static_cast<std::int64_t>(hash);
}

void forget_unused_regexes(GroupUpdate& update) {
  ModernGroup& group = update.group();
  std::vector<std::string> unused;
  for (const auto& [regex, resolved] : group.all<ResolvedRegex>()) {
    if (!group.uses_regex(regex)) {
      unused.push_back(regex);
    }
  }
  for (const std::string& regex : unused) {
    update.erase<ResolvedRegex>(regex);
  }
  std::erase_if(group.regex_checks, [&](const auto& one) { return !group.uses_regex(one.first); });
}

// The target can be older than the member's subscription.
PartitionSet subscribed_target(const GroupUpdate& update, const std::string& member_id) {
  const ModernGroup& group = update.group();
  const TopicNames names = group.topics_of(group.get<MemberMetadata>(member_id));
  std::set<Uuid> ids;
  update.groups().host().read_metadata([&](const MetadataImage& image) {
    for (const std::string& name : names) {
      if (const TopicImage* topic = image.find(name)) {
        ids.insert(topic->id);
      }
    }
  });
  PartitionSet target = group.get<MemberTarget>(member_id).partitions;
  std::erase_if(target,
                [&ids](const auto& partition) { return !ids.contains(partition.topic_id); });
  return target;
}

// Such a consumer loses them at once. Only a new epoch fences its commits if it misses that response.
bool has_unsubscribed_target(const GroupUpdate& update, const std::string& member_id) {
  return update.group().type() == GroupType::kConsumer &&
         subscribed_target(update, member_id) !=
             update.group().get<MemberTarget>(member_id).partitions;
}

void update_target(GroupUpdate& update, const std::string& heard_from,
                   const GroupSettings& settings) {
  const ModernGroup& group = update.group();
  const TargetEpoch last = group.get<TargetEpoch>();
  const std::int64_t interval_ms = group.type() == GroupType::kShare
                                       ? settings.share_assignment_interval_ms
                                       : settings.consumer_assignment_interval_ms;
  const std::int64_t age_ms = update.now().wall - std::max<Timestamp>(last.timestamp, 0);
  // The first member of an empty group does not wait. A negative age is from another node's clock.
  const bool is_recent = last.timestamp > 0 && age_ms >= 0 && age_ms < interval_ms &&
                         !group.all<MemberTarget>().empty();
  if (last.epoch >= group.epoch() || (is_recent && !has_unsubscribed_target(update, heard_from))) {
    return;
  }
  for (auto& [member_id, partitions] :
       compute_target(group, assignable_topics(group, update.groups().host()))) {
    update.put(member_id, MemberTarget{std::move(partitions)});
  }
  update.put("", TargetEpoch{group.epoch(), update.now().wall});
}

bool may_own_any(const std::optional<PartitionSet>& owned, const PartitionEpochs& partitions) {
  return std::ranges::any_of(
      partitions, [&owned](const auto& one) { return !owned || owned->contains(one.first); });
}

// Requires: the member has given up what `current` is revoking.
MemberAssignment next_consumer_assignment(const ModernGroup& group, const MemberAssignment& current,
                                          const PartitionSet& target,
                                          const std::optional<PartitionSet>& owned) {
  MemberAssignment next{.epoch = current.epoch, .previous_epoch = current.previous_epoch};
  for (const auto& [partition, assigned_at] : current.assigned) {
    (target.contains(partition) ? next.assigned : next.revoking).emplace(partition, assigned_at);
  }
  if (may_own_any(owned, next.revoking)) {
    next.state = MemberState::kRevoking;
    return next;
  }
  next.revoking.clear();
  next.epoch = group.get<TargetEpoch>().epoch;
  for (const TopicIdPartition& partition : target) {
    if (!group.is_held(partition) || current.revoking.contains(partition)) {
      next.assigned.emplace(partition, next.epoch);
    } else if (!next.assigned.contains(partition)) {
      next.state = MemberState::kWaiting;
    }
  }
  return next;
}

MemberAssignment next_share_assignment(const ModernGroup& group, const MemberAssignment& current,
                                       const PartitionSet& target) {
  MemberAssignment next{.epoch = group.get<TargetEpoch>().epoch,
                        .previous_epoch = current.previous_epoch};
  for (const TopicIdPartition& partition : target) {
    next.assigned.emplace(partition, 0);
  }
  return next;
}

}  // namespace

void update_group_epoch(GroupUpdate& update, EpochChange change) {
  ModernGroup& group = update.group();
  const GroupHost& host = update.groups().host();
  const std::uint64_t generation = host.metadata_generation();  // before the topics are read
  if (change == EpochChange::kIfTopicsChanged && group.hashed_generation == generation) {
    return;
  }
  forget_unused_regexes(update);
  if (group.type() == GroupType::kShare) {
    track_share_topics(update);
  }
  const std::int64_t hash = hash_of_topics(assignable_topics(group, host));
  if (change == EpochChange::kAlways || hash != group.get<GroupEpoch>().metadata_hash) {
    update.put("", GroupEpoch{group.epoch() + 1, hash});
  }
  group.hashed_generation = generation;
}

void reconcile_member(GroupUpdate& update, const std::string& member_id, MemberMetadata member,
                      const std::optional<PartitionSet>& owned, const GroupSettings& settings) {
  const ModernGroup& group = update.group();
  const MemberMetadata* old = group.find<MemberMetadata>(member_id);
  const bool has_changed = old == nullptr || old->topics != member.topics ||
                           old->regex != member.regex || old->assignor != member.assignor;
  update.put(member_id, std::move(member));
  update_group_epoch(update, has_changed ? EpochChange::kAlways : EpochChange::kIfTopicsChanged);
  update_target(update, member_id, settings);

  const MemberAssignment& current = group.get<MemberAssignment>(member_id);
  const bool is_settled = current.state == MemberState::kStable && !has_changed &&
                          current.epoch == group.get<TargetEpoch>().epoch;
  if (is_settled || may_own_any(owned, current.revoking)) {
    return;
  }
  const PartitionSet target = subscribed_target(update, member_id);
  MemberAssignment next = group.type() == GroupType::kShare
                              ? next_share_assignment(group, current, target)
                              : next_consumer_assignment(group, current, target, owned);
  if (next != current) {
    // Also if the epoch stays: a delayed heartbeat of an earlier epoch must not confirm a revocation.
    next.previous_epoch = current.epoch;
    update.put(member_id, std::move(next));
  }
}

}  // namespace weir::log
