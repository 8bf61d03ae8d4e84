#include "log/server/broker/metadata_handler.h"

#include "log/directory/metadata_cache.h"
#include "log/server/broker/broker_list.h"
#include "log/server/broker/request_limits.h"
#include "log/storage/partition/topic_settings.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <set>

namespace weir::log::broker {
namespace {

using protocol::DescribeTopicPartitionsResponse;
using protocol::MetadataResponse;

template <class Entry>
Entry partition_entry(std::int32_t index, const PartitionImage& state, const BrokerList& brokers) {
  const bool has_leader = brokers.find(state.leader) != nullptr;
  Entry entry{.error_code = has_leader ? error::kNone : error::kLeaderNotAvailable,
              .partition_index = index,
              .leader_id = has_leader ? state.leader : kNoNode,
              .leader_epoch = state.leader_epoch.value(),
              .replica_nodes = state.replicas,
              .isr_nodes = state.isr};
  for (const NodeId replica : state.replicas) {
    if (brokers.find(replica) == nullptr) {
      entry.offline_replicas.push_back(replica);
    }
  }
  return entry;
}

// Finds the topic, or sets `code` to the reason why the client cannot see it.
std::optional<TopicDescription> visible_topic(const Topology& topology, const Authorizer& access,
                                              const std::string& name, std::int16_t& code) {
  const bool has_caught_up = topology.has_caught_up();  // before the lookup, since it can change
  std::optional<TopicDescription> topic;
  if (!access.allows_topic(Operation::kDescribe, name)) {
    code = error::kTopicAuthorizationFailed;
  } else if (!validate_topic_name(name).ok()) {
    code = error::kInvalidTopic;
  } else if (!has_caught_up) {
    code = error::kLeaderNotAvailable;
  } else {
    topic = topology.topic(name);
    code = topic ? error::kNone : error::kUnknownTopicOrPartition;
  }
  return topic;
}

std::set<std::string> visible_topic_names(const Topology& topology, const Authorizer& access) {
  std::set<std::string> names;
  for (TopicDescription& topic : topology.topics()) {
    if (access.permits(Operation::kDescribe, ResourceType::kTopic, topic.name)) {
      names.insert(std::move(topic.name));
    }
  }
  return names;
}

// Fills the topics of one Metadata response.
struct TopicDescriber {
  const Topology& topology;
  const Authorizer& access;
  BrokerList brokers;
  bool includes_operations = false;

  void describe(MetadataResponse::Topic& result) const {
    const auto topic = result.name
                           ? visible_topic(topology, access, *result.name, result.error_code)
                           : visible_topic_by_id(result);
    if (!topic) {
      return;
    }
    result.name = topic->name;
    result.topic_id = topic->id;
    result.is_internal = topic->internal;
    std::int32_t index = 0;
    for (const PartitionImage& state : topology.partitions(*topic, 0, topic->partitions)) {
      result.partitions.push_back(
          partition_entry<MetadataResponse::Partition>(index++, state, brokers));
    }
    if (result.partitions.empty()) {
      result.error_code = error::kLeaderNotAvailable;  // it was deleted meanwhile
    } else if (includes_operations) {
      result.topic_authorized_operations =
          access.allowed_operations(ResourceType::kTopic, topic->name);
    }
  }

  // An error does not reveal the topic's name.
  std::optional<TopicDescription> visible_topic_by_id(MetadataResponse::Topic& result) const {
    const bool has_caught_up = topology.has_caught_up();
    const std::string name = topology.metadata().read([&result](const MetadataImage& image) {
      const TopicImage* const found = image.find(result.topic_id);
      return found == nullptr ? std::string() : found->name;
    });
    result.error_code = has_caught_up ? error::kUnknownTopicId : error::kLeaderNotAvailable;
    if (name.empty()) {
      return std::nullopt;
    }
    auto topic = visible_topic(topology, access, name, result.error_code);
    if (topic ? topic->id != result.topic_id
              : result.error_code == error::kUnknownTopicOrPartition) {
      result.error_code = error::kUnknownTopicId;  // it was deleted meanwhile
      return std::nullopt;
    }
    return topic;
  }

  // Another client may have created the topic first.
  void describe_created(const Outcome& created, MetadataResponse::Topic& result) const {
    describe(result);
    if (created.code == error::kInvalidTopic || created.code == error::kInvalidReplicationFactor) {
      result.error_code = created.code;
    } else if (created.code == error::kRequestTimedOut && result.partitions.empty()) {
      result.error_code = error::kLeaderNotAvailable;
    }
  }
};

// Each result has a name or an ID. If the request gives both, the ID counts.
std::vector<MetadataResponse::Topic> requested_topics(const protocol::MetadataRequest& request) {
  std::vector<MetadataResponse::Topic> topics;
  std::set<std::string_view> names;
  std::set<Uuid> ids;
  for (const auto& topic : *request.topics) {
    if (!topic.name || !topic.topic_id.is_zero()) {
      if (ids.insert(topic.topic_id).second) {
        topics.push_back({.topic_id = topic.topic_id});
      }
    } else if (names.insert(*topic.name).second) {
      topics.push_back({.name = topic.name});
    }
  }
  return topics;
}

std::vector<MetadataResponse::Topic> topics_named(const std::set<std::string>& names) {
  std::vector<MetadataResponse::Topic> topics;
  topics.reserve(names.size());
  for (const std::string& name : names) {
    topics.push_back({.name = name});
  }
  return topics;
}

}  // namespace

// Kafka would create the topic, so its clients retry without an error.
void MetadataHandler::note_missing(const std::string& topic) const {
  constexpr int kRequestsBeforeWarning = 20;
  constexpr std::size_t kMissingTopicsMax = 100;
  const MutexLock lock(mutex_);
  if (missing_.size() >= kMissingTopicsMax && !missing_.contains(topic)) {
    return;
  }
  int& requests = missing_[topic];
  requests = std::min(requests, kRequestsBeforeWarning) + 1;
  if (requests == kRequestsBeforeWarning) {
    WEIR_WARN(
        "clients keep asking to create a topic on first use; create it, or set "
        "auto.create.topics.enable=true topic={}",
        topic);
  }
}

void MetadataHandler::metadata(const protocol::MetadataRequest& request, Call& call) const {
  const bool asks_all = !request.topics || (call.version == 0 && request.topics->empty());
  if (asks_all && !mode_.has_caught_up()) {
    call.responder.send(MetadataResponse());  // clients retry if there are no brokers
    return;
  }
  const TopicDescriber describer{mode_, call.access, BrokerList(mode_, call.session.client),
                                 request.include_topic_authorized_operations};
  AsyncReply<MetadataResponse> reply(call);
  MetadataResponse& response = reply.response();
  for (const BrokerAddress& broker : describer.brokers.all()) {
    response.brokers.push_back({broker.id, broker.host, broker.port, broker.rack});
  }
  response.cluster_id = mode_.cluster_id();
  response.controller_id = describer.brokers.controller();
  if (request.include_cluster_authorized_operations) {
    response.cluster_authorized_operations = call.access.allowed_cluster_operations();
  }
  response.topics =
      asks_all ? topics_named(visible_topic_names(mode_, call.access)) : requested_topics(request);
  const bool may_create =
      !asks_all && options_.auto_create_topics && request.allow_auto_topic_creation;
  std::int64_t creations_left = std::clamp<std::int64_t>(
      kNewPartitionsMax / std::max(options_.default_partitions, 1), 1, kAutoCreatedTopicsMax);
  for (MetadataResponse::Topic& topic : response.topics) {
    describer.describe(topic);
    if (topic.error_code == error::kUnknownTopicOrPartition && request.allow_auto_topic_creation &&
        !options_.auto_create_topics) {
      note_missing(*topic.name);
    }
    if (!may_create || topic.error_code != error::kUnknownTopicOrPartition ||
        is_internal_topic(*topic.name)) {
      continue;
    }
    if (!call.access.allows_creating_topic(*topic.name)) {
      topic.error_code = error::kTopicAuthorizationFailed;
      continue;
    }
    if (--creations_left < 0) {
      topic.error_code = error::kLeaderNotAvailable;
      continue;
    }
    mode_.create_topic({.name = *topic.name, .partitions = options_.default_partitions}, {},
                       {.timeout = std::chrono::seconds(1)},
                       reply.expect<Outcome>([describer, &topic](const Outcome& created) {
                         describer.describe_created(created, topic);
                       }));
  }
  reply.send();
}

// KIP-966. The topics are sorted by name, and a cursor names the first partition of the next page.
DescribeTopicPartitionsResponse MetadataHandler::describe_partitions(
    const protocol::DescribeTopicPartitionsRequest& request, Call& call) const {
  constexpr std::int32_t kPageMax = 2000;  // max.request.partition.size.limit
  if (request.topics.empty() && !mode_.has_caught_up()) {
    return {.topics = {{.error_code = error::kLeaderNotAvailable}}};
  }
  std::set<std::string> names =
      request.topics.empty() ? visible_topic_names(mode_, call.access) : std::set<std::string>();
  for (const auto& topic : request.topics) {
    names.insert(topic.name);
  }
  const auto cursor = request.cursor.value_or(protocol::DescribeTopicPartitionsRequest::Cursor());
  const BrokerList brokers(mode_, call.session.client);
  DescribeTopicPartitionsResponse response;
  std::int32_t room = std::clamp(request.response_partition_limit, 1, kPageMax);
  for (auto name = names.lower_bound(cursor.topic_name); name != names.end(); ++name) {
    std::int32_t index = *name == cursor.topic_name ? std::max(cursor.partition_index, 0) : 0;
    if (room == 0) {
      response.next_cursor = DescribeTopicPartitionsResponse::Cursor{*name, index};
      break;
    }
    auto& result = response.topics.emplace_back();
    result.name = *name;
    const auto topic = visible_topic(mode_, call.access, *name, result.error_code);
    if (!topic) {
      continue;
    }
    result.topic_id = topic->id;
    result.is_internal = topic->internal;
    result.topic_authorized_operations =
        call.access.allowed_operations(ResourceType::kTopic, *name);
    for (const PartitionImage& state : mode_.partitions(*topic, index, room)) {
      auto entry =
          partition_entry<DescribeTopicPartitionsResponse::Partition>(index++, state, brokers);
      entry.eligible_leader_replicas = state.elr;
      entry.last_known_elr = state.last_known_elr;
      result.partitions.push_back(std::move(entry));
      --room;
    }
    if (index < topic->partitions) {
      response.next_cursor = DescribeTopicPartitionsResponse::Cursor{*name, index};
      break;
    }
  }
  return response;
}

}  // namespace weir::log::broker
