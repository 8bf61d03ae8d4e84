#include "log/server/broker/commit_handler.h"

#include "log/coordinator/group/consumer_protocol.h"
#include "log/server/broker/coordinator_apis.h"
#include "log/server/broker/offset_commit.h"

namespace weir::log::broker {
namespace {

// Each repetition of a partition would add its metadata to the response, so these are sets.
using PartitionsByTopic = std::map<std::string, std::set<std::int32_t>>;

struct AskedGroup {
  std::string group;
  std::optional<PartitionsByTopic> topics;  // nullopt: all
  std::string member_id = {};
  std::int32_t member_epoch = -1;
};

template <class Request>
AskedGroup asked_group(const Request& request) {
  AskedGroup asked{request.group_id, std::nullopt};
  if (request.topics) {
    asked.topics = PartitionsByTopic();
    for (const auto& topic : *request.topics) {
      (*asked.topics)[topic.name].insert(topic.partition_indexes.begin(),
                                         topic.partition_indexes.end());
    }
  }
  return asked;
}

OffsetQuery query_of(const AskedGroup& asked, bool require_stable, const Call& call) {
  OffsetQuery query{asked.group, std::nullopt, require_stable, asked.member_id, asked.member_epoch};
  if (!asked.topics) {
    return query;
  }
  query.partitions = std::vector<TopicPartition>();
  for (const auto& [topic, indexes] : *asked.topics) {
    if (!call.access.allows_topic(Operation::kDescribe, topic)) {
      continue;
    }
    for (const std::int32_t index : indexes) {
      if (call.session.partitions.exists(topic, index)) {  // the others have no offsets
        query.partitions->push_back({topic, PartitionId(index)});
      }
    }
  }
  return query;
}

PartitionsByTopic visible_partitions(const FetchedOffsets& fetched, const Authorizer& access) {
  PartitionsByTopic topics;
  for (const auto& [partition, offset] : fetched) {
    topics[partition.topic].insert(partition.partition.value());
  }
  std::erase_if(topics, [&](const auto& topic) {
    return !access.permits(Operation::kDescribe, ResourceType::kTopic, topic.first);
  });
  return topics;
}

template <class Item>
void fill_offset(const FetchedOffset& offset, Item& item) {
  if (offset.is_unstable) {
    item.error_code = error::kUnstableOffsetCommit;
  } else if (offset.committed) {
    item.committed_offset = offset.committed->offset.value();
    item.committed_leader_epoch = offset.committed->leader_epoch.value();
    item.metadata = offset.committed->metadata;
  }
}

// Fills `result.topics` and `result.error_code`. Their types depend on the version.
template <class Group>
void fill_group(const AskedGroup& asked, const std::tuple<ErrorCode, FetchedOffsets>& answer,
                const Authorizer& access, Group& result) {
  const auto& [code, fetched] = answer;
  result.error_code = code;
  for (const auto& [topic, indexes] :
       asked.topics ? *asked.topics : visible_partitions(fetched, access)) {
    auto& entry = result.topics.emplace_back();
    entry.name = topic;
    const bool is_hidden =
        code == error::kNone && !access.allows_topic(Operation::kDescribe, topic);
    TopicPartition name{topic, PartitionId(0)};
    for (const std::int32_t index : indexes) {
      entry.partitions.push_back(
          {.partition_index = index, .committed_offset = -1, .metadata = ""});
      name.partition = PartitionId(index);
      if (is_hidden) {
        entry.partitions.back().error_code = error::kTopicAuthorizationFailed;
      } else if (const auto found = fetched.find(name); found != fetched.end()) {
        fill_offset(found->second, entry.partitions.back());
      }
    }
  }
}

ErrorCode check_offset_deletion(const GroupSnapshot& group) {
  if (group.state == GroupState::kDead || group.type == GroupType::kShare) {
    return error::kGroupIdNotFound;
  }
  return !group.members.empty() && group.protocol_type != kConsumerProtocolType
             ? error::kNonEmptyGroup
             : error::kNone;
}

// Refuses the partitions of topics that the group subscribes to. Returns those without an error.
std::vector<TopicPartition> deletable_partitions(const GroupSnapshot& group,
                                                 protocol::OffsetDeleteResponse& response) {
  std::set<std::pair<std::string_view, std::int32_t>> seen;
  std::vector<TopicPartition> partitions;
  for (auto& topic : response.topics) {
    const bool is_subscribed =
        !group.members.empty() &&
        (!group.subscribed_topics || group.subscribed_topics->contains(topic.name));
    for (auto& item : topic.partitions) {
      if (item.error_code == error::kNone && is_subscribed) {
        item.error_code = error::kGroupSubscribedToTopic;
      } else if (item.error_code == error::kNone &&
                 seen.insert({topic.name, item.partition_index}).second) {
        partitions.push_back({topic.name, PartitionId(item.partition_index)});
      }
    }
  }
  return partitions;
}

}  // namespace

CommitHandler::CommitHandler(LogDirectory& directory, const BrokerOptions& options)
    : groups_(group_api(directory, options)) {}

void CommitHandler::commit(const protocol::OffsetCommitRequest& request, Call& call) const {
  const auto store = [&](std::vector<PartitionOffset> offsets, Done<> done) {
    groups_->commit({request.group_id, request.generation_id_or_member_epoch, request.member_id,
                     request.group_instance_id, call.version >= 9},
                    std::move(offsets), std::move(done));
  };
  const bool is_allowed = call.access.allows_group(Operation::kRead, request.group_id);
  commit_valid_offsets<protocol::OffsetCommitResponse>(
      request, is_allowed ? error::kNone : error::kGroupAuthorizationFailed, call, store);
}

void CommitHandler::fetch(const protocol::OffsetFetchRequest& request, Call& call) const {
  const bool is_single = call.version < 8;
  std::vector<AskedGroup> asked;
  if (is_single) {
    asked.push_back(asked_group(request));
  }
  std::set<std::string_view> seen;
  for (const auto& group : request.groups) {
    if (seen.insert(group.group_id).second) {
      asked.push_back(asked_group(group));
      asked.back().member_id = group.member_id.value_or("");
      asked.back().member_epoch = group.member_epoch;
    }
  }
  const auto respond = [&access = call.access, asked,
                        is_single](const Answers<FetchedOffsets>& answers) {
    protocol::OffsetFetchResponse response;
    if (is_single) {
      fill_group(asked.front(), answers.front(), access, response);
      set_remaining_errors(response, response.error_code);  // version 1 has no error of the group
      return response;
    }
    for (std::size_t i = 0; i < asked.size(); ++i) {
      auto& result = response.groups.emplace_back();
      result.group_id = asked[i].group;
      fill_group(asked[i], answers[i], access, result);
    }
    return response;
  };
  const PendingReply<FetchedOffsets> reply(call, asked.size(), respond);
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (call.access.allows_group(Operation::kDescribe, asked[i].group)) {
      groups_->fetch(query_of(asked[i], request.require_stable, call), reply.part(i));
    } else {
      reply.part(i)(error::kGroupAuthorizationFailed, {});
    }
  }
}

void CommitHandler::remove(const protocol::OffsetDeleteRequest& request, Call& call) const {
  using protocol::OffsetDeleteResponse;
  if (!call.access.allows_group(Operation::kDelete, request.group_id)) {
    call.responder.send(OffsetDeleteResponse{.error_code = error::kGroupAuthorizationFailed});
    return;
  }
  const auto response = std::make_shared<OffsetDeleteResponse>();
  for (const auto& topic : request.topics) {
    auto& entry = response->topics.emplace_back();
    entry.name = topic.name;
    const bool is_allowed = call.access.allows_topic(Operation::kRead, topic.name);
    for (const auto& asked : topic.partitions) {
      auto& result = entry.partitions.emplace_back();
      result.partition_index = asked.partition_index;
      if (!is_allowed) {
        result.error_code = error::kTopicAuthorizationFailed;
      } else if (!call.session.partitions.exists(topic.name, asked.partition_index)) {
        result.error_code = error::kUnknownTopicOrPartition;
      }
    }
  }
  const Done<> done = reply_with<>(call, [response](ErrorCode code) {
    set_remaining_errors(*response, code);
    return std::move(*response);
  });
  const auto erase = [&groups = *groups_, group = request.group_id, response, done](
                         ErrorCode code, const GroupSnapshot& snapshot) {
    const ErrorCode refusal = code == error::kNone ? check_offset_deletion(snapshot) : code;
    if (refusal == error::kNone) {
      groups.delete_offsets(group, deletable_partitions(snapshot, *response), done);
    } else {
      *response = {.error_code = refusal};
      done(refusal);
    }
  };
  groups_->describe(request.group_id, erase);
}

}  // namespace weir::log::broker
