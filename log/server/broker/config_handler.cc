#include "log/server/broker/config_handler.h"

#include "log/format/metadata/min_isr.h"
#include "log/storage/partition/topic_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <type_traits>

namespace weir::log::broker {
namespace {

using protocol::DescribeConfigsResponse;

constexpr std::int8_t kTopicResource = 2;
constexpr std::int8_t kBrokerResource = 4;

constexpr std::int8_t kTopicSource = 1;
constexpr std::int8_t kStaticBrokerSource = 4;
constexpr std::int8_t kDefaultSource = 5;

enum class ConfigType : std::int8_t { kBoolean = 1, kString, kInt, kShort, kLong, kDouble, kList };
enum class ConfigChange : std::int8_t { kSet, kDelete, kAppend, kSubtract };

// The broker settings that clients read to learn the defaults of topics.
constexpr std::pair<std::string_view, std::string_view> kBrokerNamesOfTopicSettings[] = {
    {"cleanup.policy", "log.cleanup.policy"},
    {"compression.type", "compression.type"},
    {"max.message.bytes", "message.max.bytes"},
    {"message.timestamp.type", "log.message.timestamp.type"},
    {"min.insync.replicas", "min.insync.replicas"},
    {"retention.bytes", "log.retention.bytes"},
    {"retention.ms", "log.retention.ms"},
    {"segment.bytes", "log.segment.bytes"},
};

ConfigType config_type_of(std::string_view name) {
  if (name == "cleanup.policy") {
    return ConfigType::kList;
  }
  if (name == "min.cleanable.dirty.ratio") {
    return ConfigType::kDouble;
  }
  const auto properties = topic_properties();
  const auto found = std::ranges::find(properties, name, &Property<TopicSettings>::name);
  if (found == properties.end() ||
      std::holds_alternative<std::string TopicSettings::*>(found->member)) {
    return ConfigType::kString;
  }
  if (std::holds_alternative<bool TopicSettings::*>(found->member)) {
    return ConfigType::kBoolean;
  }
  return found->max <= INT32_MAX ? ConfigType::kInt : ConfigType::kLong;
}

std::vector<std::string> split_config_list(std::string_view text) {
  std::vector<std::string> items;
  while (!text.empty()) {
    std::string item(text.substr(0, text.find(',')));
    text.remove_prefix(std::min(text.size(), item.size() + 1));
    std::erase(item, ' ');
    if (!item.empty()) {
      items.push_back(std::move(item));
    }
  }
  return items;
}

// AlterConfigs replaces all settings of the topic.
Outcome plan_changes(const protocol::AlterConfigsRequest::Resource& resource,
                     const TopicConfig& current, ConfigChanges& changes) {
  for (const auto& config : resource.configs) {
    if (config.value) {
      changes.set[config.name] = *config.value;
    }
  }
  for (const auto& [name, value] : current) {
    if (!changes.set.contains(name)) {
      changes.remove.push_back(name);
    }
  }
  return {};
}

std::string edit_cleanup_policy(const TopicConfig& current, const std::string& given,
                                bool appends) {
  const auto found = current.find("cleanup.policy");
  std::vector<std::string> items =
      split_config_list(found == current.end() ? TopicSettings().cleanup_policy : found->second);
  for (const std::string& item : split_config_list(given)) {
    if (!appends) {
      std::erase(items, item);
    } else if (std::ranges::count(items, item) == 0) {
      items.push_back(item);
    }
  }
  return fmt::format("{}", fmt::join(items, ","));
}

Outcome plan_changes(const protocol::IncrementalAlterConfigsRequest::Resource& resource,
                     const TopicConfig& current, ConfigChanges& changes) {
  for (const auto& config : resource.configs) {
    const auto change = static_cast<ConfigChange>(config.config_operation);
    if (change == ConfigChange::kDelete) {
      changes.remove.push_back(config.name);
    } else if (!config.value || change < ConfigChange::kSet || change > ConfigChange::kSubtract) {
      return {error::kInvalidRequest,
              fmt::format("setting {} needs a value and a known operation", config.name)};
    } else if (change == ConfigChange::kSet || is_throttle_setting(config.name)) {
      changes.set[config.name] = *config.value;
    } else if (config.name == "cleanup.policy") {
      changes.set[config.name] =
          edit_cleanup_policy(current, *config.value, change == ConfigChange::kAppend);
    } else {
      return {error::kInvalidConfig,
              fmt::format("setting {} is not a list; set it instead", config.name)};
    }
  }
  return {};
}

}  // namespace

std::int8_t config_source_of(const TopicSetting& setting) {
  return setting.source == SettingSource::kTopic ? kTopicSource : kDefaultSource;
}

std::vector<TopicSetting> effective_settings(const TopicConfig& config,
                                             std::int32_t replication_factor) {
  std::vector<TopicSetting> settings = list_topic_settings(config);
  TopicSetting& min_isr = *std::ranges::find(settings, "min.insync.replicas", &TopicSetting::name);
  const NodeIds replicas(static_cast<std::size_t>(std::max(replication_factor, 1)));
  min_isr.default_value = std::to_string(min_isr_of({}, {.replicas = replicas}));
  if (min_isr.source == SettingSource::kDefault) {
    min_isr.value = min_isr.default_value;
  }
  return settings;
}

bool is_throttle_setting(std::string_view name) {
  return name == "leader.replication.throttled.replicas" ||
         name == "follower.replication.throttled.replicas";
}

Outcome ConfigHandler::describe_topic(const std::string& name, Call& call, Configs& configs) const {
  if (!call.access.allows_topic(Operation::kDescribeConfigs, name)) {
    return {error::kTopicAuthorizationFailed};
  }
  const std::optional<TopicDescription> topic = mode_.topic(name);
  if (!topic) {
    return mode_.unknown_topic(name);
  }
  for (const TopicSetting& setting : effective_settings(topic->config, topic->replication_factor)) {
    configs.push_back({.name = setting.name,
                       .value = setting.value,
                       .config_source = config_source_of(setting),
                       .synonyms = {{setting.name, setting.value, config_source_of(setting)}},
                       .config_type = static_cast<std::int8_t>(config_type_of(setting.name)),
                       .documentation = setting.doc});
    if (setting.source == SettingSource::kTopic) {
      configs.back().synonyms.push_back({setting.name, setting.default_value, kDefaultSource});
    }
  }
  return {};
}

Outcome ConfigHandler::describe_broker(const std::string& name, Call& call,
                                       Configs& configs) const {
  if (!call.access.allows_cluster(Operation::kDescribeConfigs)) {
    return {error::kClusterAuthorizationFailed};
  }
  if (name.empty()) {
    return {};  // the dynamic defaults of the cluster: there are none
  }
  if (name != std::to_string(mode_.node_id())) {
    return {error::kInvalidRequest,
            fmt::format("this broker has the ID {}; ask each broker for its own settings",
                        mode_.node_id())};
  }
  std::map<std::string, std::string> settings = options_.described_settings;
  settings["auto.create.topics.enable"] = fmt::format("{}", options_.auto_create_topics);
  settings["broker.id"] = settings["node.id"] = name;
  settings["default.replication.factor"] = std::to_string(mode_.default_replication_factor());
  settings["delete.topic.enable"] = "true";
  settings["fetch.max.bytes"] = std::to_string(options_.fetch_bytes_max);
  settings["num.partitions"] = std::to_string(options_.default_partitions);
  const std::vector<TopicSetting> defaults =
      effective_settings({}, mode_.default_replication_factor());
  for (const auto& [topic_name, broker_name] : kBrokerNamesOfTopicSettings) {
    settings.emplace(broker_name,
                     std::ranges::find(defaults, topic_name, &TopicSetting::name)->value);
  }
  for (const auto& [key, value] : settings) {
    configs.push_back({.name = key,
                       .value = value,
                       .read_only = true,
                       .config_source = kStaticBrokerSource,
                       .synonyms = {{key, value, kStaticBrokerSource}},
                       .config_type = static_cast<std::int8_t>(ConfigType::kString)});
  }
  return {};
}

DescribeConfigsResponse ConfigHandler::describe(const protocol::DescribeConfigsRequest& request,
                                                Call& call) const {
  DescribeConfigsResponse response;
  std::set<std::pair<std::int8_t, std::string_view>> seen;
  for (const auto& resource : request.resources) {
    if (!seen.emplace(resource.resource_type, resource.resource_name).second) {
      continue;
    }
    auto& result = response.results.emplace_back();
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
    if (resource.resource_type == kTopicResource) {
      describe_topic(resource.resource_name, call, result.configs).store_in(result);
    } else if (resource.resource_type == kBrokerResource) {
      describe_broker(resource.resource_name, call, result.configs).store_in(result);
    } else {
      Outcome{error::kInvalidRequest, "only topics and the broker have settings"}.store_in(result);
    }
    const auto& keys = resource.configuration_keys;
    std::erase_if(result.configs, [&](const auto& config) {
      return keys && !keys->empty() && std::ranges::count(*keys, config.name) == 0;
    });
    for (auto& config : result.configs) {
      config.synonyms.resize(request.include_synonyms ? config.synonyms.size() : 0);
      if (!request.include_documentation) {
        config.documentation.reset();
      }
    }
  }
  return response;
}

template <class Resource>
Outcome ConfigHandler::plan(const Resource& resource, Call& call, ConfigChanges& changes) const {
  const std::string& name = resource.resource_name;
  if (resource.resource_type != kTopicResource) {
    return call.access.allows_cluster(Operation::kAlterConfigs)
               ? Outcome{error::kInvalidRequest,
                         "only the settings of topics can change while the server runs; edit its "
                         "settings and restart it"}
               : Outcome{error::kClusterAuthorizationFailed};
  }
  if (!call.access.allows_topic(Operation::kAlterConfigs, name)) {
    return {error::kTopicAuthorizationFailed};
  }
  const std::optional<TopicDescription> topic = mode_.topic(name);
  if (!topic) {
    return mode_.unknown_topic(name);
  }
  std::set<std::string_view> seen;
  for (const auto& config : resource.configs) {
    if (!seen.insert(config.name).second) {
      return {error::kInvalidRequest,
              fmt::format("setting {} is given more than once", config.name)};
    }
  }
  if (Outcome planned = plan_changes(resource, topic->config, changes); !planned.ok()) {
    return planned;
  }
  std::erase_if(changes.set, [](const auto& entry) { return is_throttle_setting(entry.first); });
  std::erase_if(changes.remove, is_throttle_setting);
  return {};
}

template <class Response, class Request>
void ConfigHandler::change_all(const Request& request, Call& call) const {
  AsyncReply<Response> reply(call);
  reply.response().responses.reserve(request.resources.size());
  for (const auto& resource : request.resources) {
    auto& result = reply.response().responses.emplace_back();
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
    ConfigChanges changes;
    plan(resource, call, changes).store_in(result);
    if (result.error_code == error::kNone) {
      mode_.alter_topic(resource.resource_name, changes, {.validate_only = request.validate_only},
                        reply.store_in(result));
    }
  }
  reply.send();
}

void ConfigHandler::replace(const protocol::AlterConfigsRequest& request, Call& call) const {
  change_all<protocol::AlterConfigsResponse>(request, call);
}

void ConfigHandler::alter(const protocol::IncrementalAlterConfigsRequest& request,
                          Call& call) const {
  change_all<protocol::IncrementalAlterConfigsResponse>(request, call);
}

}  // namespace weir::log::broker
