#include "log/server/broker/config_handler.h"

#include "log/directory/metadata_cache.h"
#include "log/format/metadata/history_ids.h"
#include "log/format/metadata/topic_defaults.h"
#include "log/storage/partition/topic_settings.h"

#include <weir/runtime/internal/topic_growth.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <type_traits>

namespace weir::log::broker {
namespace {

using protocol::DescribeConfigsResponse;

constexpr std::int8_t kTopicResource = ConfigMetadataRecord::kTopicResource;
constexpr std::int8_t kBrokerResource = ConfigMetadataRecord::kBrokerResource;
constexpr std::int8_t kLoggerResource = 8;
constexpr std::int8_t kClientMetricsResource = 16;
constexpr std::int8_t kGroupResource = ConfigMetadataRecord::kGroupResource;

// A change above one of these limits is refused.
constexpr std::size_t kChangedSettingsMax = 100;
constexpr std::size_t kSettingBytesMax = 256;
constexpr std::size_t kConfiguredGroupBytesMax = 1024;

enum class ConfigChange : std::int8_t { kSet, kDelete, kAppend, kSubtract };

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

// AlterConfigs replaces all settings of the topic, except for its history id and its growth. Clients
// send back the settings that they have described, and a growth may have moved on since.
Outcome plan_changes(const protocol::AlterConfigsRequest::Resource& resource,
                     const TopicConfig& current, const TopicConfig& /*inherited*/,
                     ConfigChanges& changes) {
  for (const auto& config : resource.configs) {
    if (config.value && config.name != weir::internal::kGrowthSetting) {
      changes.set[config.name] = *config.value;
    }
  }
  for (const auto& [name, value] : current) {
    if (!changes.set.contains(name) && name != kHistorySetting &&
        name != weir::internal::kGrowthSetting) {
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
                     const TopicConfig& current, const TopicConfig& inherited,
                     ConfigChanges& changes) {
  TopicConfig effective = current;
  effective.insert(inherited.begin(), inherited.end());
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
          edit_cleanup_policy(effective, *config.value, change == ConfigChange::kAppend);
    } else {
      return {error::kInvalidConfig,
              fmt::format("setting {} is not a list; set it instead", config.name)};
    }
  }
  return {};
}

template <class Resource>
Outcome check_given_settings(const Resource& resource) {
  if (resource.configs.size() > kChangedSettingsMax) {
    return {error::kInvalidRequest,
            fmt::format("change at most {} settings of a resource at once", kChangedSettingsMax)};
  }
  std::set<std::string_view> seen;
  for (const auto& config : resource.configs) {
    const bool has_value = config.value && !is_throttle_setting(config.name) &&
                           config.name != weir::internal::kGrowthSetting;
    if (std::max(config.name.size(), has_value ? config.value->size() : 0) > kSettingBytesMax) {
      return {error::kInvalidConfig,
              fmt::format("the name and the value of a setting have at most {} bytes each",
                          kSettingBytesMax)};
    }
    if (!seen.insert(config.name).second) {
      return {error::kInvalidRequest,
              fmt::format("setting {} is given more than once", config.name)};
    }
  }
  return {};
}

Outcome check_group_resource(const std::string& name, Operation operation, const Call& call,
                             const Topology& topology) {
  if (!call.access.allows_group(operation, name)) {
    return {error::kGroupAuthorizationFailed};
  }
  if (name.empty() || name.size() > kConfiguredGroupBytesMax) {
    return {error::kInvalidRequest,
            fmt::format("only groups whose ID has 1 to {} bytes have settings; for defaults, use "
                        "the broker's group.consumer.* and group.share.* settings",
                        kConfiguredGroupBytesMax)};
  }
  return topology.has_caught_up() ? Outcome() : catching_up();
}

}  // namespace

bool is_throttle_setting(std::string_view name) {
  return name == "leader.replication.throttled.replicas" ||
         name == "follower.replication.throttled.replicas";
}

Outcome ConfigHandler::describe_topic(const std::string& name, const ConfigDescription& description,
                                      Call& call, Configs& configs) const {
  if (!call.access.allows_topic(Operation::kDescribeConfigs, name)) {
    return {error::kTopicAuthorizationFailed};
  }
  const std::optional<TopicDescription> topic = mode_.topic(name);
  if (!topic) {
    return mode_.unknown_topic(name);
  }
  configs = description.of_topic(name, topic->config, topic->replication_factor);
  return {};
}

Outcome ConfigHandler::describe_group(const std::string& name, const ConfigDescription& description,
                                      Call& call, Configs& configs) const {
  Outcome checked = check_group_resource(name, Operation::kDescribeConfigs, call, mode_);
  if (checked.ok()) {
    configs = description.of_group(name);
  }
  return checked;
}

Outcome ConfigHandler::describe_broker(const std::string& name,
                                       const ConfigDescription& description, Call& call,
                                       Configs& configs) const {
  if (!call.access.allows_cluster(Operation::kDescribeConfigs)) {
    return {error::kClusterAuthorizationFailed};
  }
  if (name.empty()) {
    configs = description.of_cluster();
    return {};
  }
  if (name != std::to_string(mode_.node_id())) {
    return {error::kInvalidRequest,
            fmt::format("this broker has the ID {}; ask each broker for its own settings",
                        mode_.node_id())};
  }
  configs = description.of_broker();
  return {};
}

DescribeConfigsResponse ConfigHandler::describe(const protocol::DescribeConfigsRequest& request,
                                                Call& call) const {
  DescribeConfigsResponse response;
  const ConfigDescription description(options_, mode_);
  std::set<std::pair<std::int8_t, std::string_view>> seen;
  for (const auto& resource : request.resources) {
    if (!seen.emplace(resource.resource_type, resource.resource_name).second) {
      continue;
    }
    auto& result = response.results.emplace_back();
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
    if (resource.resource_type == kTopicResource) {
      describe_topic(resource.resource_name, description, call, result.configs).store_in(result);
    } else if (resource.resource_type == kBrokerResource) {
      describe_broker(resource.resource_name, description, call, result.configs).store_in(result);
    } else if (resource.resource_type == kGroupResource) {
      describe_group(resource.resource_name, description, call, result.configs).store_in(result);
    } else {
      Outcome{error::kInvalidRequest, "only topics, groups and the broker have settings"}.store_in(
          result);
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

protocol::ListConfigResourcesResponse ConfigHandler::list(
    const protocol::ListConfigResourcesRequest& request, Call& call) const {
  if (!call.access.allows_cluster(Operation::kDescribeConfigs)) {
    return {.error_code = error::kClusterAuthorizationFailed};
  }
  if (!mode_.has_caught_up()) {
    return {.error_code = catching_up().code};
  }
  const std::set<std::int8_t> known{kTopicResource, kBrokerResource, kLoggerResource,
                                    kClientMetricsResource, kGroupResource};
  const std::set<std::int8_t> asked(request.resource_types.begin(), request.resource_types.end());
  if (!std::ranges::includes(known, asked)) {
    return {.error_code = error::kUnsupportedVersion};
  }
  protocol::ListConfigResourcesResponse response;
  // Version 0 lists only subscriptions to client metrics, of which there are none.
  const auto add = [&](std::int8_t type, const std::string& name) {
    if (call.version > 0 && (asked.empty() || asked.contains(type))) {
      response.config_resources.push_back({name, type});
    }
  };
  for (const BrokerAddress& broker : mode_.brokers(call.session.client)) {
    add(kBrokerResource, std::to_string(broker.id));
  }
  mode_.metadata().read([&](const MetadataImage& image) {
    for (const auto& [name, topic] : image.topics()) {
      add(kTopicResource, name);
    }
    for (const auto& [name, settings] : image.group_configs()) {
      add(kGroupResource, name);
    }
  });
  return response;
}

template <class Resource>
Outcome ConfigHandler::plan_group(const Resource& resource, Call& call,
                                  std::vector<MetadataRecord>& records) const {
  const std::string& name = resource.resource_name;
  Outcome outcome = check_group_resource(name, Operation::kAlterConfigs, call, mode_);
  if (outcome.ok()) {
    outcome = check_given_settings(resource);
  }
  if (!outcome.ok()) {
    return outcome;
  }
  GroupOverrides settings = mode_.metadata().group_config(name);
  ConfigChanges changes;
  outcome = plan_changes(resource, settings, {}, changes);
  for (const std::string& key : changes.remove) {
    settings.erase(key);
    records.emplace_back(ConfigMetadataRecord{kGroupResource, name, key, std::nullopt});
  }
  for (const auto& [key, value] : changes.set) {
    settings[key] = value;
    records.emplace_back(ConfigMetadataRecord{kGroupResource, name, key, value});
  }
  // Stored values that this server would refuse must remain removable.
  return outcome.ok() && !changes.set.empty()
             ? outcome_of(mode_.group_defaults().validate(name, settings))
             : outcome;
}

template <class Resource>
Outcome ConfigHandler::plan(const Resource& resource, Call& call, ConfigChanges& changes) const {
  const std::string& name = resource.resource_name;
  if (resource.resource_type != kTopicResource) {
    return call.access.allows_cluster(Operation::kAlterConfigs)
               ? Outcome{error::kInvalidRequest,
                         "only the settings of topics and groups can change while the server runs; "
                         "edit its "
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
  if (Outcome checked = check_given_settings(resource); !checked.ok()) {
    return checked;
  }
  const TopicConfig inherited = inherited_config(name, mode_.metadata().topic_defaults());
  if (Outcome planned = plan_changes(resource, topic->config, inherited, changes); !planned.ok()) {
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
  std::set<std::pair<std::int8_t, std::string_view>> seen;
  for (const auto& resource : request.resources) {
    auto& result = reply.response().responses.emplace_back();
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
    if (!seen.emplace(resource.resource_type, resource.resource_name).second) {
      Outcome{error::kInvalidRequest, "the request names the resource more than once"}.store_in(
          result);
      continue;
    }
    if (resource.resource_type == kGroupResource) {
      std::vector<MetadataRecord> records;
      plan_group(resource, call, records).store_in(result);
      if (result.error_code == error::kNone) {
        mode_.change_settings(records, {.validate_only = request.validate_only},
                              reply.store_in(result));
      }
      continue;
    }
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
