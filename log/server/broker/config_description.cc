#include "log/server/broker/config_description.h"

#include "log/directory/metadata_cache.h"
#include "log/format/metadata/min_isr.h"
#include "log/storage/partition/default_settings.h"
#include "log/storage/partition/topic_settings.h"

#include <weir/runtime/internal/topic_growth.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace weir::log::broker {
namespace {

constexpr std::int8_t kTopicSource = 1;
constexpr std::int8_t kClusterSource = 3;  // DYNAMIC_DEFAULT_BROKER_CONFIG
constexpr std::int8_t kStaticBrokerSource = 4;
constexpr std::int8_t kDefaultSource = 5;
constexpr std::int8_t kGroupSource = 8;

enum class ConfigType : std::int8_t { kBoolean = 1, kString, kInt, kShort, kLong, kDouble, kList };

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

ConfigType config_type_of(GroupSettingDescription::Type type) {
  if (type == GroupSettingDescription::Type::kInt) {
    return ConfigType::kInt;
  }
  return type == GroupSettingDescription::Type::kBoolean ? ConfigType::kBoolean
                                                         : ConfigType::kString;
}

// The built-in default of min.insync.replicas depends on the replication factor.
std::vector<TopicSetting> settings_without_defaults(const TopicConfig& own,
                                                    std::int32_t replication_factor) {
  std::vector<TopicSetting> settings = list_topic_settings(own, {});
  const NodeIds replicas(static_cast<std::size_t>(std::max(replication_factor, 1)));
  std::ranges::find(settings, "min.insync.replicas", &TopicSetting::name)->default_value =
      std::to_string(min_isr_of({}, {.replicas = replicas}));
  return settings;
}

// The first synonym is in effect.
ConfigDescription::Config config_with(
    std::string_view name, std::vector<protocol::DescribeConfigsResponse::Synonym> synonyms,
    ConfigType type) {
  ConfigDescription::Config config{.name = std::string(name),
                                   .value = synonyms.front().value,
                                   .config_source = synonyms.front().source,
                                   .config_type = static_cast<std::int8_t>(type)};
  config.synonyms = std::move(synonyms);
  return config;
}

}  // namespace

ConfigDescription::ConfigDescription(const BrokerOptions& options, const Topology& topology)
    : options_(options), topology_(topology), stored_(topology.metadata().topic_defaults()) {
  if (stored_.empty()) {
    return;
  }
  std::map<std::string, std::string> given;
  for (const auto& setting : options.described_settings) {
    if (is_default_setting(setting.first)) {
      given.insert(setting);
    }
  }
  if (Result<TopicDefaultsChange> parsed = parse_default_settings(given); parsed.ok()) {
    given_ = std::move(parsed->set);
  }
}

ConfigDescription::Synonyms ConfigDescription::fallbacks(const TopicSetting& built_in,
                                                         const TopicConfig& inherited) const {
  const TopicSynonym* const synonym = synonym_of(built_in.name);
  const std::string name = synonym != nullptr ? std::string(synonym->broker_name) : built_in.name;
  Synonyms synonyms;
  if (const auto stored = inherited.find(built_in.name); stored != inherited.end()) {
    const auto given = given_.find(built_in.name);
    const bool is_given = given != given_.end() && given->second == stored->second;
    synonyms.push_back({name, stored->second, is_given ? kStaticBrokerSource : kClusterSource});
  }
  synonyms.push_back({name, built_in.default_value, kDefaultSource});
  return synonyms;
}

ConfigDescription::Configs ConfigDescription::of_topic(const std::string& name,
                                                       const TopicConfig& own,
                                                       std::int32_t replication_factor) const {
  const TopicConfig inherited = inherited_config(name, stored_);
  Configs configs;
  for (const TopicSetting& setting : settings_without_defaults(own, replication_factor)) {
    Synonyms synonyms = fallbacks(setting, inherited);
    if (setting.source == SettingSource::kTopic) {
      synonyms.insert(synonyms.begin(), {setting.name, setting.value, kTopicSource});
    }
    configs.push_back(config_with(setting.name, std::move(synonyms), config_type_of(setting.name)));
    configs.back().documentation = setting.doc;
    configs.back().read_only = setting.name == weir::internal::kGrowthSetting;
  }
  return configs;
}

ConfigDescription::Configs ConfigDescription::of_group(const std::string& group) const {
  Configs configs;
  for (const GroupSettingDescription& setting :
       topology_.group_defaults().describe(topology_.metadata().group_config(group))) {
    Synonyms synonyms;
    if (setting.is_overridden) {
      synonyms.push_back({setting.name, setting.value, kGroupSource});
    }
    const bool is_given = options_.given_settings.contains(setting.broker_name);
    synonyms.push_back({setting.broker_name.empty() ? setting.name : setting.broker_name,
                        setting.default_value, is_given ? kStaticBrokerSource : kDefaultSource});
    configs.push_back(config_with(setting.name, std::move(synonyms), config_type_of(setting.type)));
    configs.back().documentation = setting.doc;
  }
  return configs;
}

ConfigDescription::Configs ConfigDescription::of_broker() const {
  std::map<std::string, std::string> settings = options_.described_settings;
  settings["auto.create.topics.enable"] = fmt::format("{}", options_.auto_create_topics);
  settings["broker.id"] = settings["node.id"] = std::to_string(topology_.node_id());
  settings["default.replication.factor"] = std::to_string(topology_.default_replication_factor());
  settings["delete.topic.enable"] = "true";
  settings["fetch.max.bytes"] = std::to_string(options_.fetch_bytes_max);
  settings["num.partitions"] = std::to_string(options_.default_partitions);
  Configs configs;
  for (const TopicSetting& setting :
       settings_without_defaults({}, topology_.default_replication_factor())) {
    const TopicSynonym* const synonym = synonym_of(setting.name);
    if (synonym == nullptr) {
      continue;
    }
    configs.push_back(config_with(synonym->broker_name, fallbacks(setting, stored_),
                                  config_type_of(setting.name)));
    // The other units are listed only if they were given and have not been replaced since.
    const bool is_given = configs.back().config_source == kStaticBrokerSource;
    for (const std::string& name : broker_names_of(*synonym)) {
      if (!is_given || name == synonym->broker_name) {
        settings.erase(name);
      }
    }
  }
  for (const auto& [name, value] : settings) {
    const bool is_given = options_.given_settings.contains(name);
    configs.push_back(config_with(name,
                                  {{name, value, is_given ? kStaticBrokerSource : kDefaultSource}},
                                  ConfigType::kString));
  }
  for (Config& config : configs) {
    config.read_only = true;
  }
  std::ranges::sort(configs, {}, &Config::name);
  return configs;
}

ConfigDescription::Configs ConfigDescription::of_cluster() const {
  Configs configs;
  for (const auto& [setting, value] : stored_) {
    const std::string name(synonym_of(setting)->broker_name);
    configs.push_back(config_with(name, {{name, value, kClusterSource}}, config_type_of(setting)));
    configs.back().read_only = true;
  }
  return configs;
}

}  // namespace weir::log::broker
