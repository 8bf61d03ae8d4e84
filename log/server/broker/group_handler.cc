#include "log/server/broker/group_handler.h"

#include "log/server/broker/coordinator_apis.h"
#include "log/server/broker/pending_reply.h"

#include <weir/runtime/internal/member_hosts.h>
#include <weir/runtime/internal/text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log::broker {
namespace {

std::optional<std::string> null_if_empty(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(text);
}

protocol::JoinGroupResponse join_response(const JoinGroupAnswer& answer) {
  protocol::JoinGroupResponse response{.error_code = code_of(answer.error),
                                       .generation_id = answer.generation,
                                       .protocol_type = null_if_empty(answer.protocol_type),
                                       .protocol_name = null_if_empty(answer.protocol),
                                       .leader = answer.leader,
                                       .member_id = answer.member_id};
  for (const JoinedMember& member : answer.members) {
    response.members.push_back({member.member_id, member.instance_id, {member.metadata}});
  }
  return response;
}

JoinGroupRequest join_request(const protocol::JoinGroupRequest& request, const Call& call) {
  const ClientInfo& client = call.session.client;
  JoinGroupRequest result{.group = request.group_id,
                          .member_id = request.member_id,
                          .instance_id = request.group_instance_id,
                          .client_id = call.frame.client_id,
                          .client_host = client.is_attached
                                             ? std::string(weir::internal::kAttachedHost)
                                             : '/' + client.host,
                          .session_timeout_ms = request.session_timeout_ms,
                          .rebalance_timeout_ms = request.rebalance_timeout_ms,
                          .protocol_type = request.protocol_type,
                          .requires_known_id = call.version >= 4,
                          .can_skip_assignment = false};
  for (const auto& offered : request.protocols) {
    result.protocols.push_back({offered.name, offered.metadata.data});
  }
  return result;
}

// The coordinator keeps a member's protocols, and compares them pairwise under its lock.
bool has_too_many_protocols(const protocol::JoinGroupRequest& request) {
  constexpr std::size_t kProtocolsMax = 32;
  constexpr std::size_t kProtocolBytesMax = 4U << 20U;
  std::size_t bytes = 0;
  for (const auto& offered : request.protocols) {
    bytes += offered.name.size() + offered.metadata.data.size();
  }
  return request.protocols.size() > kProtocolsMax || bytes > kProtocolBytesMax;
}

// Empty: all.
std::set<std::string> group_filter(const std::vector<std::string>& values) {
  std::set<std::string> filter;
  for (const std::string& value : values) {
    filter.insert(weir::internal::lower_case(value));
  }
  return filter;
}

// A share group is NON_EMPTY_GROUP until its state is deleted.
void remove_group(GroupApi& groups, const ShareGroupService& shares, const std::string& group,
                  const Done<>& done) {
  const auto on_state_deleted = [&groups, group, done](ErrorCode code,
                                                       const std::vector<Uuid>& /*topics*/) {
    if (code == error::kNone) {
      groups.remove(group, done);
    } else {
      done(code == error::kGroupIdNotFound ? error::kNonEmptyGroup : code);
    }
  };
  groups.remove(group, [shares, group, done, on_state_deleted](ErrorCode code) {
    if (code == error::kNonEmptyGroup) {
      shares.delete_offsets(group, std::nullopt, on_state_deleted);
    } else {
      done(code);
    }
  });
}

// As in Kafka, the other types are not found. Weir's own tools see them through an attached
// connection, whichever version of librdkafka they use.
bool is_described_as_dead(const GroupSnapshot& snapshot, const ClientInfo& client) {
  return snapshot.state == GroupState::kDead ||
         (snapshot.type != GroupType::kClassic && !client.is_attached);
}

void describe_dead_group(const GroupSnapshot& snapshot, std::int16_t version,
                         protocol::DescribeGroupsResponse::Group& result) {
  result.group_state = group_state_name(GroupState::kDead);
  if (version >= 6) {
    result.error_code = error::kGroupIdNotFound;
    result.error_message = snapshot.state == GroupState::kDead
                               ? fmt::format("group {:.200} does not exist", result.group_id)
                               : fmt::format("group {:.200} is a {} group, not a classic group",
                                             result.group_id, group_type_name(snapshot.type));
  }
}

void describe_group(const GroupSnapshot& snapshot,
                    protocol::DescribeGroupsResponse::Group& result) {
  const bool is_stable = snapshot.state == GroupState::kStable;
  result.group_state = group_state_name(snapshot.state);
  result.protocol_type = snapshot.protocol_type;
  result.protocol_data = is_stable ? snapshot.protocol : "";
  for (const GroupMemberValue& member : snapshot.members) {
    result.members.push_back({member.member_id,
                              member.instance_id,
                              member.client_id,
                              member.client_host,
                              {is_stable ? member.subscription : ""},
                              {member.assignment}});
  }
}

}  // namespace

std::vector<std::string> distinct_groups(const std::vector<std::string>& named) {
  std::vector<std::string> groups;
  std::set<std::string_view> seen;
  for (const std::string& group : named) {
    if (seen.insert(group).second) {
      groups.push_back(group);
    }
  }
  return groups;
}

GroupHandler::GroupHandler(LogDirectory& directory, const BrokerOptions& options)
    : groups_(group_api(directory, options)),
      shares_(*groups_, coordinator_apis(directory, options).share_state) {}

void GroupHandler::join(const protocol::JoinGroupRequest& request, Call& call) const {
  const auto refuse = [&](std::int16_t code) {
    call.responder.send(
        protocol::JoinGroupResponse{.error_code = code, .member_id = request.member_id});
  };
  if (!call.access.allows_group(Operation::kRead, request.group_id)) {
    refuse(error::kGroupAuthorizationFailed);
    return;
  }
  if (has_too_many_protocols(request)) {
    refuse(error::kInvalidRequest);
    return;
  }
  // A static member stays: its successor takes its place without a rebalance.
  const bool leaves_on_close = call.session.client.is_attached && !request.group_instance_id;
  if (leaves_on_close && !request.member_id.empty()) {
    call.session.members.emplace(request.group_id, request.member_id);
  }
  const auto respond = [&members = call.session.members, group = request.group_id,
                        asked_as = request.member_id,
                        leaves_on_close](ErrorCode code, const JoinGroupAnswer& answer) {
    if (code != error::kNone) {
      return protocol::JoinGroupResponse{.error_code = code, .member_id = asked_as};
    }
    if (answer.error == GroupError::kUnknownMemberId) {
      members.erase({group, answer.member_id});
    } else if (leaves_on_close && !answer.member_id.empty()) {
      members.emplace(group, answer.member_id);
    }
    return join_response(answer);
  };
  const std::string group = request.group_id;
  std::optional<std::string> predecessor;
  if (request.member_id.empty()) {
    predecessor = processes_.take_predecessor(group, call.frame.client_id);
  } else if (!request.group_instance_id) {
    processes_.note(call.session.number, group, call.frame.client_id, request.member_id);
  }
  groups_->join(join_request(request, call), reply_with<JoinGroupAnswer>(call, respond));
  // Afterwards, so that the rebalance waits for the new member.
  if (predecessor.has_value()) {
    remove_member(group, *predecessor);
  }
}

void GroupHandler::sync(const protocol::SyncGroupRequest& request, Call& call) const {
  using protocol::SyncGroupResponse;
  if (!call.access.allows_group(Operation::kRead, request.group_id)) {
    call.responder.send(SyncGroupResponse{.error_code = error::kGroupAuthorizationFailed});
    return;
  }
  SyncGroupRequest translated{request.group_id,
                              request.generation_id,
                              request.member_id,
                              request.group_instance_id,
                              request.protocol_type,
                              request.protocol_name,
                              {}};
  for (const auto& given : request.assignments) {
    translated.assignments.emplace_back(given.member_id, given.assignment.data);
  }
  const auto respond = [](ErrorCode code, const SyncGroupAnswer& answer) {
    return SyncGroupResponse{.error_code = code == error::kNone ? code_of(answer.error) : code,
                             .protocol_type = null_if_empty(answer.protocol_type),
                             .protocol_name = null_if_empty(answer.protocol),
                             .assignment = {answer.assignment}};
  };
  groups_->sync(std::move(translated), reply_with<SyncGroupAnswer>(call, respond));
}

void GroupHandler::heartbeat(const protocol::HeartbeatRequest& request, Call& call) const {
  using protocol::HeartbeatResponse;
  if (!call.access.allows_group(Operation::kRead, request.group_id)) {
    call.responder.send(HeartbeatResponse{.error_code = error::kGroupAuthorizationFailed});
    return;
  }
  const GroupIdentity who{request.group_id, request.generation_id, request.member_id,
                          request.group_instance_id};
  // After a takeover, a member continues on a new connection without joining.
  if (call.session.client.is_attached && !who.instance_id) {
    call.session.members.emplace(who.group, who.member_id);
  }
  if (!who.instance_id) {
    processes_.note(call.session.number, who.group, call.frame.client_id, who.member_id);
  }
  const auto respond = [&members = call.session.members, who](ErrorCode code) {
    if (!who.instance_id && code == code_of(GroupError::kUnknownMemberId)) {
      members.erase({who.group, who.member_id});
    }
    return HeartbeatResponse{.error_code = code};
  };
  groups_->heartbeat(who, reply_with<>(call, respond));
}

void GroupHandler::leave(const protocol::LeaveGroupRequest& request, Call& call) const {
  using protocol::LeaveGroupResponse;
  if (!call.access.allows_group(Operation::kRead, request.group_id)) {
    call.responder.send(LeaveGroupResponse{.error_code = error::kGroupAuthorizationFailed});
    return;
  }
  processes_.forget(call.session.number);
  const bool is_single = call.version < 3;
  std::vector<LeavingMember> members;
  if (is_single) {
    members.push_back({request.member_id, std::nullopt});
  }
  for (const auto& member : request.members) {
    members.push_back({member.member_id, member.group_instance_id});
  }
  const auto respond = [&session = call.session, group = request.group_id, members, is_single](
                           ErrorCode code, const std::vector<GroupError>& answers) {
    LeaveGroupResponse response{.error_code = code};
    std::pair<std::string, std::string> key{group, ""};
    for (std::size_t i = 0; i < answers.size(); ++i) {
      key.second = members[i].member_id;
      session.members.erase(key);
      if (is_single) {
        response.error_code = code_of(answers[i]);
      } else {
        response.members.push_back(
            {members[i].member_id, members[i].instance_id, code_of(answers[i])});
      }
    }
    return response;
  };
  groups_->leave(request.group_id, std::move(members),
                 reply_with<std::vector<GroupError>>(call, respond));
}

// If this fails, the member's session times out.
void GroupHandler::remove_member(const std::string& group, const std::string& member_id) const {
  groups_->leave(group, {{member_id, std::nullopt}},
                 [](ErrorCode /*code*/, const std::vector<GroupError>& /*answers*/) {});
}

void GroupHandler::remove_members(const Session& session) const {
  processes_.disconnect(session.number);
  for (const auto& [group, member_id] : session.members) {
    remove_member(group, member_id);
  }
}

void GroupHandler::describe(const protocol::DescribeGroupsRequest& request, Call& call) const {
  const std::vector<std::string> groups = distinct_groups(request.groups);
  const auto respond = [&access = call.access, &client = call.session.client, groups,
                        version = call.version,
                        with_operations = request.include_authorized_operations](
                           const Answers<GroupSnapshot>& answers) {
    protocol::DescribeGroupsResponse response;
    for (std::size_t i = 0; i < groups.size(); ++i) {
      const auto& [code, snapshot] = answers[i];
      auto& result = response.groups.emplace_back();
      result.group_id = groups[i];
      result.error_code = code;
      if (code == error::kNone && is_described_as_dead(snapshot, client)) {
        describe_dead_group(snapshot, version, result);
      } else if (code == error::kNone) {
        describe_group(snapshot, result);
      }
      if (result.error_code == error::kNone && with_operations) {
        result.authorized_operations = access.allowed_operations(ResourceType::kGroup, groups[i]);
      }
    }
    return response;
  };
  const PendingReply<GroupSnapshot> reply(call, groups.size(), respond);
  for (std::size_t i = 0; i < groups.size(); ++i) {
    if (call.access.allows_group(Operation::kDescribe, groups[i])) {
      groups_->describe(groups[i], reply.part(i));
    } else {
      reply.part(i)(error::kGroupAuthorizationFailed, {});
    }
  }
}

void GroupHandler::list(const protocol::ListGroupsRequest& request, Call& call) const {
  const auto respond = [&access = call.access, states = group_filter(request.states_filter),
                        types = group_filter(request.types_filter)](
                           ErrorCode code, const std::vector<ListedGroup>& groups) {
    protocol::ListGroupsResponse response{.error_code = code};
    const bool sees_all =
        access.permits(Operation::kDescribe, ResourceType::kCluster, kClusterName);
    for (const ListedGroup& listed : groups) {
      const std::string state(group_state_name(listed.state));
      const std::string type(group_type_name(listed.type));
      if ((states.empty() || states.contains(weir::internal::lower_case(state))) &&
          (types.empty() || types.contains(type)) &&
          (sees_all || access.permits(Operation::kDescribe, ResourceType::kGroup, listed.group))) {
        response.groups.push_back({listed.group, listed.protocol_type, state, type});
      }
    }
    return response;
  };
  groups_->list(reply_with<std::vector<ListedGroup>>(call, respond));
}

void GroupHandler::remove(const protocol::DeleteGroupsRequest& request, Call& call) const {
  const std::vector<std::string> groups = distinct_groups(request.groups_names);
  const PendingReply<> reply(call, groups.size(), [groups](const Answers<>& answers) {
    protocol::DeleteGroupsResponse response;
    for (std::size_t i = 0; i < groups.size(); ++i) {
      response.results.push_back({groups[i], std::get<0>(answers[i])});
    }
    return response;
  });
  for (std::size_t i = 0; i < groups.size(); ++i) {
    if (call.access.allows_group(Operation::kDelete, groups[i])) {
      remove_group(*groups_, shares_, groups[i], reply.part(i));
    } else {
      reply.part(i)(error::kGroupAuthorizationFailed);
    }
  }
}

}  // namespace weir::log::broker
