#include "log/server/broker/topic_handler.h"

#include "log/server/broker/config_handler.h"
#include "log/storage/partition/topic_settings.h"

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
  results.reserve(topics.size());  // callbacks point into it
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

Outcome incomplete_assignment() {
  return {error::kInvalidReplicaAssignment, "assign each new partition exactly once"};
}

Outcome read_placement(const CreateTopicsRequest::Topic& topic, TopicSpec& spec,
                       std::vector<NodeIds>& assignment) {
  spec.replication_factor = topic.replication_factor;
  if (!topic.assignments.empty()) {
    if (topic.num_partitions != -1 || topic.replication_factor != -1) {
      return {error::kInvalidRequest,
              "with an assignment, the partition count and the replication factor must be -1"};
    }
    assignment.resize(topic.assignments.size());
    for (const auto& given : topic.assignments) {
      if (const auto index = static_cast<std::size_t>(given.partition_index);
          index < assignment.size()) {
        assignment[index] = given.broker_ids;
      }
    }
    if (std::ranges::count(assignment, NodeIds()) > 0) {
      return incomplete_assignment();
    }
    spec.partitions = static_cast<std::int32_t>(assignment.size());
  } else if (topic.num_partitions != -1) {
    spec.partitions = topic.num_partitions;
  }
  if (spec.partitions < 1 || spec.partitions > kTopicPartitionsMax) {
    return {error::kInvalidPartitions, fmt::format("a topic cannot have {} partitions; use 1 to {}",
                                                   spec.partitions, kTopicPartitionsMax)};
  }
  return {};
}

Outcome read_topic_spec(const CreateTopicsRequest::Topic& topic, TopicSpec& spec,
                        std::vector<NodeIds>& assignment) {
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
    if (!is_throttle_setting(config.name)) {
      spec.config[config.name] = *config.value;
    }
  }
  const Status parsed = parse_topic_settings(spec.name, spec.config).status();
  return parsed.ok() ? read_placement(topic, spec, assignment) : outcome_of(parsed);
}

}  // namespace

void TopicHandler::describe_created(const TopicSpec& spec, const Authorizer& access,
                                    CreateTopicsResponse::Topic& result) const {
  std::int32_t factor =
      spec.replication_factor > 0 ? spec.replication_factor : mode_.default_replication_factor();
  if (const std::optional<TopicDescription> topic = mode_.topic(spec.name)) {
    result.topic_id = topic->id;
    factor = topic->replication_factor;
  }
  if (!access.allows_topic(Operation::kDescribeConfigs, spec.name)) {
    result.topic_config_error_code = error::kTopicAuthorizationFailed;
    return;
  }
  result.num_partitions = spec.partitions;
  result.replication_factor = static_cast<std::int16_t>(factor);
  result.configs.emplace();
  for (const TopicSetting& setting : effective_settings(spec.config, factor)) {
    result.configs->push_back(
        {.name = setting.name, .value = setting.value, .config_source = config_source_of(setting)});
  }
}

void TopicHandler::create(const CreateTopicsRequest& request, Call& call) const {
  AsyncReply<CreateTopicsResponse> reply(call);
  const auto start = [&](const CreateTopicsRequest::Topic& topic,
                         CreateTopicsResponse::Topic& result) -> Outcome {
    if (!call.access.allows_creating_topic(topic.name)) {
      return {error::kTopicAuthorizationFailed};
    }
    TopicSpec spec{.name = topic.name, .partitions = options_.default_partitions};
    std::vector<NodeIds> assignment;
    if (Outcome read = read_topic_spec(topic, spec, assignment); !read.ok()) {
      return read;
    }
    mode_.create_topic(
        spec, assignment, change_options(request.timeout_ms, request.validate_only),
        reply.expect<Outcome>([this, spec, &access = call.access, &result](Outcome created) {
          if (created.ok()) {
            describe_created(spec, access, result);
          }
          std::move(created).store_in(result);
        }));
    return {};
  };
  for_each_name(request.topics, reply.response().topics, start);
  reply.send();
}

Outcome TopicHandler::find_deleted(protocol::DeleteTopicsResponse::Entry& entry,
                                   const Authorizer& access,
                                   std::optional<TopicDescription>& topic) const {
  if (entry.name.has_value() != entry.topic_id.is_zero()) {
    return {error::kInvalidRequest, "give either the name or the ID of the topic"};
  }
  if (!mode_.has_caught_up()) {
    return catching_up();
  }
  if (entry.name) {
    topic = mode_.topic(*entry.name);
  } else {
    const std::vector<TopicDescription> all = mode_.topics();
    const auto found = std::ranges::find(all, entry.topic_id, &TopicDescription::id);
    if (found == all.end()) {
      return {error::kUnknownTopicId};
    }
    if (!access.allows_topic(Operation::kDescribe, found->name)) {
      return {error::kTopicAuthorizationFailed};
    }
    entry.name = found->name;
    topic = *found;
  }
  if (!access.allows_cluster(Operation::kDelete) &&
      !access.allows_topic(Operation::kDelete, *entry.name)) {
    return {error::kTopicAuthorizationFailed};
  }
  return {topic ? error::kNone : error::kUnknownTopicOrPartition};
}

void TopicHandler::remove(const protocol::DeleteTopicsRequest& request, Call& call) const {
  AsyncReply<protocol::DeleteTopicsResponse> reply(call);
  auto& entries = reply.response().responses;
  for (const std::string& name : request.topic_names) {
    entries.push_back({.name = name});
  }
  for (const auto& topic : request.topics) {
    entries.push_back({.name = topic.name, .topic_id = topic.topic_id});
  }
  for (auto& entry : entries) {
    std::optional<TopicDescription> topic;
    find_deleted(entry, call.access, topic).store_in(entry);
    if (entry.error_code != error::kNone) {
      continue;
    }
    mode_.delete_topic(*topic, change_options(request.timeout_ms),
                       reply.expect<Outcome>([&entry](Outcome deleted) {
                         if (deleted.code == error::kUnknownTopicId && entry.topic_id.is_zero()) {
                           deleted = {error::kUnknownTopicOrPartition};  // the client gave a name
                         }
                         std::move(deleted).store_in(entry);
                       }));
  }
  reply.send();
}

Outcome TopicHandler::check_new_partitions(
    const protocol::CreatePartitionsRequest::Topic& topic) const {
  const std::optional<TopicDescription> current = mode_.topic(topic.name);
  if (!current) {
    return mode_.unknown_topic(topic.name);
  }
  if (topic.count <= current->partitions || topic.count > kTopicPartitionsMax) {
    return {error::kInvalidPartitions,
            fmt::format("topic {} has {} partitions and can only grow; use {} to {}", topic.name,
                        current->partitions, current->partitions + 1, kTopicPartitionsMax)};
  }
  if (topic.assignments && std::ssize(*topic.assignments) != topic.count - current->partitions) {
    return incomplete_assignment();
  }
  if (is_ordered_topic(current->config)) {
    return {error::kPolicyViolation,
            fmt::format("topic {} has weir.ordered=true, and new partitions would move its keys; "
                        "set weir.ordered=false first",
                        topic.name)};
  }
  return {};
}

void TopicHandler::create_partitions(const protocol::CreatePartitionsRequest& request,
                                     Call& call) const {
  AsyncReply<protocol::CreatePartitionsResponse> reply(call);
  for_each_name(request.topics, reply.response().results,
                [&](const auto& topic, auto& result) -> Outcome {
                  if (!call.access.allows_topic(Operation::kAlter, topic.name)) {
                    return {error::kTopicAuthorizationFailed};
                  }
                  if (Outcome checked = check_new_partitions(topic); !checked.ok()) {
                    return checked;
                  }
                  std::vector<NodeIds> assignment;
                  if (topic.assignments) {
                    for (const auto& given : *topic.assignments) {
                      assignment.push_back(given.broker_ids);
                    }
                  }
                  mode_.grow_topic(topic.name, topic.count, assignment,
                                   change_options(request.timeout_ms, request.validate_only),
                                   reply.store_in(result));
                  return {};
                });
  reply.send();
}

}  // namespace weir::log::broker
