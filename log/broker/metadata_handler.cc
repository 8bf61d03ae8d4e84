#include "log/broker/metadata_handler.h"

#include "log/partition/topic_settings.h"
#include "log/segment/segment.h"

#include <set>

namespace weir::log::broker {
namespace {

using protocol::FindCoordinatorResponse;
using protocol::MetadataResponse;

MetadataResponse::Topic topic_metadata(LogDirectory& directory, const TopicDescription& topic) {
  MetadataResponse::Topic result{.name = topic.name, .is_internal = topic.internal};
  for (std::int32_t index = 0; index < topic.partitions; ++index) {
    // A partition that does not open keeps its leader, so that a client gets the real error.
    const auto partition = directory.partition({topic.name, PartitionId(index)});
    result.partitions.push_back(
        {.partition_index = index,
         .leader_id = kNodeId,
         .leader_epoch = partition.ok() ? (*partition)->offsets().leader_epoch.value() : -1,
         .replica_nodes = {kNodeId},
         .isr_nodes = {kNodeId}});
  }
  return result;
}

FindCoordinatorResponse::Coordinator coordinator_of(const std::string& key, std::int8_t type,
                                                    const Call& call) {
  constexpr std::int8_t kGroupKey = 0;
  constexpr std::int8_t kTransactionKey = 1;
  FindCoordinatorResponse::Coordinator result{.key = key, .node_id = -1, .port = -1};
  if (type != kGroupKey && type != kTransactionKey) {
    result.error_code = error::kInvalidRequest;
  } else if (type == kGroupKey && !call.access.allows_group(Operation::kDescribe, key)) {
    result.error_code = error::kGroupAuthorizationFailed;
  } else if (type == kTransactionKey &&
             !call.access.allows_transaction(Operation::kDescribe, key)) {
    result.error_code = error::kTransactionalIdAuthorizationFailed;
  } else {
    result.node_id = kNodeId;
    result.host = call.session.client.advertised_host;
    result.port = call.session.client.advertised_port;
  }
  return result;
}

std::int32_t cluster_operations(const Authorizer& access) {
  return access.allows_cluster(Operation::kDescribe)
             ? access.allowed_operations(ResourceType::kCluster, kClusterName)
             : 0;
}

std::int64_t stored_bytes_of(const Partition& partition) {
  std::uint64_t bytes = 0;
  for (const std::shared_ptr<Segment>& segment : partition.segments()) {
    bytes += segment->size_bytes();
  }
  return static_cast<std::int64_t>(bytes);
}

// The partitions that a DescribeLogDirs request asks for, by topic.
std::map<std::string, std::set<std::int32_t>> log_dir_selection(
    LogDirectory& directory, const protocol::DescribeLogDirsRequest& request) {
  std::map<std::string, std::set<std::int32_t>> selection;
  if (request.topics) {
    for (const auto& topic : *request.topics) {
      selection[topic.topic].insert(topic.partitions.begin(), topic.partitions.end());
    }
    return selection;
  }
  for (const TopicDescription& topic : directory.list_topics()) {
    for (std::int32_t index = 0; index < topic.partitions; ++index) {
      selection[topic.name].insert(index);
    }
  }
  return selection;
}

}  // namespace

MetadataResponse::Topic MetadataHandler::named_topic(const std::string& name, bool may_create,
                                                     Call& call) const {
  if (!call.access.allows_topic(Operation::kDescribe, name)) {
    return {.error_code = error::kTopicAuthorizationFailed, .name = name};
  }
  if (!validate_topic_name(name).ok()) {
    return {.error_code = error::kInvalidTopic, .name = name};
  }
  Result<TopicDescription> topic = directory_.describe_topic(name);
  if (!topic.ok() && may_create && !is_internal_topic(name)) {
    if (!call.access.allows_cluster(Operation::kCreate) &&
        !call.access.allows_topic(Operation::kCreate, name)) {
      return {.error_code = error::kTopicAuthorizationFailed, .name = name};
    }
    topic = directory_.create_topic({.name = name, .partitions = options_.default_partitions});
    if (!topic.ok() && topic.error().code() != Errc::kInvalidTopic) {
      topic = directory_.describe_topic(name);  // another client may have created it
    }
  }
  if (!topic.ok()) {
    return {.error_code = storage_code(topic.error()), .name = name};
  }
  return topic_metadata(directory_, *topic);
}

MetadataResponse MetadataHandler::metadata(const protocol::MetadataRequest& request,
                                           Call& call) const {
  const ClientInfo& client = call.session.client;
  MetadataResponse response;
  response.brokers.push_back({kNodeId, client.advertised_host, client.advertised_port, {}});
  response.cluster_id = directory_.cluster_id();
  response.controller_id = kNodeId;
  if (!request.topics || (call.version == 0 && request.topics->empty())) {
    for (const TopicDescription& topic : directory_.list_topics()) {
      if (call.access.allows_topic(Operation::kDescribe, topic.name)) {
        response.topics.push_back(topic_metadata(directory_, topic));
      }
    }
  } else {
    const bool may_create = options_.auto_create_topics && request.allow_auto_topic_creation;
    std::set<std::string_view> seen;
    for (const auto& topic : *request.topics) {
      if (seen.insert(topic.name).second) {
        response.topics.push_back(named_topic(topic.name, may_create, call));
      }
    }
  }
  for (MetadataResponse::Topic& topic : response.topics) {
    if (request.include_topic_authorized_operations && topic.error_code == error::kNone) {
      topic.topic_authorized_operations =
          call.access.allowed_operations(ResourceType::kTopic, topic.name);
    }
  }
  if (request.include_cluster_authorized_operations) {
    response.cluster_authorized_operations = cluster_operations(call.access);
  }
  return response;
}

FindCoordinatorResponse MetadataHandler::find_coordinator(
    const protocol::FindCoordinatorRequest& request, Call& call) const {
  if (call.version < 4) {
    const auto found = coordinator_of(request.key, request.key_type, call);
    return {.error_code = found.error_code,
            .node_id = found.node_id,
            .host = found.host,
            .port = found.port};
  }
  FindCoordinatorResponse response;
  for (const std::string& key : request.coordinator_keys) {
    response.coordinators.push_back(coordinator_of(key, request.key_type, call));
  }
  return response;
}

protocol::DescribeClusterResponse MetadataHandler::describe_cluster(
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
  const ClientInfo& client = call.session.client;
  response.cluster_id = directory_.cluster_id();
  response.controller_id = kNodeId;
  response.brokers.push_back({kNodeId, client.advertised_host, client.advertised_port, {}});
  if (request.include_cluster_authorized_operations) {
    response.cluster_authorized_operations = cluster_operations(call.access);
  }
  return response;
}

protocol::DescribeLogDirsResponse MetadataHandler::describe_log_dirs(
    const protocol::DescribeLogDirsRequest& request, Call& call) const {
  if (!call.access.allows_cluster(Operation::kDescribe)) {
    return {.error_code = error::kClusterAuthorizationFailed};
  }
  protocol::DescribeLogDirsResponse response;
  auto& result = response.results.emplace_back();
  result.log_dir = directory_.layout().log;
  for (const auto& [topic, indexes] : log_dir_selection(directory_, request)) {
    auto& entry = result.topics.emplace_back();
    entry.name = topic;
    for (const std::int32_t index : indexes) {
      if (const auto partition = call.session.partitions.open(topic, index); partition.ok()) {
        entry.partitions.push_back(
            {.partition_index = index, .partition_size = stored_bytes_of(**partition)});
      }
    }
  }
  return response;
}

// With one broker there is never a reassignment. kafka-topics asks when it describes a topic.
protocol::ListPartitionReassignmentsResponse MetadataHandler::list_reassignments(
    const protocol::ListPartitionReassignmentsRequest& /*request*/, Call& call) const {
  const bool is_allowed = call.access.allows_cluster(Operation::kDescribe);
  return {.error_code = is_allowed ? error::kNone : error::kClusterAuthorizationFailed};
}

}  // namespace weir::log::broker
