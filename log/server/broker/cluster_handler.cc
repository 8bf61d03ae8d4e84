#include "log/server/broker/cluster_handler.h"

#include "log/server/broker/broker_list.h"

namespace weir::log::broker {
namespace {

using protocol::DescribeQuorumResponse;
using protocol::FindCoordinatorResponse;

FindCoordinatorResponse::Coordinator coordinator_of(const std::string& key, Topology::KeyType type,
                                                    const Topology& topology,
                                                    const BrokerList& brokers,
                                                    const Authorizer& access) {
  using enum Topology::KeyType;
  FindCoordinatorResponse::Coordinator result{.key = key, .node_id = -1, .port = -1};
  if (type != kGroup && type != kTransaction) {
    result.error_code = error::kInvalidRequest;
  } else if (type == kGroup && !access.allows_group(Operation::kDescribe, key)) {
    result.error_code = error::kGroupAuthorizationFailed;
  } else if (type == kTransaction && !access.allows_transaction(Operation::kDescribe, key)) {
    result.error_code = error::kTransactionalIdAuthorizationFailed;
  } else if (const BrokerAddress* broker = brokers.find(topology.coordinator(type, key))) {
    result.node_id = broker->id;
    result.host = broker->host;
    result.port = broker->port;
  } else {
    result.error_code = error::kCoordinatorNotAvailable;
  }
  return result;
}

template <class Entry>
Entry quorum_entry(const QuorumStatus::Member& member, Offset high_watermark, const Clock& clock) {
  Entry entry{member.id, member.directory, member.log_end.value()};
  if (member.last_contact) {
    const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(clock.monotonic() -
                                                                           *member.last_contact);
    entry.last_fetch_timestamp = clock.now() - age.count();
    entry.last_caught_up_timestamp =
        member.log_end >= high_watermark ? entry.last_fetch_timestamp : -1;
  }
  return entry;
}

DescribeQuorumResponse::Partition quorum_partition(const Outcome& outcome,
                                                   const QuorumStatus& status, const Clock& clock) {
  DescribeQuorumResponse::Partition result{.leader_id = outcome.ok() ? status.leader : kNoNode,
                                           .leader_epoch = status.epoch.value(),
                                           .high_watermark = status.high_watermark.value()};
  if (!outcome.ok()) {
    Outcome{
        error::kNotLeaderOrFollower,
        "the metadata quorum has no leader; a majority of its voters must run and reach each other"}
        .store_in(result);
  }
  for (const QuorumStatus::Member& member : status.members) {
    if (member.is_voter) {
      result.current_voters.push_back(
          quorum_entry<DescribeQuorumResponse::Voter>(member, status.high_watermark, clock));
    } else {
      result.observers.push_back(
          quorum_entry<DescribeQuorumResponse::Observer>(member, status.high_watermark, clock));
    }
  }
  return result;
}

}  // namespace

FindCoordinatorResponse ClusterHandler::find_coordinator(
    const protocol::FindCoordinatorRequest& request, Call& call) const {
  const BrokerList brokers(mode_, call.session.client);
  const auto type = static_cast<Topology::KeyType>(request.key_type);
  if (call.version < 4) {
    const auto found = coordinator_of(request.key, type, mode_, brokers, call.access);
    return {.error_code = found.error_code,
            .node_id = found.node_id,
            .host = found.host,
            .port = found.port};
  }
  FindCoordinatorResponse response;
  for (const std::string& key : request.coordinator_keys) {
    response.coordinators.push_back(coordinator_of(key, type, mode_, brokers, call.access));
  }
  return response;
}

protocol::DescribeClusterResponse ClusterHandler::describe_cluster(
    const protocol::DescribeClusterRequest& request, Call& call) const {
  constexpr std::int8_t kBrokers = 1;
  constexpr std::int8_t kControllers = 2;
  protocol::DescribeClusterResponse response;
  if (request.endpoint_type != kBrokers) {
    response.error_code = request.endpoint_type == kControllers ? error::kMismatchedEndpointType
                                                                : error::kUnsupportedEndpointType;
    response.error_message = "this server has only broker endpoints; connect to it as a broker";
    return response;
  }
  const BrokerList usable(mode_, call.session.client);
  response.cluster_id = mode_.cluster_id();
  response.controller_id = usable.controller();
  for (const BrokerAddress& broker :
       request.include_fenced_brokers ? mode_.brokers(call.session.client) : usable.all()) {
    response.brokers.push_back(
        {broker.id, broker.host, broker.port, broker.rack, broker.is_fenced, broker.is_restarting});
  }
  if (request.include_cluster_authorized_operations) {
    response.cluster_authorized_operations = call.access.allowed_cluster_operations();
  }
  return response;
}

void ClusterHandler::describe_quorum(const protocol::DescribeQuorumRequest& request,
                                     Call& call) const {
  if (!call.access.allows_cluster(Operation::kDescribe)) {
    call.responder.send(DescribeQuorumResponse{.error_code = error::kClusterAuthorizationFailed});
    return;
  }
  if (request.topics.size() != 1 || request.topics[0].topic_name != kMetadataTopic ||
      request.topics[0].partitions.size() != 1 ||
      request.topics[0].partitions[0].partition_index != 0) {
    call.responder.send(DescribeQuorumResponse{error::kUnknownTopicOrPartition,
                                               "ask for partition 0 of __cluster_metadata alone"});
    return;
  }
  AsyncReply<DescribeQuorumResponse> reply(call);
  const auto describe = [this, &response = reply.response(), &client = call.session.client](
                            const Outcome& outcome, const QuorumStatus& status) {
    response.topics.push_back(
        {std::string(kMetadataTopic), {quorum_partition(outcome, status, directory_.clock())}});
    for (const BrokerAddress& broker : mode_.brokers(client)) {
      const auto member = std::ranges::find(status.members, broker.id, &QuorumStatus::Member::id);
      if (member != status.members.end() && member->is_voter && broker.port >= 0) {
        const std::string listener = client.listener.empty() ? "PLAINTEXT" : client.listener;
        response.nodes.push_back(
            {broker.id, {{listener, broker.host, static_cast<std::uint16_t>(broker.port)}}});
      }
    }
  };
  mode_.describe_quorum(reply.expect<Outcome, QuorumStatus>(describe));
  reply.send();
}

void ClusterHandler::unregister(const protocol::UnregisterBrokerRequest& request,
                                Call& call) const {
  AsyncReply<protocol::UnregisterBrokerResponse> reply(call);
  if (call.access.allows_cluster(Operation::kAlter)) {
    mode_.unregister(request.broker_id, reply.store_in(reply.response()));
  } else {
    reply.response().error_code = error::kClusterAuthorizationFailed;
  }
  reply.send();
}

}  // namespace weir::log::broker
