#include "log/broker/topic_handler.h"

#include "log/broker/config_handler.h"
#include "log/partition/topic_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace weir::log::broker {
namespace {

using protocol::CreateTopicsRequest;
using protocol::CreateTopicsResponse;

constexpr std::int32_t kTopicPartitionsMax = 100'000;

// Adds one result per topic name. A name that occurs twice is refused.
template <class Topics, class Results, class Action>
void for_each_name(const Topics& topics, Results& results, const Action& action) {
  std::map<std::string_view, int> counts;
  for (const auto& topic : topics) {
    ++counts[topic.name];
  }
  for (const auto& topic : topics) {
    if (const int count = std::exchange(counts[topic.name], 0); count > 0) {
      auto& result = results.emplace_back();
      result.name = topic.name;
      (count == 1 ? action(topic, result)
                  : Outcome{error::kInvalidRequest, "the request names the topic more than once"})
          .store_in(result);
    }
  }
}

template <class Assignments>
bool assigns_only_this_broker(const Assignments& assignments) {
  return std::ranges::all_of(assignments, [](const auto& assignment) {
    return assignment.broker_ids.size() == 1 && assignment.broker_ids[0] == kNodeId;
  });
}

Outcome invalid_assignment() {
  return {error::kInvalidReplicaAssignment,
          fmt::format("assign each new partition exactly once, to broker {} alone", kNodeId)};
}

Outcome read_partition_count(const CreateTopicsRequest::Topic& topic, TopicSpec& spec) {
  if (!topic.assignments.empty()) {
    if (topic.num_partitions != -1 || topic.replication_factor != -1) {
      return {error::kInvalidRequest,
              "with an assignment, the partition count and the replication factor must be -1"};
    }
    std::set<std::int32_t> indexes;
    for (const auto& assignment : topic.assignments) {
      indexes.insert(assignment.partition_index);
    }
    spec.partitions = static_cast<std::int32_t>(topic.assignments.size());
    if (!assigns_only_this_broker(topic.assignments) ||
        indexes.size() != topic.assignments.size() || *indexes.begin() != 0 ||
        *indexes.rbegin() != spec.partitions - 1) {
      return invalid_assignment();
    }
  } else if (topic.replication_factor != -1 && topic.replication_factor != 1) {
    return {error::kInvalidReplicationFactor,
            fmt::format("replication factor {} is not possible with one broker; use 1 or -1",
                        topic.replication_factor)};
  } else if (topic.num_partitions != -1) {
    spec.partitions = topic.num_partitions;
  }
  if (spec.partitions < 1 || spec.partitions > kTopicPartitionsMax) {
    return {error::kInvalidPartitions, fmt::format("a topic cannot have {} partitions; use 1 to {}",
                                                   spec.partitions, kTopicPartitionsMax)};
  }
  return {};
}

Outcome read_topic_spec(const CreateTopicsRequest::Topic& topic, TopicSpec& spec) {
  if (const Status named = validate_topic_name(topic.name); !named.ok()) {
    return outcome_of(named);
  }
  if (is_internal_topic(topic.name)) {
    return {error::kInvalidTopic,
            fmt::format("topic {} is internal; choose another name", topic.name)};
  }
  for (const auto& config : topic.configs) {
    if (!config.value) {
      return {error::kInvalidConfig, fmt::format("setting {} needs a value", config.name)};
    }
    if (!is_replication_setting(config.name)) {
      spec.config[config.name] = *config.value;
    }
  }
  const Status parsed = parse_topic_settings(spec.name, spec.config).status();
  return parsed.ok() ? read_partition_count(topic, spec) : outcome_of(parsed);
}

}  // namespace

Outcome TopicHandler::create_topic(const CreateTopicsRequest::Topic& topic, bool validate_only,
                                   Call& call, CreateTopicsResponse::Topic& result) const {
  if (!call.access.allows_cluster(Operation::kCreate) &&
      !call.access.allows_topic(Operation::kCreate, topic.name)) {
    return {error::kTopicAuthorizationFailed};
  }
  TopicSpec spec{.name = topic.name, .partitions = options_.default_partitions};
  if (Outcome read = read_topic_spec(topic, spec); !read.ok()) {
    return read;
  }
  if (!validate_only) {
    const Result<TopicDescription> created = directory_.create_topic(spec);
    if (!created.ok()) {
      return outcome_of(created.status());
    }
    result.topic_id = created->id;
  } else if (directory_.describe_topic(topic.name).ok()) {
    return {error::kTopicAlreadyExists, fmt::format("topic {} exists already", topic.name)};
  }
  if (!call.access.allows_topic(Operation::kDescribeConfigs, topic.name)) {
    result.topic_config_error_code = error::kTopicAuthorizationFailed;
    return {};
  }
  result.num_partitions = spec.partitions;
  result.replication_factor = 1;
  result.configs.emplace();
  for (const TopicSetting& setting : list_topic_settings(spec.config)) {
    result.configs->push_back(
        {.name = setting.name, .value = setting.value, .config_source = config_source_of(setting)});
  }
  return {};
}

CreateTopicsResponse TopicHandler::create(const CreateTopicsRequest& request, Call& call) const {
  CreateTopicsResponse response;
  for_each_name(request.topics, response.topics, [&](const auto& topic, auto& result) {
    return create_topic(topic, request.validate_only, call, result);
  });
  return response;
}

Outcome TopicHandler::delete_topic(protocol::DeleteTopicsResponse::Entry& topic, Call& call) const {
  if (topic.name.has_value() != topic.topic_id.is_zero()) {
    return {error::kInvalidRequest, "give either the name or the ID of the topic"};
  }
  if (!topic.name) {
    const std::vector<TopicDescription> all = directory_.list_topics();
    const auto found = std::ranges::find(all, topic.topic_id, &TopicDescription::id);
    if (found == all.end()) {
      return {error::kUnknownTopicId};
    }
    if (!call.access.allows_topic(Operation::kDescribe, found->name)) {
      return {error::kTopicAuthorizationFailed};
    }
    topic.name = found->name;
  }
  if (!call.access.allows_cluster(Operation::kDelete) &&
      !call.access.allows_topic(Operation::kDelete, *topic.name)) {
    return {error::kTopicAuthorizationFailed};
  }
  return outcome_of(directory_.delete_topic(*topic.name));
}

protocol::DeleteTopicsResponse TopicHandler::remove(const protocol::DeleteTopicsRequest& request,
                                                    Call& call) const {
  protocol::DeleteTopicsResponse response;
  for (const std::string& name : request.topic_names) {
    response.responses.push_back({.name = name});
  }
  for (const auto& topic : request.topics) {
    response.responses.push_back({.name = topic.name, .topic_id = topic.topic_id});
  }
  for (auto& topic : response.responses) {
    delete_topic(topic, call).store_in(topic);
  }
  return response;
}

Outcome TopicHandler::grow_topic(const protocol::CreatePartitionsRequest::Topic& topic,
                                 bool validate_only) const {
  const Result<TopicDescription> current = directory_.describe_topic(topic.name);
  if (!current.ok()) {
    return outcome_of(current.status());
  }
  if (topic.count <= current->partitions || topic.count > kTopicPartitionsMax) {
    return {error::kInvalidPartitions,
            fmt::format("topic {} has {} partitions and can only grow; use {} to {}", topic.name,
                        current->partitions, current->partitions + 1, kTopicPartitionsMax)};
  }
  if (topic.assignments && (std::ssize(*topic.assignments) != topic.count - current->partitions ||
                            !assigns_only_this_broker(*topic.assignments))) {
    return invalid_assignment();
  }
  if (is_ordered_topic(current->config)) {
    return {error::kPolicyViolation,
            fmt::format("topic {} has weir.ordered=true, and new partitions would move its keys; "
                        "set weir.ordered=false first",
                        topic.name)};
  }
  if (validate_only) {
    return {current->internal ? error::kInvalidTopic : error::kNone};
  }
  Outcome grown =
      outcome_of(directory_.grow_topic(topic.name, topic.count, OrderedGrowth::kRefuse));
  grown.code = grown.code == error::kInvalidRequest ? error::kInvalidPartitions : grown.code;
  return grown;
}

protocol::CreatePartitionsResponse TopicHandler::create_partitions(
    const protocol::CreatePartitionsRequest& request, Call& call) const {
  protocol::CreatePartitionsResponse response;
  for_each_name(request.topics, response.results, [&](const auto& topic, auto& /*result*/) {
    return call.access.allows_topic(Operation::kAlter, topic.name)
               ? grow_topic(topic, request.validate_only)
               : Outcome{error::kTopicAuthorizationFailed};
  });
  return response;
}

}  // namespace weir::log::broker
