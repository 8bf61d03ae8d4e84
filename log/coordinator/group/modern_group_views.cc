#include "log/coordinator/group/modern_group_views.h"

#include "log/coordinator/group/group_migration.h"
#include "log/coordinator/group/target_assignors.h"
#include "log/format/metadata/metadata_image.h"

namespace weir::log {
namespace {

std::vector<NamedPartitions> named_partitions(const PartitionSet& partitions,
                                              const GroupHost& host) {
  std::vector<NamedPartitions> topics;
  host.read_metadata([&](const MetadataImage& image) {
    for (const TopicIdPartition& partition : partitions) {
      if (topics.empty() || topics.back().topic_id != partition.topic_id) {
        const TopicImage* topic = image.find(partition.topic_id);
        if (topic == nullptr) {
          continue;
        }
        topics.push_back({topic->id, topic->name, {}});
      }
      topics.back().partitions.push_back(partition.partition.value());
    }
  });
  return topics;
}

}  // namespace

GroupSnapshot snapshot_of(const ModernGroup& group, const GroupHost& host) {
  GroupSnapshot snapshot;
  snapshot.type = group.type();
  snapshot.state = group.state();
  snapshot.protocol_type = group_type_name(group.type());
  snapshot.protocol = group.members().empty() ? "" : assignor_of(group);
  snapshot.generation = group.epoch();
  snapshot.state_timestamp = group.epoch_changed_at;
  for (const auto& [id, member] : group.members()) {
    const TopicNames topics = group.topics_of(member);
    ConsumerSubscription subscription;
    subscription.topics.assign(topics.begin(), topics.end());
    subscription.rack = member.rack;
    snapshot.members.push_back({id, member.instance_id, member.client_id, member.client_host,
                                member.rebalance_timeout_ms, member.session_timeout_ms,
                                encode_subscription(subscription),
                                classic_assignment_of(group, id, host)});
  }
  if (!group.has_unresolved_regex()) {
    snapshot.subscribed_topics = group.subscribed_topics();
  }
  return snapshot;
}

ModernGroupDescription description_of(const ModernGroup& group, const GroupHost& host) {
  ModernGroupDescription description{.state = group.state(),
                                     .epoch = group.epoch(),
                                     .assignment_epoch = group.get<TargetEpoch>().epoch,
                                     .assignor = std::string(assignor_of(group))};
  for (const auto& [id, member] : group.members()) {
    const MemberAssignment& current = group.get<MemberAssignment>(id);
    description.members.push_back(
        {.id = id,
         .instance_id = member.instance_id,
         .rack = member.rack,
         .epoch = current.epoch,
         .client_id = member.client_id,
         .client_host = member.client_host,
         .topics = member.topics,
         .regex = member.regex,
         .assignment = named_partitions(partitions_of(current.assigned), host),
         .target = named_partitions(group.get<MemberTarget>(id).partitions, host),
         .is_classic = member.is_classic()});
  }
  return description;
}

}  // namespace weir::log
