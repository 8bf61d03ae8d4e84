#include "log/server/broker/group_member_handler.h"

#include "log/coordinator/group/group_query.h"
#include "log/coordinator/group/regex_subscriptions.h"
#include "log/coordinator/group/share_group_service.h"
#include "log/directory/metadata_cache.h"
#include "log/server/broker/group_handler.h"
#include "log/server/broker/pending_reply.h"
#include "log/server/broker/topic_regex.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log::broker {
namespace {

template <class Request>
MemberHeartbeat common_heartbeat(GroupType type, const Request& request, const Call& call) {
  MemberHeartbeat result{.type = type,
                         .group = request.group_id,
                         .member_id = request.member_id,
                         .epoch = request.member_epoch,
                         .client_id = call.frame.client_id,
                         .client_host = '/' + call.session.client.host,
                         .rack = request.rack_id};
  if (const auto& names = request.subscribed_topic_names) {
    result.topics = TopicNames(names->begin(), names->end());
  }
  return result;
}

Outcome check_heartbeat_request(const MemberHeartbeat& request, const Authorizer& access) {
  if (!access.allows_group(Operation::kRead, request.group)) {
    return {error::kGroupAuthorizationFailed};
  }
  if (request.topics && !std::ranges::all_of(*request.topics, [&access](const std::string& topic) {
        return access.allows_topic(Operation::kDescribe, topic);
      })) {
    return {error::kTopicAuthorizationFailed};
  }
  if (const Status valid = request.regex ? check_topic_regex(*request.regex) : Status();
      !valid.ok()) {
    return {error::kInvalidRegularExpression, valid.error().message()};
  }
  return {};
}

Outcome group_outcome(ErrorCode code, const GroupStatus& status) {
  return code != error::kNone || status.ok() ? Outcome{code}
                                             : Outcome{code_of(status.error), status.message};
}

template <class Response>
Response heartbeat_response(Outcome outcome, const HeartbeatAnswer& answer) {
  Response response;
  if (!outcome.ok()) {
    std::move(outcome).store_in(response);
    return response;
  }
  response.member_id = answer.member_id;
  response.member_epoch = answer.epoch;
  response.heartbeat_interval_ms = answer.interval_ms;
  if (answer.assignment) {
    response.assignment = typename Response::Assignment();
    auto& topics = response.assignment->topic_partitions;
    for (const TopicIdPartition& partition : *answer.assignment) {
      if (topics.empty() || topics.back().topic_id != partition.topic_id) {
        topics.push_back({partition.topic_id, {}});
      }
      topics.back().partitions.push_back(partition.partition.value());
    }
  }
  return response;
}

bool may_see_assignments(const ModernGroupDescription& group, const Authorizer& access) {
  const auto is_visible = [&access](const NamedPartitions& partitions) {
    return access.allows_topic(Operation::kDescribe, partitions.topic);
  };
  return std::ranges::all_of(group.members, [&](const ModernGroupDescription::Member& member) {
    return std::ranges::all_of(member.assignment, is_visible) &&
           std::ranges::all_of(member.target, is_visible);
  });
}

template <class Group>
void fill_description(const ModernGroupDescription& group, Group& result) {
  const auto fill = [](const std::vector<NamedPartitions>& topics, auto& assignment) {
    for (const NamedPartitions& topic : topics) {
      assignment.topic_partitions.push_back({topic.topic_id, topic.topic, topic.partitions});
    }
  };
  result.group_state = group_state_name(group.state);
  result.group_epoch = group.epoch;
  result.assignment_epoch = group.assignment_epoch;
  result.assignor_name = group.assignor;
  for (const ModernGroupDescription::Member& member : group.members) {
    auto& item = result.members.emplace_back();
    item.member_id = member.id;
    item.rack_id = member.rack;
    item.member_epoch = member.epoch;
    item.client_id = member.client_id;
    item.client_host = member.client_host;
    item.subscribed_topic_names.assign(member.topics.begin(), member.topics.end());
    fill(member.assignment, item.assignment);
    if constexpr (requires { item.target_assignment; }) {
      item.instance_id = member.instance_id;
      item.subscribed_topic_regex = member.regex;
      item.member_type = member.is_classic ? 0 : 1;
      fill(member.target, item.target_assignment);
    }
  }
}

template <class Group>
Outcome show_group(ErrorCode code, const ModernGroupDescription& group, const Authorizer& access,
                   Group& result) {
  if (!may_see_assignments(group, access)) {
    return {error::kTopicAuthorizationFailed,
            "the group has topics that the client may not describe"};
  }
  Outcome outcome = group_outcome(code, group.status);
  if (outcome.ok()) {
    fill_description(group, result);
  }
  return outcome;
}

}  // namespace

GroupMemberHandler::GroupMemberHandler(LogDirectory& directory, const BrokerOptions& options,
                                       const Topology& topology)
    : topology_(topology), coordinators_(coordinator_apis(directory, options)) {}

Outcome GroupMemberHandler::check_feature(GroupType type) const {
  if (!topology_.has_caught_up()) {
    return {error::kCoordinatorLoadInProgress};
  }
  const Features features = topology_.metadata().features();
  const bool is_share = type == GroupType::kShare;
  if ((is_share ? features.share : features.group) >= 1) {
    return {};
  }
  return {
      error::kUnsupportedVersion,
      fmt::format("{} groups are disabled because {}.version is 0; raise that feature to level 1",
                  group_type_name(type), is_share ? "share" : "group")};
}

void GroupMemberHandler::consumer_heartbeat(const protocol::ConsumerGroupHeartbeatRequest& request,
                                            Call& call) const {
  using Response = protocol::ConsumerGroupHeartbeatResponse;
  if (call.version >= 1 && request.member_id.empty()) {
    call.responder.send(
        Response{.error_code = error::kInvalidRequest, .error_message = "the member id is empty"});
    return;
  }
  MemberHeartbeat translated = common_heartbeat(GroupType::kConsumer, request, call);
  translated.instance_id = request.instance_id;
  translated.regex = request.subscribed_topic_regex;
  translated.assignor = request.server_assignor;
  if (request.rebalance_timeout_ms != -1) {
    translated.rebalance_timeout_ms = request.rebalance_timeout_ms;
  }
  if (request.topic_partitions) {
    PartitionSet& owned = translated.owned.emplace();
    for (const auto& topic : *request.topic_partitions) {
      for (const std::int32_t index : topic.partitions) {
        owned.insert({topic.topic_id, PartitionId(index)});
      }
    }
  }
  heartbeat<Response>(std::move(translated), call);
}

void GroupMemberHandler::share_heartbeat(const protocol::ShareGroupHeartbeatRequest& request,
                                         Call& call) const {
  using Response = protocol::ShareGroupHeartbeatResponse;
  if (request.member_id.empty() || request.member_id.size() > kShareMemberIdBytesMax ||
      request.group_id.size() > kShareGroupIdBytesMax) {
    call.responder.send(
        Response{.error_code = error::kInvalidRequest,
                 .error_message =
                     fmt::format("a share group's id may have {} bytes, and a member id 1 to {}",
                                 kShareGroupIdBytesMax, kShareMemberIdBytesMax)});
    return;
  }
  heartbeat<Response>(common_heartbeat(GroupType::kShare, request, call), call);
}

template <class Response>
void GroupMemberHandler::heartbeat(MemberHeartbeat request, Call& call) const {
  Outcome admitted = check_feature(request.type);
  if (admitted.ok()) {
    admitted = check_heartbeat_request(request, call.access);
  }
  if (!admitted.ok()) {
    call.responder.send(heartbeat_response<Response>(std::move(admitted), {}));
    return;
  }
  const std::string group = request.group;
  const auto respond = [this, group, &access = call.access](ErrorCode code,
                                                            const HeartbeatAnswer& answer) {
    if (answer.regex_query) {
      resolve(group, *answer.regex_query, access);
    }
    return heartbeat_response<Response>(group_outcome(code, answer.status), answer);
  };
  const auto run = [asked = std::move(request)](GroupManager& manager, GroupTime now,
                                                GroupEffects& out) {
    return manager.heartbeat(asked, now, out);
  };
  // The initialization must not depend on the connection, since the group waits for it.
  query_group(
      coordinators_.groups, group, run,
      [shares = ShareGroupService(coordinators_.groups, coordinators_.share_state), group,
       reply = reply_with<HeartbeatAnswer>(call, respond)](ErrorCode code, HeartbeatAnswer answer) {
        if (answer.initialization) {
          shares.initialize(group, *answer.initialization);
        }
        reply(code, std::move(answer));
      });
}

void GroupMemberHandler::resolve(const std::string& group, const RegexQuery& query,
                                 const Authorizer& access) const {
  const auto all_names = [](const MetadataImage& image) {
    TopicNames names;
    for (const auto& [name, topic] : image.topics()) {
      names.insert(names.end(), name);
    }
    return names;
  };
  TopicNames matches = matching_topics(query.regex, topology_.metadata().read(all_names));
  std::erase_if(matches, [&access](const std::string& topic) {
    return !access.permits(Operation::kDescribe, ResourceType::kTopic, topic);
  });
  const auto store = [group, query, topics = std::move(matches)](
                         GroupManager& manager, GroupTime now, GroupEffects& /*out*/) {
    return resolve_regex(manager.modern_groups(), group, query, topics, now);
  };
  query_group(
      coordinators_.groups, group, store, [](ErrorCode /*code*/, const GroupStatus& status) {
        if (status.error == GroupError::kInvalidRequest) {
          WEIR_WARN("cannot store the topics that a subscription matches: {}", status.message);
        }
      });
}

void GroupMemberHandler::consumer_describe(const protocol::ConsumerGroupDescribeRequest& request,
                                           Call& call) const {
  describe(GroupType::kConsumer, request, call);
}

void GroupMemberHandler::share_describe(const protocol::ShareGroupDescribeRequest& request,
                                        Call& call) const {
  describe(GroupType::kShare, request, call);
}

template <class Request>
void GroupMemberHandler::describe(GroupType type, const Request& request, Call& call) const {
  const std::vector<std::string> groups = distinct_groups(request.group_ids);
  const Outcome feature = check_feature(type);
  const auto respond = [&access = call.access, groups, feature,
                        with_operations = request.include_authorized_operations](
                           const Answers<ModernGroupDescription>& answers) {
    typename Request::Response response;
    for (std::size_t i = 0; i < groups.size(); ++i) {
      const auto& [code, group] = answers[i];
      auto& result = response.groups.emplace_back();
      result.group_id = groups[i];
      Outcome outcome = feature.ok() ? show_group(code, group, access, result) : feature;
      std::move(outcome).store_in(result);
      if (result.error_code == error::kNone && with_operations) {
        result.authorized_operations = access.allowed_operations(ResourceType::kGroup, groups[i]);
      }
    }
    return response;
  };
  const PendingReply<ModernGroupDescription> reply(call, groups.size(), respond);
  for (std::size_t i = 0; i < groups.size(); ++i) {
    const auto read = [group = groups[i], type](GroupManager& manager, GroupTime /*now*/,
                                                GroupEffects& /*out*/) {
      return manager.describe(group, type);
    };
    if (!feature.ok()) {
      reply.part(i)(feature.code, {});
    } else if (!call.access.allows_group(Operation::kDescribe, groups[i])) {
      reply.part(i)(error::kGroupAuthorizationFailed, {});
    } else if (groups[i].empty()) {
      reply.part(i)(error::kInvalidGroupId, {});
    } else {
      query_group(coordinators_.groups, groups[i], read, reply.part(i));
    }
  }
}

}  // namespace weir::log::broker
