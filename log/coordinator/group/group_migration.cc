#include "log/coordinator/group/group_migration.h"

#include "log/format/metadata/metadata_image.h"

#include <weir/runtime/endian.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

GroupStatus refused_upgrade(const std::string& group, std::string_view reason) {
  return {GroupError::kGroupIdNotFound,
          fmt::format("classic group {:.200} cannot change to the consumer protocol while it has "
                      "members, because {}; stop its members first, or use group.protocol=classic",
                      group, reason)};
}

// `claimed` receives the partitions that the member owned when it joined.
GroupStatus upgrade_classic_member(GroupUpdate& update, const GroupSnapshot& classic,
                                   const GroupMemberValue& member, PartitionSet& claimed) {
  const std::string& id = update.group().id();
  const auto subscription = decode_subscription(member.subscription);
  const auto assignment = decode_assignment(member.assignment);
  if (!subscription.ok() || !assignment.ok()) {
    return refused_upgrade(id, "the metadata of a member is malformed");
  }
  // librdkafka's leader copies the user data of each subscription into its assignment.
  const std::string user_data = assignment->user_data.value_or("");
  if ((!user_data.empty() && user_data != subscription->user_data) ||
      needs_client_assignor(classic.protocol, *subscription)) {
    return refused_upgrade(id, "its assignor has user data");
  }
  const GroupHost& host = update.groups().host();
  claimed = with_topic_ids(subscription->owned, host);
  MemberTarget target{with_topic_ids(assignment->partitions, host)};
  MemberAssignment current{.epoch = classic.generation, .previous_epoch = classic.generation};
  for (const TopicIdPartition& partition : target.partitions) {
    current.assigned.emplace(partition, classic.generation);
  }
  update.put(member.member_id,
             MemberMetadata{.instance_id = member.instance_id,
                            .rack = subscription->rack,
                            .client_id = member.client_id,
                            .client_host = member.client_host,
                            .topics = {subscription->topics.begin(), subscription->topics.end()},
                            .rebalance_timeout_ms = member.rebalance_timeout_ms,
                            .session_timeout_ms = member.session_timeout_ms,
                            .protocols = {{classic.protocol, member.subscription}}});
  update.put(member.member_id, std::move(target));
  update.put(member.member_id, std::move(current));
  return {};
}

// After the first round of a cooperative rebalance, a member may still be revoking partitions that
// are assigned to nobody.
void hold_claimed_partitions(GroupUpdate& update, const std::string& member_id,
                             const PartitionSet& claimed) {
  MemberAssignment current = update.group().get<MemberAssignment>(member_id);
  for (const TopicIdPartition& partition : claimed) {
    if (!update.group().is_held(partition)) {
      current.revoking.emplace(partition, current.epoch);
      current.state = MemberState::kRevoking;
    }
  }
  update.put(member_id, std::move(current));
}

// Null if there is none. Requires: the group has members.
const std::string* common_protocol(const ModernGroup& group) {
  for (const GroupProtocol& offered : group.members().begin()->second.protocols) {
    if (group.all_support(offered.name)) {
      return &offered.name;
    }
  }
  return nullptr;
}

}  // namespace

GroupStatus upgrade_classic_group(GroupUpdate& update) {
  const std::string& id = update.group().id();
  const GroupSnapshot classic = update.groups().classic().snapshot(id);
  update.add_record({encode_group_key(id), std::nullopt});
  if (classic.members.empty()) {
    return {};
  }
  const ModernGroupConfig& config = update.groups().config().modern;
  if (!config.allows_upgrade()) {
    return refused_upgrade(id, "group.consumer.migration.policy is " + config.migration_policy);
  }
  if (classic.protocol_type != kConsumerProtocolType) {
    return refused_upgrade(id, "its members are not consumers");
  }
  if (classic.state != GroupState::kStable) {
    return {GroupError::kCoordinatorLoadInProgress,
            fmt::format("classic group {:.200} is rebalancing; retry", id)};
  }
  const std::int32_t epoch = std::max(classic.generation, 1);
  update.put("", GroupEpoch{epoch, 0});
  update.put("", TargetEpoch{epoch, 0});
  std::map<std::string, PartitionSet> claims;
  for (const GroupMemberValue& member : classic.members) {
    if (GroupStatus status =
            upgrade_classic_member(update, classic, member, claims[member.member_id]);
        !status.ok()) {
      return status;
    }
  }
  for (const auto& [member_id, claimed] : claims) {
    hold_claimed_partitions(update, member_id, claimed);
  }
  return {};
}

bool should_downgrade(const GroupUpdate& update) {
  const GroupConfig& config = update.groups().config();
  const auto& members = update.group().members();
  return !members.empty() && config.modern.allows_downgrade() &&
         std::ssize(members) <= config.members_max &&
         std::ranges::all_of(members, [](const auto& one) { return one.second.is_classic(); }) &&
         common_protocol(update.group()) != nullptr;
}

// The stored group still has the departed member. If the coordinator fails before the rebalance
// ends, its successor therefore rebalances too, when that member's session times out.
GroupStatus commit_downgrade(GroupUpdate& update, const std::string& departed, GroupEffects& out) {
  const ModernGroup& group = update.group();
  GroupValue value{.protocol_type = std::string(kConsumerProtocolType),
                   .generation = group.epoch(),
                   .protocol = *common_protocol(group),
                   .leader = group.members().begin()->first,
                   .state_timestamp = update.now().wall,
                   .members = {}};
  for (const auto& [member_id, member] : group.members()) {
    value.members.push_back({member_id, member.instance_id, member.client_id, member.client_host,
                             member.rebalance_timeout_ms, member.session_timeout_ms,
                             member.protocol(*value.protocol)->metadata,
                             classic_assignment_of(group, member_id, update.groups().host())});
  }
  const GroupMemberValue first = value.members.front();
  value.members.push_back({departed, std::nullopt, "", "", first.rebalance_timeout_ms,
                           first.session_timeout_ms, encode_subscription({}), ""});
  update.erase_group();
  update.add_record({encode_group_key(group.id()), encode_group_value(value)});
  if (GroupStatus status = update.commit(); !status.ok()) {
    return status;
  }
  out.emplace_back(GroupNote{GroupNote::Kind::kMigrated, group.id(), value.generation, "",
                             "classic", value.members.size() - 1});
  GroupCoordinator& classic = update.groups().classic();
  classic.load(group.id(), value, update.now(), out);
  const LeavingMember leaving{departed, std::nullopt};
  classic.leave(group.id(), {&leaving, 1}, update.now(), out);
  return {};
}

bool needs_client_assignor(const std::string& protocol, const ConsumerSubscription& subscription) {
  return !subscription.user_data.value_or("").empty() && protocol != "range" &&
         protocol != "roundrobin" && protocol != "sticky" && protocol != "cooperative-sticky";
}

PartitionSet with_topic_ids(const std::vector<TopicPartition>& partitions, const GroupHost& host) {
  PartitionSet result;
  host.read_metadata([&](const MetadataImage& image) {
    for (const TopicPartition& partition : partitions) {
      if (const TopicImage* topic = image.find(partition.topic)) {
        result.insert({topic->id, partition.partition});
      }
    }
  });
  return result;
}

std::vector<TopicPartition> with_topic_names(const PartitionSet& partitions,
                                             const GroupHost& host) {
  std::vector<TopicPartition> result;
  host.read_metadata([&](const MetadataImage& image) {
    for (const TopicIdPartition& partition : partitions) {
      if (const TopicImage* topic = image.find(partition.topic_id)) {
        result.push_back({topic->name, partition.partition});
      }
    }
  });
  std::ranges::sort(result);
  return result;
}

std::string classic_assignment_of(const ModernGroup& group, const std::string& member_id,
                                  const GroupHost& host) {
  const MemberMetadata& member = group.get<MemberMetadata>(member_id);
  std::int16_t version = kConsumerProtocolVersion;
  if (member.is_classic() && member.protocols.front().metadata.size() >= sizeof(version)) {
    version = std::clamp<std::int16_t>(
        load_be<std::int16_t>(member.protocols.front().metadata.data()), 0, version);
  }
  const PartitionSet assigned = partitions_of(group.get<MemberAssignment>(member_id).assigned);
  return encode_assignment({with_topic_names(assigned, host), std::nullopt}, version);
}

}  // namespace weir::log
