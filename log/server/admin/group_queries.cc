#include "log/server/admin/group_queries.h"

#include "log/coordinator/group/consumer_protocol.h"
#include "log/directory/directory_share_groups.h"
#include "log/format/protocol/error_codes.h"

#include <weir/runtime/internal/text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log::admin {
namespace {

using Descriptions = std::map<std::string, Result<GroupDescription>>;

template <class Member>
GroupMemberDescription described_member(const Member& member) {
  GroupMemberDescription result{member.member_id, "", member.client_id, member.client_host, {}};
  if constexpr (requires { member.instance_id; }) {
    result.instance_id = member.instance_id.value_or("");
  }
  for (const auto& topic : member.assignment.topic_partitions) {
    for (const std::int32_t index : topic.partitions) {
      result.partitions.push_back({topic.topic_name, PartitionId(index)});
    }
  }
  std::ranges::sort(result.partitions);
  return result;
}

template <class Request>
Result<Descriptions> describe_as(ServerSession& server, const std::vector<std::string>& groups,
                                 const char* protocol_type) {
  Descriptions result;
  if (groups.empty() || server.version_of(Request::kInfo) < 0) {
    return result;
  }
  WEIR_TRY_ASSIGN(const auto response, server.call(Request{.group_ids = groups}));
  for (const auto& found : response.groups) {
    if (found.error_code == protocol::error::kGroupIdNotFound ||
        found.error_code == protocol::error::kUnsupportedVersion) {
      continue;
    }
    GroupDescription group{found.group_id,      found.group_state, protocol_type,
                           found.assignor_name, found.group_epoch, {}};
    for (const auto& member : found.members) {
      group.members.push_back(described_member(member));
    }
    std::ranges::sort(group.members, {}, &GroupMemberDescription::member_id);
    const Status code = check_group_code(found.error_code, "describe group " + found.group_id);
    result.emplace(found.group_id,
                   code.ok() ? Result<GroupDescription>(std::move(group)) : code.error());
  }
  return result;
}

GroupDescription classic_description(const protocol::DescribeGroupsResponse::Group& found) {
  GroupDescription group{
      found.group_id, found.group_state, found.protocol_type, found.protocol_data, -1, {}};
  for (const auto& member : found.members) {
    Result<ConsumerAssignment> assigned = found.protocol_type == kConsumerProtocolType
                                              ? decode_assignment(member.member_assignment.data)
                                              : ConsumerAssignment();
    group.members.push_back(
        {member.member_id, member.group_instance_id.value_or(""), member.client_id,
         member.client_host,
         assigned.ok() ? std::move(assigned->partitions) : std::vector<TopicPartition>()});
  }
  return group;
}

Result<Descriptions> describe_classic(ServerSession& server,
                                      const std::vector<std::string>& groups) {
  Descriptions result;
  if (groups.empty()) {
    return result;
  }
  WEIR_TRY_ASSIGN(const auto response,
                  server.call(protocol::DescribeGroupsRequest{.groups = groups}));
  for (const auto& found : response.groups) {
    const Status code = check_group_code(found.error_code, "describe group " + found.group_id);
    if (found.error_code != protocol::error::kGroupIdNotFound && found.group_state != "Dead") {
      result.emplace(found.group_id, code.ok()
                                         ? Result<GroupDescription>(classic_description(found))
                                         : code.error());
    }
  }
  return result;
}

// A group that has changed its type since it was listed keeps what the list said.
Status add_descriptions(ServerSession& server, std::span<SurveyedGroup* const> groups) {
  std::map<std::string, std::vector<std::string>> ids;  // by type
  for (const SurveyedGroup* group : groups) {
    ids[group->type].push_back(group->description.group_id);
  }
  WEIR_TRY_ASSIGN(Descriptions all, describe_classic(server, ids["classic"]));
  WEIR_TRY_ASSIGN(Descriptions consumers,
                  query_typed_groups(server, ids["consumer"], TypedGroup::Type::kConsumer));
  WEIR_TRY_ASSIGN(Descriptions shares,
                  query_typed_groups(server, ids["share"], TypedGroup::Type::kShare));
  all.merge(consumers);
  all.merge(shares);
  for (SurveyedGroup* group : groups) {
    if (const auto found = all.find(group->description.group_id); found != all.end()) {
      group->failure = found->second.status();
      group->knows_members = found->second.ok();
      if (group->knows_members) {
        group->description = *std::move(found->second);
      }
    }
  }
  return {};
}

Status add_positions(const protocol::OffsetFetchResponse::Group& found, SurveyedGroup& group) {
  const std::string action = "read the offsets of group " + found.group_id;
  WEIR_TRY(check_group_code(found.error_code, action));
  for (const auto& topic : found.topics) {
    for (const auto& one : topic.partitions) {
      WEIR_TRY(check_group_code(one.error_code, action));
      if (one.committed_offset >= 0) {
        group.positions.push_back({{topic.name, PartitionId(one.partition_index)},
                                   Offset(one.committed_offset),
                                   std::nullopt,
                                   one.metadata.value_or("")});
      }
    }
  }
  return {};
}

Status add_committed_offsets(ServerSession& server, std::span<SurveyedGroup* const> groups) {
  constexpr std::int16_t kVersionWithGroups = 8;
  protocol::OffsetFetchRequest request;
  std::map<std::string, SurveyedGroup*> asked;
  for (SurveyedGroup* group : groups) {
    if (group->type != "share" && group->failure.ok()) {
      asked[group->description.group_id] = group;
      request.groups.push_back({.group_id = group->description.group_id, .topics = std::nullopt});
    }
  }
  if (asked.empty()) {
    return {};
  }
  if (server.version_of(protocol::OffsetFetchRequest::kInfo) < kVersionWithGroups) {
    return Error(Errc::kUnsupported, "reading the offsets of groups requires Kafka 3.0 or later");
  }
  WEIR_TRY_ASSIGN(const auto response, server.call(request));
  for (const auto& found : response.groups) {
    if (const auto group = asked.find(found.group_id); group != asked.end()) {
      group->second->failure = add_positions(found, *group->second);
    }
  }
  return {};
}

}  // namespace

Status check_group_code(std::int16_t code, const std::string& action) {
  switch (code) {
    case protocol::error::kCoordinatorLoadInProgress:
    case protocol::error::kCoordinatorNotAvailable:
    case protocol::error::kNotCoordinator:
      return Error(Errc::kUnavailable,
                   fmt::format("cannot {}: a group coordinator is not available", action));
    case protocol::error::kGroupAuthorizationFailed:
      return Error(Errc::kUnauthorized,
                   fmt::format("cannot {}: the group's ACLs do not allow it", action));
    default:
      return check_code(code, {}, action);
  }
}

Result<Descriptions> query_typed_groups(ServerSession& server,
                                        const std::vector<std::string>& groups,
                                        TypedGroup::Type type) {
  return type == TypedGroup::Type::kShare
             ? describe_as<protocol::ShareGroupDescribeRequest>(server, groups, "share")
             : describe_as<protocol::ConsumerGroupDescribeRequest>(server, groups, "consumer");
}

Result<std::vector<ShareGroupOffset>> query_share_offsets(ServerSession& server,
                                                          const std::string& group) {
  WEIR_TRY_ASSIGN(
      const auto response,
      server.call(protocol::DescribeShareGroupOffsetsRequest{.groups = {{group, std::nullopt}}}));
  std::vector<ShareGroupOffset> offsets;
  for (const auto& found : response.groups) {
    WEIR_TRY(share_group_error(found.error_code, group));
    for (const auto& topic : found.topics) {
      for (const auto& one : topic.partitions) {
        WEIR_TRY(share_group_error(one.error_code, group));
        offsets.push_back(
            {{topic.topic_name, PartitionId(one.partition_index)},
             one.start_offset < 0 ? std::nullopt : std::optional(Offset(one.start_offset)),
             one.lag < 0 ? std::nullopt : std::optional(one.lag)});
      }
    }
  }
  std::ranges::sort(offsets, {}, &ShareGroupOffset::partition);
  return offsets;
}

Result<std::vector<SurveyedGroup>> query_group_list(ServerSession& server) {
  WEIR_TRY_ASSIGN(const auto response, server.call(protocol::ListGroupsRequest()));
  WEIR_TRY(check_group_code(response.error_code, "list the groups"));
  std::vector<SurveyedGroup> groups;
  groups.reserve(response.groups.size());
  for (const auto& listed : response.groups) {
    std::string type =
        listed.group_type.empty() ? "classic" : weir::internal::lower_case(listed.group_type);
    groups.push_back(
        {{listed.group_id, listed.group_state, listed.protocol_type, "", -1, {}}, std::move(type)});
  }
  return groups;
}

Status query_group_details(ServerSession& server, std::span<SurveyedGroup* const> groups) {
  WEIR_TRY(add_descriptions(server, groups));
  WEIR_TRY(add_committed_offsets(server, groups));
  for (SurveyedGroup* group : groups) {
    if (group->type != "share" || !group->failure.ok()) {
      continue;
    }
    if (server.is_usable()) {
      // The coordinator asks other nodes, one of which may hang.
      server.set_timeout(std::chrono::seconds(1));
      set_share_positions(*group, query_share_offsets(server, group->description.group_id));
    } else {
      group->failure = Error(Errc::kTimedOut, "the state of share groups was not read in time");
    }
  }
  return {};
}

void set_share_positions(SurveyedGroup& group,
                         const Result<std::vector<ShareGroupOffset>>& offsets) {
  group.failure = offsets.status();
  if (offsets.ok()) {
    for (const ShareGroupOffset& one : *offsets) {
      group.positions.push_back({one.partition, one.start, one.lag});
    }
  }
}

}  // namespace weir::log::admin
