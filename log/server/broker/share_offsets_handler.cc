#include "log/server/broker/share_offsets_handler.h"

#include "log/server/broker/async_reply.h"
#include "log/server/broker/coordinator_apis.h"
#include "log/server/broker/request_limits.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

namespace weir::log::broker {
namespace {

using DescribedShareGroup = protocol::DescribeShareGroupOffsetsResponse::Group;
using ShareOffsetsByPartition = std::map<TopicIdPartition, ShareOffsets>;

struct ShareTopic {
  Uuid id = {};
  std::int32_t partitions = 0;
  std::int16_t code = error::kNone;

  std::int16_t code_of(std::int32_t index) const {
    return code == error::kNone && (index < 0 || index >= partitions)
               ? error::kUnknownTopicOrPartition
               : code;
  }
};

ShareTopic find_share_topic(const std::string& name, Operation operation, const Authorizer& access,
                            const Topology& topology) {
  if (!access.allows_topic(operation, name)) {
    return {.code = error::kTopicAuthorizationFailed};
  }
  return topology.metadata().read([&name](const MetadataImage& image) {
    const TopicImage* found = image.find(name);
    return found == nullptr ? ShareTopic{.code = error::kUnknownTopicOrPartition}
                            : ShareTopic{found->id, found->partitions};
  });
}

// Adds the partitions to `result`, and returns those that exist.
std::vector<TopicIdPartition> add_named_partitions(
    const std::vector<protocol::DescribeShareGroupOffsetsRequest::Topic>& topics,
    const Authorizer& access, const Topology& topology, DescribedShareGroup& result) {
  std::set<TopicIdPartition> known;
  for (const auto& topic : topics) {
    const ShareTopic found =
        find_share_topic(topic.topic_name, Operation::kDescribe, access, topology);
    auto& entry = result.topics.emplace_back();
    entry.topic_name = topic.topic_name;
    entry.topic_id = found.id;
    for (const std::int32_t index : topic.partitions) {
      const std::int16_t code = found.code_of(index);
      // As for a consumer group, a partition that does not exist has no offset.
      entry.partitions.push_back(
          {.partition_index = index,
           .start_offset = -1,
           .leader_epoch = -1,
           .error_code = code == error::kUnknownTopicOrPartition ? error::kNone : code});
      if (code == error::kNone) {
        known.insert({found.id, PartitionId(index)});
      }
    }
  }
  return {known.begin(), known.end()};
}

void add_visible_partitions(const ShareOffsetsByPartition& all, const Authorizer& access,
                            const Topology& topology, DescribedShareGroup& result) {
  for (const auto& [partition, offsets] : all) {
    const Uuid& id = partition.topic_id;
    if (result.topics.empty() || result.topics.back().topic_id != id) {
      result.topics.push_back({topology.metadata().read([&id](const MetadataImage& image) {
                                 const TopicImage* found = image.find(id);
                                 return found == nullptr ? std::string() : found->name;
                               }),
                               id});
    }
    result.topics.back().partitions.push_back({.partition_index = partition.partition.value()});
  }
  std::erase_if(result.topics, [&access](const auto& topic) {
    return topic.topic_name.empty() ||
           !access.permits(Operation::kDescribe, ResourceType::kTopic, topic.topic_name);
  });
}

void fill_share_offsets(const ShareOffsetsByPartition& all, DescribedShareGroup& result) {
  for (auto& topic : result.topics) {
    for (auto& item : topic.partitions) {
      const auto found = all.find({topic.topic_id, PartitionId(item.partition_index)});
      if (found != all.end()) {
        const ShareOffsets& offsets = found->second;
        item = {item.partition_index, offsets.start.value(), offsets.leader_epoch.value(),
                offsets.lag, offsets.error_code};
      }
    }
  }
}

void describe_share_state(ShareStateApi& state, const std::string& group,
                          const std::vector<TopicIdPartition>& partitions,
                          const Done<ShareOffsetsByPartition>& done) {
  state.describe(group, partitions, [partitions, done](const std::vector<ShareOffsets>& each) {
    ShareOffsetsByPartition all;
    for (std::size_t i = 0; i < each.size(); ++i) {
      all.emplace(partitions[i], each[i]);
    }
    done(error::kNone, std::move(all));
  });
}

Outcome share_group_outcome(std::int16_t code, const std::string& group) {
  if (code == error::kNonEmptyGroup) {
    return {code, fmt::format("share group {} has members; stop its consumers first", group)};
  }
  if (code == error::kGroupIdNotFound) {
    return {code, fmt::format("there is no share group {}", group)};
  }
  return {code};
}

}  // namespace

ShareOffsetsHandler::ShareOffsetsHandler(LogDirectory& directory, const BrokerOptions& options,
                                         const Topology& topology)
    : topology_(topology),
      state_(coordinator_apis(directory, options).share_state),
      groups_(coordinator_apis(directory, options).groups, state_) {}

Outcome ShareOffsetsHandler::check_group(const std::string& group, Operation operation,
                                         const Call& call) const {
  if (!topology_.has_caught_up()) {
    return {error::kNotCoordinator};
  }
  if (topology_.metadata().features().share < 1) {
    return {error::kUnsupportedVersion, std::string(kShareGroupsAreOff)};
  }
  if (!call.access.allows_group(operation, group)) {
    return {error::kGroupAuthorizationFailed};
  }
  return {group.empty() || group.size() > kShareGroupIdBytesMax ? error::kInvalidGroupId
                                                                : error::kNone};
}

void ShareOffsetsHandler::describe(const protocol::DescribeShareGroupOffsetsRequest& request,
                                   Call& call) const {
  AsyncReply<protocol::DescribeShareGroupOffsetsResponse> reply(call);
  reply.response().groups.reserve(request.groups.size());
  std::set<std::string_view> seen;
  for (const auto& asked : request.groups) {
    DescribedShareGroup& result = reply.response().groups.emplace_back();
    result.group_id = asked.group_id;
    Outcome allowed = seen.insert(asked.group_id).second
                          ? check_group(asked.group_id, Operation::kDescribe, call)
                          : repeated_item();
    if (!allowed.ok()) {
      std::move(allowed).store_in(result);
      continue;
    }
    const auto done = reply.expect<ErrorCode, ShareOffsetsByPartition>(
        [this, &result, &access = call.access, is_all = !asked.topics](
            ErrorCode code, const ShareOffsetsByPartition& all) {
          share_group_outcome(code, result.group_id).store_in(result);
          if (is_all) {
            add_visible_partitions(all, access, topology_, result);
          }
          fill_share_offsets(all, result);
        });
    if (asked.topics) {
      describe_share_state(state_, asked.group_id,
                           add_named_partitions(*asked.topics, call.access, topology_, result),
                           done);
      continue;
    }
    groups_.partitions(
        asked.group_id, [&state = state_, group = asked.group_id, done](
                            ErrorCode code, const std::vector<TopicIdPartition>& all) {
          if (code == error::kNone) {
            describe_share_state(state, group, all, done);
          } else {
            done(code == error::kGroupIdNotFound ? error::kNone : code, {});  // as in Kafka
          }
        });
  }
  reply.send();
}

void ShareOffsetsHandler::alter(const protocol::AlterShareGroupOffsetsRequest& request,
                                Call& call) const {
  AsyncReply<protocol::AlterShareGroupOffsetsResponse> reply(call);
  auto& response = reply.response();
  check_group(request.group_id, Operation::kRead, call).store_in(response);
  if (response.error_code != error::kNone) {
    reply.send();
    return;
  }
  std::vector<ShareStart> starts;
  std::set<TopicIdPartition> seen;
  for (const auto& topic : request.topics) {
    const ShareTopic found =
        find_share_topic(topic.topic_name, Operation::kRead, call.access, topology_);
    response.responses.push_back({topic.topic_name, found.id});
    for (const auto& asked : topic.partitions) {
      const TopicIdPartition partition{found.id, PartitionId(asked.partition_index)};
      Outcome outcome{found.code_of(asked.partition_index)};
      if (outcome.ok() && (asked.start_offset < -1 || asked.start_offset == INT64_MAX)) {
        outcome = {error::kInvalidRequest, "the start offset must be -1 or a valid offset"};
      } else if (outcome.ok() && !seen.insert(partition).second) {
        outcome = repeated_item();
      } else if (outcome.ok()) {
        starts.push_back({partition, Offset(asked.start_offset)});
      }
      response.responses.back().partitions.push_back(
          {asked.partition_index, outcome.code, std::move(outcome.message)});
    }
  }
  if (!starts.empty()) {
    groups_.reset_offsets(
        request.group_id, std::move(starts),
        reply.expect<ErrorCode>([&response, group = request.group_id](ErrorCode code) {
          if (code != error::kNone) {
            share_group_outcome(code, group).store_in(response);
            response.responses.clear();
          }
        }));
  }
  reply.send();
}

void ShareOffsetsHandler::remove(const protocol::DeleteShareGroupOffsetsRequest& request,
                                 Call& call) const {
  AsyncReply<protocol::DeleteShareGroupOffsetsResponse> reply(call);
  auto& response = reply.response();
  check_group(request.group_id, Operation::kDelete, call).store_in(response);
  if (response.error_code != error::kNone) {
    reply.send();
    return;
  }
  std::set<Uuid> topics;
  for (const auto& topic : request.topics) {
    const ShareTopic found =
        find_share_topic(topic.topic_name, Operation::kRead, call.access, topology_);
    response.responses.push_back({topic.topic_name, found.id, found.code});
    if (found.code == error::kNone) {
      topics.insert(found.id);
    }
  }
  const auto finish = [&response, group = request.group_id](ErrorCode code,
                                                            const std::vector<Uuid>& deleted) {
    if (code != error::kNone) {
      share_group_outcome(code, group).store_in(response);
      response.responses.clear();
    }
    for (auto& entry : response.responses) {
      if (entry.error_code == error::kNone && std::ranges::count(deleted, entry.topic_id) == 0) {
        Outcome{error::kUnknownTopicOrPartition, "the group has no offsets of this topic"}.store_in(
            entry);
      }
    }
  };
  groups_.delete_offsets(request.group_id, std::vector(topics.begin(), topics.end()),
                         reply.expect<ErrorCode, std::vector<Uuid>>(finish));
  reply.send();
}

}  // namespace weir::log::broker
