#include "log/broker/group_handler.h"

#include "log/broker/group_lookup.h"

#include <algorithm>
#include <cctype>

namespace weir::log::broker {
namespace {

// Carries the coordinator's answer from its thread to the connection. The coordinator may keep its
// callback after the connection has closed, so the callback holds nothing of the transport.
template <class Answer>
class AnswerWait final : public Wait {
 public:
  explicit AnswerWait(std::function<void(const Answer&)> reply) : reply_(std::move(reply)) {}

  std::function<void(const Answer&)> callback(const WaitList& waits) const {
    return [slot = slot_, wake = waits.waker()](const Answer& answer) {
      slot->answer = answer;
      slot->is_set.store(true);
      wake();
    };
  }

  bool try_complete(bool /*is_expired*/) override {
    const bool is_set = slot_->is_set.load();
    if (is_set) {
      reply_(slot_->answer);
    }
    return is_set;
  }

 private:
  struct Slot {
    Answer answer;
    std::atomic<bool> is_set{false};
  };
  const std::shared_ptr<Slot> slot_ = std::make_shared<Slot>();
  const std::function<void(const Answer&)> reply_;
};

std::optional<std::string> null_if_empty(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(text);
}

protocol::JoinGroupResponse join_response(const JoinGroupAnswer& answer) {
  protocol::JoinGroupResponse response{.error_code = group_code(answer.error),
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
  JoinGroupRequest result{
      .group = request.group_id,
      .member_id = request.member_id,
      .instance_id = request.group_instance_id,
      .client_id = call.frame.client_id,
      .client_host = client.is_attached ? std::string(kAttachedHost) : '/' + client.host,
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

bool state_is_listed(const std::vector<std::string>& filter, std::string_view state) {
  const auto lower = [](char c) { return std::tolower(static_cast<unsigned char>(c)); };
  return filter.empty() || std::ranges::any_of(filter, [&](const std::string& wanted) {
           return std::ranges::equal(wanted, state, {}, lower, lower);
         });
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
  auto wait = std::make_unique<AnswerWait<JoinGroupAnswer>>(
      [responder = call.responder, &members = call.session.members, group = request.group_id,
       leaves_on_close](const JoinGroupAnswer& answer) {
        if (answer.error == GroupError::kUnknownMemberId) {
          members.erase({group, answer.member_id});
        } else if (leaves_on_close && !answer.member_id.empty()) {
          members.emplace(group, answer.member_id);
        }
        responder.send(join_response(answer));
      });
  const Status asked =
      directory_.groups().join(join_request(request, call), wait->callback(call.session.waits));
  if (asked.ok()) {
    call.session.waits.add(std::move(wait));
  } else {
    refuse(coordinator_code(asked.error()));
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
  auto wait = std::make_unique<AnswerWait<SyncGroupAnswer>>(
      [responder = call.responder](const SyncGroupAnswer& answer) {
        responder.send(SyncGroupResponse{.error_code = group_code(answer.error),
                                         .protocol_type = null_if_empty(answer.protocol_type),
                                         .protocol_name = null_if_empty(answer.protocol),
                                         .assignment = {answer.assignment}});
      });
  const Status asked = directory_.groups().sync(translated, wait->callback(call.session.waits));
  if (asked.ok()) {
    call.session.waits.add(std::move(wait));
  } else {
    call.responder.send(SyncGroupResponse{.error_code = coordinator_code(asked.error())});
  }
}

protocol::HeartbeatResponse GroupHandler::heartbeat(const protocol::HeartbeatRequest& request,
                                                    Call& call) const {
  if (!call.access.allows_group(Operation::kRead, request.group_id)) {
    return {.error_code = error::kGroupAuthorizationFailed};
  }
  const Result<GroupError> answer = directory_.groups().heartbeat(
      {request.group_id, request.generation_id, request.member_id, request.group_instance_id});
  if (call.session.client.is_attached && !request.group_instance_id && answer.ok() &&
      *answer == GroupError::kUnknownMemberId) {
    call.session.members.erase({request.group_id, request.member_id});
  }
  return {.error_code = answer.ok() ? group_code(*answer) : coordinator_code(answer.error())};
}

protocol::LeaveGroupResponse GroupHandler::leave(const protocol::LeaveGroupRequest& request,
                                                 Call& call) const {
  if (!call.access.allows_group(Operation::kRead, request.group_id)) {
    return {.error_code = error::kGroupAuthorizationFailed};
  }
  std::vector<LeavingMember> members;
  if (call.version < 3) {
    members.push_back({request.member_id, std::nullopt});
  }
  for (const auto& member : request.members) {
    members.push_back({member.member_id, member.group_instance_id});
  }
  const auto answers = directory_.groups().leave(request.group_id, members);
  if (!answers.ok()) {
    return {.error_code = coordinator_code(answers.error())};
  }
  protocol::LeaveGroupResponse response;
  for (std::size_t i = 0; i < members.size(); ++i) {
    call.session.members.erase({request.group_id, members[i].member_id});
    if (call.version < 3) {
      response.error_code = group_code((*answers)[i]);
    } else {
      response.members.push_back(
          {members[i].member_id, members[i].instance_id, group_code((*answers)[i])});
    }
  }
  return response;
}

void GroupHandler::remove_members(const Session& session) const {
  for (const auto& [group, member_id] : session.members) {
    const LeavingMember member{member_id, std::nullopt};
    directory_.groups().leave(group, {&member, 1}).status().ignore("its session times out");
  }
}

protocol::DescribeGroupsResponse GroupHandler::describe(
    const protocol::DescribeGroupsRequest& request, Call& call) const {
  protocol::DescribeGroupsResponse response;
  std::set<std::string_view> seen;
  for (const std::string& group : request.groups) {
    if (!seen.insert(group).second) {
      continue;
    }
    auto& result = response.groups.emplace_back();
    result.group_id = group;
    if (!call.access.allows_group(Operation::kDescribe, group)) {
      result.error_code = error::kGroupAuthorizationFailed;
    } else if (const auto snapshot = look_up_group(directory_, group); !snapshot.ok()) {
      result.error_code = coordinator_code(snapshot.error());
    } else {
      describe_group(*snapshot, result);
      if (request.include_authorized_operations) {
        result.authorized_operations = call.access.allowed_operations(ResourceType::kGroup, group);
      }
    }
  }
  return response;
}

protocol::ListGroupsResponse GroupHandler::list(const protocol::ListGroupsRequest& request,
                                                Call& call) const {
  protocol::ListGroupsResponse response;
  const auto collect = [&]() -> Status {
    WEIR_TRY_ASSIGN(const auto with_record, directory_.groups().groups());
    WEIR_TRY_ASSIGN(const auto with_offsets, directory_.offsets().groups());
    std::set<std::string> groups(with_record.begin(), with_record.end());
    groups.insert(with_offsets.begin(), with_offsets.end());
    const bool sees_all = call.access.allows_cluster(Operation::kDescribe);
    for (const std::string& group : groups) {
      WEIR_TRY_ASSIGN(const GroupSnapshot snapshot, look_up_group(directory_, group));
      const std::string state(group_state_name(snapshot.state));
      if (state_is_listed(request.states_filter, state) &&
          (sees_all || call.access.allows_group(Operation::kDescribe, group))) {
        response.groups.push_back({group, snapshot.protocol_type, state});
      }
    }
    return {};
  };
  if (const Status collected = collect(); !collected.ok()) {
    return {.error_code = coordinator_code(collected.error())};
  }
  return response;
}

protocol::DeleteGroupsResponse GroupHandler::remove(const protocol::DeleteGroupsRequest& request,
                                                    Call& call) const {
  const auto remove_one = [&](const std::string& group) {
    if (!call.access.allows_group(Operation::kDelete, group)) {
      return error::kGroupAuthorizationFailed;
    }
    const Status deleted = directory_.groups().delete_group(group);
    if (deleted.ok()) {
      return error::kNone;
    }
    if (deleted.error().code() == Errc::kNotFound) {
      return error::kGroupIdNotFound;
    }
    return deleted.error().code() == Errc::kLocked ? error::kNonEmptyGroup
                                                   : coordinator_code(deleted.error());
  };
  protocol::DeleteGroupsResponse response;
  for (const std::string& group : request.groups_names) {
    response.results.push_back({group, remove_one(group)});
  }
  return response;
}

}  // namespace weir::log::broker
