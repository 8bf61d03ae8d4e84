#include "log/broker/commit_handler.h"

#include "log/broker/group_lookup.h"
#include "log/broker/offset_commit.h"
#include "log/coordinator/consumer_protocol.h"

namespace weir::log::broker {
namespace {

// The partitions that the group has offsets for and the client may see, in the form of a request.
template <class Topics>
Result<Topics> committed_partitions(GroupOffsets& offsets, const std::string& group,
                                    const Authorizer& access) {
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> all, offsets.all_committed(group));
  Topics topics;
  for (const auto& [partition, committed] : all) {
    if (!access.allows_topic(Operation::kDescribe, partition.topic)) {
      continue;
    }
    if (topics.empty() || topics.back().name != partition.topic) {
      topics.emplace_back().name = partition.topic;
    }
    topics.back().partition_indexes.push_back(partition.partition.value());
  }
  return topics;
}

// Each repetition of a partition would add its metadata to the response.
template <class Topics>
std::map<std::string, std::set<std::int32_t>> distinct_partitions(const Topics& topics) {
  std::map<std::string, std::set<std::int32_t>> distinct;
  for (const auto& topic : topics) {
    distinct[topic.name].insert(topic.partition_indexes.begin(), topic.partition_indexes.end());
  }
  return distinct;
}

// An open transaction is an error of the partition. Other failures concern the whole group.
template <class Item>
Status fetch_committed(GroupOffsets& offsets, const std::string& group,
                       const TopicPartition& partition, bool require_stable, Item& result) {
  const auto found = offsets.committed(group, {&partition, 1}, require_stable);
  if (!found.ok() && found.error().code() == Errc::kUnstableOffset) {
    result.error_code = error::kUnstableOffsetCommit;
    return {};
  }
  if (found.ok() && found->front()) {
    result.committed_offset = found->front()->offset.value();
    result.committed_leader_epoch = found->front()->leader_epoch.value();
    result.metadata = found->front()->metadata;
  }
  return found.status();
}

std::int16_t check_offset_deletion(const Result<GroupSnapshot>& group) {
  if (!group.ok()) {
    return coordinator_code(group.error());
  }
  if (group->state == GroupState::kDead) {
    return error::kGroupIdNotFound;
  }
  return !group->members.empty() && group->protocol_type != kConsumerProtocolType
             ? error::kNonEmptyGroup
             : error::kNone;
}

std::int16_t check_offset_deletion(const GroupSnapshot& group, const std::string& topic,
                                   std::int32_t index, Call& call) {
  if (!call.access.allows_topic(Operation::kRead, topic)) {
    return error::kTopicAuthorizationFailed;
  }
  if (!call.session.partitions.exists(topic, index)) {
    return error::kUnknownTopicOrPartition;
  }
  const bool is_subscribed = !group.members.empty() &&
                             (!group.subscribed_topics || group.subscribed_topics->contains(topic));
  return is_subscribed ? error::kGroupSubscribedToTopic : error::kNone;
}

}  // namespace

protocol::OffsetCommitResponse CommitHandler::commit(const protocol::OffsetCommitRequest& request,
                                                     Call& call) const {
  const auto store = [&](std::span<const PartitionOffset> offsets) {
    GroupError refusal = GroupError::kNone;
    const auto permit =
        directory_.groups().begin_commit({request.group_id, request.generation_id_or_member_epoch,
                                          request.member_id, request.group_instance_id},
                                         GroupService::CommitKind::kPlain, &refusal);
    const Status stored =
        permit.ok() ? directory_.offsets().commit(request.group_id, offsets) : permit.status();
    return stored.ok() || refusal != GroupError::kNone ? group_code(refusal)
                                                       : coordinator_code(stored.error());
  };
  const bool is_allowed = call.access.allows_group(Operation::kRead, request.group_id);
  return commit_valid_offsets<protocol::OffsetCommitResponse>(
      request, is_allowed ? error::kNone : error::kGroupAuthorizationFailed, call, store);
}

template <class Topics, class Group>
void CommitHandler::fetch_group(const std::string& group, const std::optional<Topics>& topics,
                                bool require_stable, Call& call, Group& result) const {
  GroupOffsets& offsets = directory_.offsets();
  const bool is_allowed = call.access.allows_group(Operation::kDescribe, group);
  const Result<Topics> asked = topics || !is_allowed
                                   ? Result<Topics>(topics.value_or(Topics()))
                                   : committed_partitions<Topics>(offsets, group, call.access);
  if (!asked.ok()) {
    result.error_code = coordinator_code(asked.error());
    return;
  }
  result.error_code = is_allowed ? error::kNone : error::kGroupAuthorizationFailed;
  for (const auto& [topic, indexes] : distinct_partitions(*asked)) {
    auto& entry = result.topics.emplace_back();
    entry.name = topic;
    const bool sees_topic = call.access.allows_topic(Operation::kDescribe, topic);
    for (const std::int32_t index : indexes) {
      entry.partitions.push_back(
          {.partition_index = index, .committed_offset = -1, .metadata = ""});
      auto& item = entry.partitions.back();
      if (result.error_code != error::kNone) {
        continue;
      }
      if (!sees_topic) {
        item.error_code = error::kTopicAuthorizationFailed;
      } else if (!fetch_committed(offsets, group, {topic, PartitionId(index)}, require_stable, item)
                      .ok()) {
        result.error_code = error::kCoordinatorNotAvailable;
      }
    }
  }
}

protocol::OffsetFetchResponse CommitHandler::fetch(const protocol::OffsetFetchRequest& request,
                                                   Call& call) const {
  protocol::OffsetFetchResponse response;
  if (call.version < 8) {
    fetch_group(request.group_id, request.topics, request.require_stable, call, response);
    set_remaining_errors(response, response.error_code);  // version 1 has no error of the group
  }
  std::set<std::string_view> seen;
  for (const auto& group : request.groups) {
    if (seen.insert(group.group_id).second) {
      auto& result = response.groups.emplace_back();
      result.group_id = group.group_id;
      fetch_group(group.group_id, group.topics, request.require_stable, call, result);
    }
  }
  return response;
}

protocol::OffsetDeleteResponse CommitHandler::remove(const protocol::OffsetDeleteRequest& request,
                                                     Call& call) const {
  if (!call.access.allows_group(Operation::kDelete, request.group_id)) {
    return {.error_code = error::kGroupAuthorizationFailed};
  }
  const Result<GroupSnapshot> group = look_up_group(directory_, request.group_id);
  protocol::OffsetDeleteResponse response{.error_code = check_offset_deletion(group)};
  if (response.error_code != error::kNone) {
    return response;
  }
  std::set<TopicPartition> partitions;
  for (const auto& topic : request.topics) {
    auto& entry = response.topics.emplace_back();
    entry.name = topic.name;
    for (const auto& asked : topic.partitions) {
      const std::int16_t code =
          check_offset_deletion(*group, topic.name, asked.partition_index, call);
      entry.partitions.push_back({asked.partition_index, code});
      if (code == error::kNone) {
        partitions.insert({topic.name, PartitionId(asked.partition_index)});
      }
    }
  }
  const Status deleted = directory_.groups().delete_offsets(
      request.group_id, std::vector(partitions.begin(), partitions.end()));
  if (!deleted.ok()) {
    set_remaining_errors(response, deleted.error().code() == Errc::kLocked
                                       ? error::kGroupSubscribedToTopic
                                       : coordinator_code(deleted.error()));
  }
  return response;
}

}  // namespace weir::log::broker
