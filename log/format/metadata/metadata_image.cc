#include "log/format/metadata/metadata_image.h"

#include "log/format/metadata/config_records.h"
#include "log/format/metadata/topic_defaults.h"
#include "log/format/record/text_fields.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

namespace weir::log {
namespace {

// Removes table[outer][inner], and table[outer] if that leaves it empty.
template <class Table, class Inner>
void erase_nested(Table& table, const typename Table::key_type& outer, const Inner& inner) {
  if (const auto found = table.find(outer); found != table.end()) {
    found->second.erase(inner);
    if (found->second.empty()) {
      table.erase(found);
    }
  }
}

void add_setting_records(const MetadataImage& image, std::vector<MetadataRecord>& all) {
  for (const auto& [group, settings] : image.group_configs()) {
    for (const auto& [name, value] : settings) {
      all.emplace_back(
          ConfigMetadataRecord{ConfigMetadataRecord::kGroupResource, group, name, value});
    }
  }
  for (const auto& [entity, values] : image.quotas()) {
    for (const auto& [key, value] : values) {
      all.emplace_back(ClientQuotaMetadataRecord{entity, key, value});
    }
  }
}

}  // namespace

TopicConfig TopicImage::inherited_config() const {
  return defaults ? log::inherited_config(name, *defaults) : TopicConfig();
}

TopicConfig TopicImage::effective_config() const {
  return defaults ? with_defaults(name, config, *defaults) : config;
}

Status MetadataImage::apply(const MetadataRecord& record) {
  return std::visit([this](const auto& kind) { return take(kind); }, record);
}

Status MetadataImage::take(const RegisterBrokerMetadataRecord& broker) {
  brokers_[broker.broker_id] = broker;
  return {};
}

Status MetadataImage::take(const UnregisterBrokerMetadataRecord& broker) {
  if (broker_epoch(broker.broker_id) == broker.broker_epoch) {
    brokers_.erase(broker.broker_id);
  }
  return {};
}

Status MetadataImage::take(const BrokerChangeMetadataRecord& change) {
  const auto found = brokers_.find(change.broker_id);
  if (found != brokers_.end() && found->second.broker_epoch == change.broker_epoch) {
    found->second.fenced = change.fenced.value_or(found->second.fenced);
    found->second.in_controlled_shutdown |= change.begins_controlled_shutdown;
  }
  return {};
}

Status MetadataImage::take(const FeatureLevelMetadataRecord& level) {
  if (level.level > 0) {
    feature_levels_[level.name] = level.level;
  } else {
    feature_levels_.erase(level.name);
  }
  return {};
}

Status MetadataImage::take(const ProducerIdsMetadataRecord& block) {
  next_producer_id_ = std::max(next_producer_id_, block.next_producer_id);
  producer_ids_ = block;
  return {};
}

Status MetadataImage::take(const AccessControlEntryMetadataRecord& entry) {
  acls_.add(entry);
  return {};
}

Status MetadataImage::take(const RemoveAccessControlEntryMetadataRecord& removed) {
  acls_.remove(removed.id);
  return {};
}

Status MetadataImage::take(const TopicMetadataRecord& topic) {
  TopicImage image;
  image.name = topic.name;
  image.id = topic.topic_id;
  image.defaults = topic_defaults_;
  if (auto early = early_configs_.extract(topic.name); !early.empty()) {
    image.config = std::move(early.mapped());
  }
  names_[image.id] = image.name;
  partitions_[image.id].clear();
  topics_[image.name] = std::move(image);
  return {};
}

void MetadataImage::set_topic_default(const std::string& setting,
                                      const std::optional<std::string>& value) {
  TopicConfig defaults = topic_defaults();
  if (value) {
    defaults[setting] = *value;
  } else {
    defaults.erase(setting);
  }
  topic_defaults_ = std::make_shared<const TopicConfig>(std::move(defaults));
  for (auto& [name, topic] : topics_) {
    topic.defaults = topic_defaults_;
  }
}

Status MetadataImage::take(const ScramMetadataRecord& credential) {
  scram_credentials_[credential.user][credential.mechanism] = credential;
  return {};
}

Status MetadataImage::take(const RemoveScramMetadataRecord& removed) {
  erase_nested(scram_credentials_, removed.user, removed.mechanism);
  return {};
}

Status MetadataImage::take(const ClientQuotaMetadataRecord& quota) {
  if (quota.value) {
    quotas_[quota.entity][quota.key] = *quota.value;
  } else {
    erase_nested(quotas_, quota.entity, quota.key);
  }
  return {};
}

Features MetadataImage::features() const {
  Features features{.epoch = features_epoch_};
  const auto level_of = [&](std::string_view name) {
    const auto found = feature_levels_.find(name);
    return found != feature_levels_.end() ? found->second : std::int16_t{0};
  };
  features.transaction = level_of("transaction.version");
  features.group = level_of("group.version");
  features.share = level_of("share.version");
  return features;
}

void MetadataImage::take_cluster_config(const ConfigMetadataRecord& config) {
  const auto name = std::tuple(config.resource_type, config.resource_name, config.name);
  if (config.value) {
    other_configs_[name] = *config.value;
  } else {
    other_configs_.erase(name);
  }
  if (const TopicSynonym* synonym = changed_default(config)) {
    set_topic_default(std::string(synonym->topic_name), config.value);
  }
  std::int64_t number = 0;
  if (config.resource_type != ConfigMetadataRecord::kBrokerResource ||
      !config.resource_name.empty() || !config.value || !parse_decimal(*config.value, &number)) {
    return;
  }
  if (config.name == kWeirFeature) {
    weir_level_ = static_cast<std::int16_t>(std::clamp<std::int64_t>(number, 0, INT16_MAX));
  } else if (config.name == ConfigMetadataRecord::kFeaturesEpoch) {
    features_epoch_ = number;
  }
}

Status MetadataImage::take(const ConfigMetadataRecord& config) {
  if (config.resource_type == ConfigMetadataRecord::kGroupResource) {
    if (config.value) {
      group_configs_[config.resource_name][config.name] = *config.value;
    } else {
      erase_nested(group_configs_, config.resource_name, config.name);
    }
    return {};
  }
  if (config.resource_type != ConfigMetadataRecord::kTopicResource) {
    take_cluster_config(config);
    return {};
  }
  const auto found = topics_.find(config.resource_name);
  TopicConfig& target =
      found != topics_.end() ? found->second.config : early_configs_[config.resource_name];
  const std::string setting = setting_of_config(config.name);
  if (config.value) {
    target[setting] = *config.value;
  } else {
    target.erase(setting);
  }
  return {};
}

Status MetadataImage::take(const RemoveTopicMetadataRecord& removed) {
  removed_.insert(removed.topic_id);
  partitions_.erase(removed.topic_id);
  if (const auto name = names_.extract(removed.topic_id); !name.empty()) {
    topics_.erase(name.mapped());
    removed_names_[name.mapped()] = removed.topic_id;
  }
  return {};
}

Result<TopicImage*> MetadataImage::topic_of(const Uuid& id, PartitionId partition) {
  const auto name = names_.find(id);
  if (name == names_.end() || partition.value() < 0) {
    return Error(Errc::kCorrupt,
                 fmt::format("metadata names partition {} of the unknown topic id {}",
                             partition.value(), id.to_string()));
  }
  return &topics_[name->second];
}

Status MetadataImage::take(const PartitionMetadataRecord& partition) {
  WEIR_TRY_ASSIGN(TopicImage * topic, topic_of(partition.topic_id, partition.partition_id));
  std::vector<PartitionImage>& all = partitions_[partition.topic_id];
  const auto slot = static_cast<std::size_t>(partition.partition_id.value());
  if (slot > all.size()) {
    return Error(Errc::kCorrupt, fmt::format("metadata skips partitions of topic {}: {} follows {}",
                                             topic->name, slot, all.size()));
  }
  all.resize(std::max(all.size(), slot + 1));
  all[slot] = partition.state;
  all[slot].directories.resize(partition.state.replicas.size());  // version 0 has none
  topic->partitions = static_cast<std::int32_t>(all.size());
  return {};
}

Status MetadataImage::take(const PartitionChangeMetadataRecord& change) {
  WEIR_TRY_ASSIGN(const TopicImage* topic, topic_of(change.topic_id, change.partition_id));
  std::vector<PartitionImage>& all = partitions_[change.topic_id];
  const auto slot = static_cast<std::size_t>(change.partition_id.value());
  if (slot >= all.size()) {
    return Error(Errc::kCorrupt,
                 fmt::format("metadata changes partition {} of topic {}, which has {}", slot,
                             topic->name, all.size()));
  }
  PartitionImage& state = all[slot];
  const auto update = [](auto& field, const auto& value) {
    if (value) {
      field = *value;
    }
  };
  update(state.leader, change.leader);
  update(state.isr, change.isr);
  update(state.replicas, change.replicas);
  update(state.directories, change.directories);
  update(state.adding, change.adding);
  update(state.removing, change.removing);
  update(state.elr, change.elr);
  update(state.last_known_elr, change.last_known_elr);
  state.directories.resize(state.replicas.size());
  if (change.leader) {
    state.leader_epoch = state.leader_epoch.next();
  }
  ++state.partition_epoch;
  return {};
}

std::span<const PartitionImage> MetadataImage::partitions(const Uuid& topic_id) const {
  const auto found = partitions_.find(topic_id);
  return found == partitions_.end() ? std::span<const PartitionImage>() : found->second;
}

const PartitionImage* MetadataImage::partition(const TopicPartition& name) const {
  const TopicImage* topic = find(name.topic);
  const std::int32_t index = name.partition.value();
  if (topic == nullptr || index < 0 || index >= topic->partitions) {
    return nullptr;
  }
  return &partitions(topic->id)[static_cast<std::size_t>(index)];
}

const BrokerImage* MetadataImage::broker(NodeId id) const {
  const auto found = brokers_.find(id);
  return found == brokers_.end() ? nullptr : &found->second;
}

std::int64_t MetadataImage::broker_epoch(std::int32_t broker) const {
  const auto found = brokers_.find(broker);
  return found == brokers_.end() ? -1 : found->second.broker_epoch;
}

const TopicImage* MetadataImage::find(const std::string& name) const {
  const auto found = topics_.find(name);
  return found == topics_.end() ? nullptr : &found->second;
}

std::optional<Uuid> MetadataImage::removed_id(const std::string& name) const {
  if (find(name) != nullptr) {
    return std::nullopt;
  }
  const auto found = removed_names_.find(name);
  return found == removed_names_.end() ? std::nullopt : std::optional(found->second);
}

void MetadataImage::forget_removed() {
  removed_.clear();
  removed_names_.clear();
}

std::vector<MetadataRecord> MetadataImage::records() const {
  std::vector<MetadataRecord> all;
  constexpr const char* kMetadataVersion = "metadata.version";  // what decides how to read on
  if (const auto version = feature_levels_.find(kMetadataVersion);
      version != feature_levels_.end()) {
    all.emplace_back(FeatureLevelMetadataRecord{version->first, version->second});
  }
  for (const auto& [name, level] : feature_levels_) {
    if (name != kMetadataVersion) {
      all.emplace_back(FeatureLevelMetadataRecord{name, level});
    }
  }
  for (const auto& [id, broker] : brokers_) {
    all.emplace_back(broker);
  }
  for (const auto& [name, topic] : topics_) {
    all.emplace_back(TopicMetadataRecord{name, topic.id});
    PartitionId index(0);
    for (const PartitionImage& state : partitions(topic.id)) {
      all.emplace_back(PartitionMetadataRecord{index, topic.id, state});
      index = index.next();
    }
  }
  for (const auto& [name, value] : other_configs_) {
    all.emplace_back(
        ConfigMetadataRecord{std::get<0>(name), std::get<1>(name), std::get<2>(name), value});
  }
  const auto add_configs = [&all](const std::string& topic, const TopicConfig& settings) {
    for (const auto& [key, value] : settings) {
      const auto records = config_records(topic, {}, key, value);
      all.insert(all.end(), records.begin(), records.end());
    }
  };
  for (const auto& [name, topic] : topics_) {
    add_configs(name, topic.config);
  }
  for (const auto& [name, settings] : early_configs_) {
    add_configs(name, settings);
  }
  add_setting_records(*this, all);
  if (producer_ids_) {
    all.emplace_back(*producer_ids_);
  }
  for (const auto& [id, acl] : acls_.by_id()) {
    all.emplace_back(AccessControlEntryMetadataRecord{id, acl});
  }
  for (const auto& [user, credentials] : scram_credentials_) {
    for (const auto& [mechanism, credential] : credentials) {
      all.emplace_back(credential);
    }
  }
  return all;
}

const TopicImage* MetadataImage::find(const Uuid& id) const {
  const auto found = names_.find(id);
  return found == names_.end() ? nullptr : find(found->second);
}

}  // namespace weir::log
