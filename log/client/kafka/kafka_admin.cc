#include "log/client/kafka/kafka_admin.h"

#include "log/client/kafka/optional_settings.h"
#include "log/storage/partition/topic_settings.h"

#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <set>

namespace weir::log::kafka {

Status KafkaAdmin::change_topic(const std::string& action, TopicResults results,
                                const Client::Request& send) {
  WEIR_TRY_ASSIGN(const EventPtr event, client_.request(action, api_timeout(), send));
  for (const auto* result : array_of(results, event.get())) {
    WEIR_TRY(client_.check(rd_kafka_topic_result_error(result), action,
                           rd_kafka_topic_result_error_string(result)));
  }
  return {};
}

Status KafkaAdmin::request_topic(const TopicSpec& spec) {
  const std::string action = "create topic " + spec.name;
  const std::int32_t replicas =
      spec.replication_factor == -1 ? client_.config().replication_factor : spec.replication_factor;
  char reason[256] = "it needs at least one partition";
  const Owned<rd_kafka_NewTopic_t, rd_kafka_NewTopic_destroy> topic(
      rd_kafka_NewTopic_new(spec.name.c_str(), spec.partitions, replicas, reason, sizeof reason));
  if (!topic || spec.partitions < 1) {
    return Error(Errc::kInvalidArgument, fmt::format("cannot {}: {}", action, reason));
  }
  for (const auto& [key, value] : spec.config) {
    rd_kafka_NewTopic_set_config(topic.get(), key.c_str(), value.c_str());
  }
  return change_topic(action, rd_kafka_CreateTopics_result_topics, [&](auto* options, auto* queue) {
    auto* one = topic.get();
    rd_kafka_CreateTopics(client_.get(), &one, 1, options, queue);
  });
}

Status KafkaAdmin::request_portable_topic(TopicSpec spec) {
  const auto create = [&](const TopicConfig& config) {
    spec.config = config;
    return request_topic(spec);
  };
  WEIR_TRY_ASSIGN(const TopicConfig dropped, create_with_accepted_settings(spec.config, create));
  for (const auto& [name, value] : dropped) {
    WEIR_WARN("the broker refuses a setting, so the topic has the broker's default topic={} {}={}",
              spec.name, name, value);
  }
  return {};
}

Result<TopicDescription> KafkaAdmin::create_topic(const TopicSpec& spec) {
  WEIR_TRY(validate_topic_name(spec.name));
  TopicConfig own = spec.config;
  std::erase_if(own, [](const auto& setting) {
    return setting.first != "weir.durability" && setting.first != "weir.ordered";
  });
  WEIR_TRY(parse_topic_settings(spec.name, own).status());
  WEIR_TRY(topics_.await_controller(spec.name));
  Status created = request_portable_topic(spec);
  if (created.ok() || created.error().code() == Errc::kTopicExists) {
    WEIR_TRY(
        topics_.await_change(spec.name, [](const TopicInfo* info) { return info != nullptr; }));
  } else if (created.error().code() == Errc::kUnauthorized && topics_.find(spec.name).ok()) {
    // "Create if missing" must work without the Create permission when the topic exists.
    return Error(Errc::kTopicExists, fmt::format("topic {} already exists", spec.name));
  }
  WEIR_TRY(std::move(created));
  // An idempotent producer whose first batch arrives before the leader is ready has to retry it.
  offsets({spec.name, PartitionId(spec.partitions - 1)}).status().ignore("the topic was created");
  return describe_topic(spec.name);
}

Result<TopicDescription> KafkaAdmin::describe_topic(const std::string& name) {
  WEIR_TRY_ASSIGN(TopicInfo info, topics_.find_growable(name));
  return std::move(info.description);
}

Result<std::vector<TopicSetting>> KafkaAdmin::topic_settings(const std::string& name) {
  // An election, which changes the history id, often follows an outage.
  WEIR_TRY_ASSIGN(TopicInfo info, topics_.find_current(name));
  return std::move(info.settings);
}

Status KafkaAdmin::delete_topic(const std::string& name) {
  WEIR_TRY_ASSIGN(const TopicDescription description, describe_topic(name));
  if (description.internal) {
    return Error(Errc::kInvalidTopic,
                 fmt::format("topic {} is internal to Kafka and cannot be deleted", name));
  }
  const auto send = [&](auto* options, auto* queue) {
    auto* topic = rd_kafka_DeleteTopic_new(name.c_str());
    rd_kafka_DeleteTopics(client_.get(), &topic, 1, options, queue);
    rd_kafka_DeleteTopic_destroy(topic);
  };
  Status deleted = change_topic("delete topic " + name, rd_kafka_DeleteTopics_result_topics, send);
  // librdkafka uses a version of the response that has no message.
  if (!deleted.ok() && deleted.error().code() == Errc::kInvalidTopic && name == "_schemas") {
    return Error(
        Errc::kInvalidTopic,
        "topic _schemas belongs to a schema registry and cannot be deleted; to discard the "
        "registry anyway, first set the topic's cleanup.policy to be empty");
  }
  WEIR_TRY(std::move(deleted));
  topics_.await_change(name, [](const TopicInfo* info) { return info == nullptr; })
      .ignore("another client may have created it again");
  // A handle that has seen the topic missing has forgotten its id, as client_ just has.
  if (library_mishandles_topic_ids()) {
    stable_client_.fetch_metadata(name, client_.config().api_timeout)
        .status()
        .ignore("the topic is expected to be missing");
  }
  return {};
}

Status KafkaAdmin::grow_topic(const std::string& name, std::int32_t partitions,
                              OrderedGrowth ordered) {
  WEIR_TRY_ASSIGN(const TopicDescription description, describe_topic(name));
  if (description.internal) {
    return Error(Errc::kInvalidTopic,
                 fmt::format("topic {} is internal to Kafka and cannot grow", name));
  }
  // The protocol cannot force it, so the setting is lifted for the request.
  if (const auto setting = description.config.find("weir.ordered");
      ordered == OrderedGrowth::kForce && setting != description.config.end() &&
      setting->second != "false") {
    WEIR_TRY(alter_topic(name, {}, {setting->first}));
    Status grown = grow_topic(name, partitions, OrderedGrowth::kRefuse);
    WEIR_TRY(alter_topic(name, {*setting}, {}));
    return grown;
  }
  const std::string action = "add partitions to topic " + name;
  char reason[256] = {};
  const Owned<rd_kafka_NewPartitions_t, rd_kafka_NewPartitions_destroy> change(
      rd_kafka_NewPartitions_new(name.c_str(), static_cast<std::size_t>(partitions), reason,
                                 sizeof reason));
  if (!change) {
    return Error(Errc::kInvalidArgument, fmt::format("cannot {}: {}", action, reason));
  }
  const auto send = [&](auto* options, auto* queue) {
    auto* one = change.get();
    rd_kafka_CreatePartitions(client_.get(), &one, 1, options, queue);
  };
  WEIR_TRY(change_topic(action, rd_kafka_CreatePartitions_result_topics, send));
  return topics_.await_change(name, [partitions](const TopicInfo* info) {
    return info != nullptr && info->description.partitions >= partitions;
  });
}

// AlterConfigs resets every setting that it does not name, so the current ones are sent along.
Status KafkaAdmin::alter_topic(const std::string& name, const TopicConfig& set,
                               const std::vector<std::string>& remove) {
  WEIR_TRY_ASSIGN(const TopicInfo before, topics_.refresh(name));
  WEIR_TRY(before.settings.status());
  TopicConfig config = set;
  const auto has_setting = [&](const std::string& key) {
    return std::ranges::binary_search(*before.settings, key, {}, &TopicSetting::name);
  };
  if (!has_setting("weir.durability")) {
    config.erase("weir.durability");
  }
  config.insert(before.description.config.begin(), before.description.config.end());
  for (const std::string& key : remove) {
    const bool is_known = key.starts_with("weir.") || has_setting(key);
    if (!is_known || set.contains(key)) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("cannot remove {} from topic {}: {}", key, name,
                               is_known ? "it is also being set" : "there is no such setting"));
    }
    config.erase(key);
  }
  if (config == before.description.config) {
    return {};
  }
  WEIR_TRY(replace_config(name, config));
  const auto has_changed = [&](const TopicInfo* info) {
    return info == nullptr || info->description.config != before.description.config;
  };
  topics_.await_change(name, has_changed)
      .ignore("the broker may have normalized the new value to the old one");
  return {};
}

Status KafkaAdmin::replace_config(const std::string& name, const TopicConfig& config) {
  const std::string action = "change the settings of topic " + name;
  const ConfigResourcePtr resource(
      rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, name.c_str()));
  for (const auto& [key, value] : config) {
    WEIR_TRY(client_.check(
        rd_kafka_ConfigResource_set_config(resource.get(), key.c_str(), value.c_str()), action));
  }
  const auto send = [&](auto* options, auto* queue) {
    auto* one = resource.get();
    rd_kafka_AlterConfigs(client_.get(), &one, 1, options, queue);
  };
  WEIR_TRY_ASSIGN(const EventPtr event, client_.request(action, api_timeout(), send));
  for (const auto* result : array_of(rd_kafka_AlterConfigs_result_resources, event.get())) {
    WEIR_TRY(client_.check(rd_kafka_ConfigResource_error(result), action,
                           rd_kafka_ConfigResource_error_string(result)));
  }
  return {};
}

Status KafkaAdmin::ask_leaders(Client& client, std::span<const TopicPartition> partitions,
                               const std::function<Status(Duration)>& attempt) {
  std::set<std::string> names;
  for (const TopicPartition& partition : partitions) {
    names.insert(partition.topic);
  }
  bool is_retry = false;
  return with_retries(api_timeout(), [&](Duration timeout) -> Status {
    if (std::exchange(is_retry, true)) {
      for (const std::string& name : names) {
        const Status refreshed = client.fetch_metadata(name, timeout).status();
        WEIR_TRY(refreshed.ok() || refreshed.error().code() == Errc::kUnknownTopic
                     ? topics_.find(name).status()
                     : refreshed);
      }
    }
    for (const TopicPartition& partition : partitions) {
      WEIR_TRY(topics_.check_exists(partition));
    }
    Status status = attempt(timeout);
    if (!status.ok() && status.error().code() == Errc::kUnknownTopic) {
      return Error(Errc::kUnavailable, status.error().message());  // the metadata decides
    }
    return status;
  });
}

Result<KafkaAdmin::OffsetMap> KafkaAdmin::query_offsets(Client& client,
                                                        std::span<const TopicPartition> partitions,
                                                        std::int64_t time) {
  OffsetMap found;
  const auto attempt = [&](Duration timeout) -> Status {
    const std::string action = "list offsets of topic " + partitions.front().topic;
    const ListPtr list = partition_list(partitions, time);
    const Code code = rd_kafka_offsets_for_times(client.get(), list.get(), to_ms(timeout));
    for (const auto& entry : entries_of(list.get())) {
      // The partition exists, so librdkafka's "unknown partition" means that it found no leader.
      const Code cause = entry.err != kNoError ? entry.err : code;
      if (cause == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION ||
          cause == RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE) {
        return Error(Errc::kUnavailable,
                     fmt::format("cannot list offsets: partition {}-{} has no leader; run `weir "
                                 "cluster status` to see which nodes are down",
                                 entry.topic, entry.partition));
      }
    }
    WEIR_TRY(client.check(code, action));
    WEIR_TRY(client.check(list.get(), "list offsets"));
    for (const auto& entry : entries_of(list.get())) {
      if (time < 0 && entry.offset < 0) {
        return client.describe(RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE, action);
      }
      found[{entry.topic, PartitionId(entry.partition)}] = Offset(entry.offset);
    }
    return {};
  };
  if (!partitions.empty()) {
    WEIR_TRY(ask_leaders(client, partitions, attempt));
  }
  return found;
}

Result<std::vector<PartitionOffsets>> KafkaAdmin::list_partition_offsets(
    std::span<const TopicPartition> partitions) {
  // In this order, start <= stable <= end holds while others write.
  WEIR_TRY_ASSIGN(OffsetMap start, query_offsets(client_, partitions, RD_KAFKA_OFFSET_BEGINNING));
  WEIR_TRY_ASSIGN(OffsetMap stable, query_offsets(stable_client_, partitions, RD_KAFKA_OFFSET_END));
  WEIR_TRY_ASSIGN(OffsetMap end, query_offsets(client_, partitions, RD_KAFKA_OFFSET_END));
  std::vector<PartitionOffsets> all;
  all.reserve(partitions.size());
  for (const TopicPartition& name : partitions) {
    all.push_back({start[name], end[name], stable[name], end[name], kNoLeaderEpoch});
  }
  return all;
}

Result<std::vector<Offset>> KafkaAdmin::list_high_watermarks(
    std::span<const TopicPartition> partitions) {
  WEIR_TRY_ASSIGN(OffsetMap found, query_offsets(client_, partitions, RD_KAFKA_OFFSET_END));
  std::vector<Offset> ends;
  ends.reserve(partitions.size());
  for (const TopicPartition& name : partitions) {
    ends.push_back(found[name]);
  }
  return ends;
}

Result<PartitionOffsets> KafkaAdmin::offsets(const TopicPartition& partition) {
  WEIR_TRY_ASSIGN(const auto all, list_partition_offsets({&partition, 1}));
  return all.front();
}

Result<std::optional<Offset>> KafkaAdmin::offset_for_time(const TopicPartition& partition,
                                                          Timestamp time) {
  WEIR_TRY_ASSIGN(OffsetMap found,
                  query_offsets(client_, {&partition, 1}, std::max<Timestamp>(time, 0)));
  return found[partition] < Offset(0) ? std::nullopt : std::optional(found[partition]);
}

Status KafkaAdmin::delete_records(const TopicPartition& partition, Offset before) {
  const std::pair one(partition, before);
  return delete_partition_records({&one, 1});
}

Status KafkaAdmin::delete_partition_records(
    std::span<const std::pair<TopicPartition, Offset>> partitions) {
  if (partitions.empty()) {
    return {};
  }
  const std::string action = partitions.size() == 1 ? fmt::format("delete records before offset {}",
                                                                  partitions.front().second.value())
                                                    : "delete records";
  std::vector<TopicPartition> names;
  const ListPtr list = partition_list({});
  for (const auto& [name, before] : partitions) {
    names.push_back(name);
    rd_kafka_topic_partition_list_add(list.get(), name.topic.c_str(), name.partition.value())
        ->offset = before.value();
  }
  const auto send = [&](auto* options, auto* queue) {
    auto* change = rd_kafka_DeleteRecords_new(list.get());
    rd_kafka_DeleteRecords(client_.get(), &change, 1, options, queue);
    rd_kafka_DeleteRecords_destroy(change);
  };
  return ask_leaders(client_, names, [&](Duration timeout) -> Status {
    WEIR_TRY_ASSIGN(const EventPtr event, client_.request(action, timeout, send));
    return client_.check(rd_kafka_DeleteRecords_result_offsets(event.get()), action);
  });
}

Result<KafkaAdmin::GroupStates> KafkaAdmin::group_states() {
  const auto send = [&](auto* options, auto* queue) {
    rd_kafka_ListConsumerGroups(client_.get(), options, queue);
  };
  return with_retries(api_timeout(), [&](Duration timeout) -> Result<GroupStates> {
    WEIR_TRY(client_.connect(timeout));  // updates the list of brokers to ask
    WEIR_TRY_ASSIGN(const EventPtr event, client_.request("list groups", timeout, send));
    for (const auto* error : array_of(rd_kafka_ListConsumerGroups_result_errors, event.get())) {
      WEIR_TRY(client_.check(error, "list groups"));
    }
    GroupStates states;
    for (const auto* group : array_of(rd_kafka_ListConsumerGroups_result_valid, event.get())) {
      states.emplace(rd_kafka_ConsumerGroupListing_group_id(group),
                     rd_kafka_ConsumerGroupListing_state(group));
    }
    return states;
  });
}

Result<std::vector<std::string>> KafkaAdmin::list_groups() {
  WEIR_TRY_ASSIGN(const GroupStates states, group_states());
  std::vector<std::string> names;
  names.reserve(states.size());
  for (const auto& [name, state] : states) {
    names.push_back(name);
  }
  return names;
}

// To a library that cannot describe them, Kafka reports groups of group.protocol=consumer as dead.
Result<GroupDescription> KafkaAdmin::describe_group(const std::string& group) {
  const auto is_missing = [](const Result<GroupDescription>& result) {
    return !result.ok() && result.error().code() == Errc::kNotFound;
  };
  Result<GroupDescription> described = groups_.describe(group);
  if (!is_missing(described)) {
    return described;
  }
  WEIR_TRY_ASSIGN(const auto committed, groups_.offsets(group, {}, PendingOffsets::kIgnore));
  if (committed.empty()) {
    return described;
  }
  described = groups_.describe(group);  // it may have been created since the first request
  if (!is_missing(described)) {
    return described;
  }
  GroupDescription listed{group, "Empty", "consumer", "", -1, {}};
  WEIR_TRY_ASSIGN(const GroupStates states, group_states());
  const auto found = states.find(group);
  if (found == states.end() || found->second != RD_KAFKA_CONSUMER_GROUP_STATE_EMPTY) {
    WEIR_WARN(
        "librdkafka {} cannot list the members of a group with group.protocol=consumer; upgrade it "
        "to see them group={}",
        rd_kafka_version_str(), group);
    listed.state = "Unknown";  // it has members
  }
  return listed;
}

Result<std::vector<PartitionOffset>> KafkaAdmin::group_offsets(const std::string& group) {
  WEIR_TRY_ASSIGN(const auto found, groups_.offsets(group, {}, PendingOffsets::kIgnore));
  return std::vector<PartitionOffset>(found.begin(), found.end());
}

Status KafkaAdmin::delete_group_offsets(const std::string& group,
                                        std::span<const TopicPartition> partitions) {
  WEIR_TRY_ASSIGN(const auto found, groups_.offsets(group, {}, PendingOffsets::kIgnore));
  std::vector<TopicPartition> committed(partitions.begin(), partitions.end());
  std::erase_if(committed, [&](const TopicPartition& name) { return !found.contains(name); });
  return committed.empty() ? Status() : groups_.delete_offsets(group, committed);
}

}  // namespace weir::log::kafka
