#include "log/server/broker/reassignment_handler.h"

#include <set>

namespace weir::log::broker {
namespace {

using protocol::ElectLeadersResponse;
using Election = MetadataChanges::Election;

bool lacks_preferred_leader(const PartitionImage& state) {
  return !state.replicas.empty() && state.leader != state.replicas.front();
}
bool lacks_leader(const PartitionImage& state) {
  return state.leader == kNoNode;
}

// Sorted. Without a list, those that need the election.
std::vector<TopicPartition> election_candidates(const protocol::ElectLeadersRequest& request,
                                                Election kind, const Topology& topology) {
  std::set<TopicPartition> names;
  if (request.topic_partitions) {
    for (const auto& topic : *request.topic_partitions) {
      for (const std::int32_t index : topic.partitions) {
        names.insert({topic.topic, PartitionId(index)});
      }
    }
  } else {
    for (const auto& found : topology.find_partitions(
             kind == Election::kPreferred ? lacks_preferred_leader : lacks_leader)) {
      names.insert(found.first);
    }
  }
  return {names.begin(), names.end()};
}

void add_election_result(const TopicPartition& name, Outcome outcome,
                         ElectLeadersResponse& response) {
  auto& topics = response.replica_election_results;
  if (topics.empty() || topics.back().topic != name.topic) {
    topics.push_back({.topic = name.topic});
  }
  topics.back().partition_result.push_back(
      {name.partition.value(), outcome.code, std::move(outcome.message)});
}

Outcome check_election(const protocol::ElectLeadersRequest& request, const Authorizer& access,
                       const Topology& topology) {
  if (!access.allows_cluster(Operation::kAlter)) {
    return {error::kClusterAuthorizationFailed};
  }
  if (request.election_type != 0 && request.election_type != 1) {
    return {error::kInvalidRequest, "the election type must be 0 (preferred) or 1 (unclean)"};
  }
  return topology.has_caught_up() ? Outcome() : catching_up();
}

}  // namespace

void ReassignmentHandler::elect(const protocol::ElectLeadersRequest& request, Call& call) const {
  AsyncReply<ElectLeadersResponse> reply(call);
  const Election kind = request.election_type == 0 ? Election::kPreferred : Election::kUnclean;
  const Outcome checked = check_election(request, call.access, mode_);
  const bool is_listed = request.topic_partitions.has_value();
  const std::vector<TopicPartition> names = checked.ok() || is_listed
                                                ? election_candidates(request, kind, mode_)
                                                : std::vector<TopicPartition>();
  const auto report = [names, is_listed, &response = reply.response()](std::vector<Outcome> each) {
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (is_listed || each[i].code != error::kElectionNotNeeded) {
        add_election_result(names[i], std::move(each[i]), response);
      }
    }
  };
  reply.response().error_code = checked.code;
  if (!checked.ok()) {
    report(std::vector(names.size(), checked));  // version 0 has no error code of its own
  } else if (!names.empty()) {
    mode_.elect(kind, names, change_options(request.timeout_ms),
                reply.expect<std::vector<Outcome>>(report));
  }
  reply.send();
}

void ReassignmentHandler::alter(const protocol::AlterPartitionReassignmentsRequest& request,
                                Call& call) const {
  using Response = protocol::AlterPartitionReassignmentsResponse;
  if (!call.access.allows_cluster(Operation::kAlter)) {
    call.responder.send(Response{.error_code = error::kClusterAuthorizationFailed});
    return;
  }
  AsyncReply<Response> reply(call);
  std::vector<MetadataChanges::Reassignment> moves;
  for (const auto& topic : request.topics) {
    auto& entry = reply.response().responses.emplace_back();
    entry.name = topic.name;
    for (const auto& partition : topic.partitions) {
      entry.partitions.push_back({.partition_index = partition.partition_index});
      moves.push_back({{topic.name, PartitionId(partition.partition_index)}, partition.replicas});
    }
  }
  const auto report = [&response = reply.response()](std::vector<Outcome> each) {
    std::size_t next = 0;
    for (auto& topic : response.responses) {
      for (auto& partition : topic.partitions) {
        std::move(each[next++]).store_in(partition);
      }
    }
  };
  if (!moves.empty()) {
    mode_.reassign(moves, change_options(request.timeout_ms),
                   reply.expect<std::vector<Outcome>>(report));
  }
  reply.send();
}

protocol::ListPartitionReassignmentsResponse ReassignmentHandler::list(
    const protocol::ListPartitionReassignmentsRequest& request, Call& call) const {
  protocol::ListPartitionReassignmentsResponse response;
  if (!call.access.allows_cluster(Operation::kDescribe)) {
    return {.error_code = error::kClusterAuthorizationFailed};
  }
  if (!mode_.has_caught_up()) {
    catching_up().store_in(response);
    return response;
  }
  std::set<TopicPartition> asked;
  if (request.topics) {
    for (const auto& topic : *request.topics) {
      for (const std::int32_t index : topic.partition_indexes) {
        asked.insert({topic.name, PartitionId(index)});
      }
    }
  }
  for (const auto& [name, state] : mode_.find_partitions(is_being_reassigned)) {
    if (request.topics && !asked.contains(name)) {
      continue;
    }
    if (response.topics.empty() || response.topics.back().name != name.topic) {
      response.topics.push_back({.name = name.topic});
    }
    response.topics.back().partitions.push_back(
        {name.partition.value(), state.replicas, state.adding, state.removing});
  }
  return response;
}

}  // namespace weir::log::broker
