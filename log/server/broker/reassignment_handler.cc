#include "log/server/broker/reassignment_handler.h"

#include "log/server/broker/request_limits.h"
#include "log/storage/partition/topic_settings.h"

#include <map>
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

// The partitions of a request that go to the controller. Each one copies its topic's name, so only a
// few may be repeated or unknown. An unknown one can be new, since this node's metadata can lag.
template <class Item>
class ForwardedPartitions {
 public:
  explicit ForwardedPartitions(const PartitionCache& partitions) : partitions_(partitions) {}

  // If it returns false, `result` has the reason. Neither `topic` nor `result` may move.
  bool add(const std::string& topic, std::int32_t index, Item& result) {
    if (!partitions_.exists(topic, index)) {
      if (++irregular_ > kIrregularMax || !validate_topic_name(topic).ok()) {
        result.error_code = error::kUnknownTopicOrPartition;
        return false;
      }
    } else if (!seen_.insert({topic, index}).second && ++irregular_ > kIrregularMax) {
      repeated_item().store_in(result);
      return false;
    }
    results_.push_back(&result);
    return true;
  }

  // Stores the controller's outcomes in the results.
  auto reporter() const {
    return [results = results_](std::vector<Outcome> each) {
      for (std::size_t i = 0; i < results.size(); ++i) {
        std::move(each[i]).store_in(*results[i]);
      }
    };
  }

 private:
  static constexpr std::size_t kIrregularMax = 100;

  const PartitionCache& partitions_;
  std::size_t irregular_ = 0;
  std::set<std::pair<std::string_view, std::int32_t>> seen_;
  std::vector<Item*> results_;
};

void add_election_result(const TopicPartition& name, Outcome outcome,
                         ElectLeadersResponse& response) {
  auto& topics = response.replica_election_results;
  if (topics.empty() || topics.back().topic != name.topic) {
    topics.push_back({.topic = name.topic});
  }
  topics.back().partition_result.push_back(
      {name.partition.value(), outcome.code, std::move(outcome.message)});
}

// For a request without a list: elects in the partitions that need it.
void elect_everywhere(Mode& mode, Election kind, MetadataChanges::Options options,
                      AsyncReply<ElectLeadersResponse>& reply) {
  std::vector<TopicPartition> names;
  for (const auto& found :
       mode.find_partitions(kind == Election::kPreferred ? lacks_preferred_leader : lacks_leader)) {
    names.push_back(found.first);
  }
  const auto report = [names, &response = reply.response()](std::vector<Outcome> each) {
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (each[i].code != error::kElectionNotNeeded) {
        add_election_result(names[i], std::move(each[i]), response);
      }
    }
  };
  if (!names.empty()) {
    mode.elect(kind, names, options, reply.expect<std::vector<Outcome>>(report));
  }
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
  reply.response().error_code = checked.code;
  if (!request.topic_partitions) {
    if (checked.ok()) {
      elect_everywhere(mode_, kind, change_options(request.timeout_ms), reply);
    }
    reply.send();
    return;
  }
  ForwardedPartitions<ElectLeadersResponse::Partition> forwarded(call.session.partitions);
  std::vector<TopicPartition> names;
  auto& entries = reply.response().replica_election_results;
  entries.reserve(request.topic_partitions->size());
  for (const auto& topic : *request.topic_partitions) {
    auto& entry = entries.emplace_back();
    entry.topic = topic.topic;
    entry.partition_result.reserve(topic.partitions.size());
    for (const std::int32_t index : topic.partitions) {
      auto& result = entry.partition_result.emplace_back();
      result.partition_id = index;
      if (!checked.ok()) {
        Outcome(checked).store_in(result);  // version 0 has no error code of its own
      } else if (forwarded.add(topic.topic, index, result)) {
        names.push_back({topic.topic, PartitionId(index)});
      }
    }
  }
  if (!names.empty()) {
    mode_.elect(kind, names, change_options(request.timeout_ms),
                reply.expect<std::vector<Outcome>>(forwarded.reporter()));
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
  ForwardedPartitions<Response::Partition> forwarded(call.session.partitions);
  std::vector<MetadataChanges::Reassignment> moves;
  reply.response().responses.reserve(request.topics.size());
  for (const auto& topic : request.topics) {
    auto& entry = reply.response().responses.emplace_back();
    entry.name = topic.name;
    entry.partitions.reserve(topic.partitions.size());
    for (const auto& partition : topic.partitions) {
      auto& result = entry.partitions.emplace_back();
      result.partition_index = partition.partition_index;
      if (forwarded.add(topic.name, partition.partition_index, result)) {
        moves.push_back({{topic.name, PartitionId(partition.partition_index)}, partition.replicas});
      }
    }
  }
  if (!moves.empty()) {
    mode_.reassign(moves, change_options(request.timeout_ms),
                   reply.expect<std::vector<Outcome>>(forwarded.reporter()));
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
  std::map<std::string_view, std::set<std::int32_t>> asked;
  if (request.topics) {
    for (const auto& topic : *request.topics) {
      asked[topic.name].insert(topic.partition_indexes.begin(), topic.partition_indexes.end());
    }
  }
  for (const auto& [name, state] : mode_.find_partitions(is_being_reassigned)) {
    const auto found = asked.find(name.topic);
    if (request.topics &&
        (found == asked.end() || !found->second.contains(name.partition.value()))) {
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
