#include "log/format/metadata/metadata_change.h"

#include "log/format/metadata/config_records.h"
#include "log/format/metadata/min_isr.h"
#include "log/format/metadata/setting_changes.h"
#include "log/format/metadata/topic_defaults.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <variant>

namespace weir::log {
namespace {

const ConfigMetadataRecord* as_topic_config(const MetadataRecord& record) {
  const auto* config = std::get_if<ConfigMetadataRecord>(&record);
  return config != nullptr && config->resource_type == ConfigMetadataRecord::kTopicResource
             ? config
             : nullptr;
}

// `remaining` is empty if the topic is deleted.
void add_removed_replicas(const MetadataImage& before, const TopicImage& topic,
                          std::span<const PartitionImage> remaining, NodeId node,
                          StorageChange& change) {
  const std::span<const PartitionImage> all = before.partitions(topic.id);
  for (std::size_t i = 0; i < all.size(); ++i) {
    const bool exists = i < remaining.size();
    if (has_node(all[i].replicas, node) && !(exists && has_node(remaining[i].replicas, node))) {
      change.removed.push_back(
          {{topic.name, PartitionId(static_cast<std::int32_t>(i))}, topic.id, exists});
    }
  }
}

void add_reassignment(const MetadataImage& before, const PartitionChangeMetadataRecord& record,
                      NodeId node, StorageChange& change) {
  const TopicImage* topic = before.find(record.topic_id);
  if (topic == nullptr) {
    return;
  }
  const TopicPartition name{topic->name, record.partition_id};
  const PartitionImage* state = before.partition(name);
  const bool was_hosted = state != nullptr && has_node(state->replicas, node);
  if (was_hosted != has_node(*record.replicas, node)) {
    change.must_be_recorded = true;
    if (was_hosted) {
      change.removed.push_back({name, topic->id, true});
    }
  }
}

void add_setting(const TopicImage& topic, const ConfigMetadataRecord& record,
                 std::map<std::string, TopicImage>& topics) {
  TopicConfig& config = topics.try_emplace(topic.name, topic).first->second.config;
  if (record.value) {
    config[setting_of_config(record.name)] = *record.value;
  } else {
    config.erase(setting_of_config(record.name));
  }
}

bool changes_defaults(std::span<const MetadataRecord> records) {
  return std::ranges::any_of(
      records, [](const MetadataRecord& record) { return changed_default(record) != nullptr; });
}

// Every topic may inherit a default that the records change.
void add_defaults(const MetadataImage& before, std::span<const MetadataRecord> records,
                  std::map<std::string, TopicImage>& topics) {
  TopicConfig defaults = before.topic_defaults();
  for (const MetadataRecord& record : records) {
    if (const TopicSynonym* synonym = changed_default(record)) {
      const std::string setting(synonym->topic_name);
      defaults.erase(setting);
      if (const auto& value = std::get<ConfigMetadataRecord>(record).value) {
        defaults[setting] = *value;
      }
    }
  }
  const auto shared = std::make_shared<const TopicConfig>(std::move(defaults));
  for (const auto& [name, topic] : before.topics()) {
    topics.try_emplace(name, topic).first->second.defaults = shared;
  }
}

MetadataDelta::Changed changed_partition(const TopicImage& topic, std::size_t index,
                                         const PartitionImage& state) {
  return {{topic.name, PartitionId(static_cast<std::int32_t>(index))},
          topic.id,
          state,
          min_isr_of(topic.effective_config(), state)};
}

}  // namespace

bool may_disturb_logs(std::span<const MetadataRecord> records) {
  std::set<std::string_view> created;
  for (const MetadataRecord& record : records) {
    if (const auto* topic = std::get_if<TopicMetadataRecord>(&record)) {
      created.insert(topic->name);
    }
    const auto* config = as_topic_config(record);
    const auto* change = std::get_if<PartitionChangeMetadataRecord>(&record);
    if (std::holds_alternative<RemoveTopicMetadataRecord>(record) ||
        (change != nullptr && change->replicas) ||
        (config != nullptr && !created.contains(config->resource_name))) {
      return true;
    }
  }
  return changes_defaults(records);
}

StorageChange storage_change_of(const MetadataImage& before,
                                std::span<const MetadataRecord> records, NodeId node) {
  StorageChange change;
  std::map<std::string, TopicImage> reconfigured;
  std::map<std::pair<Uuid, PartitionId>, const PartitionChangeMetadataRecord*> reassigned;
  for (const MetadataRecord& record : records) {
    if (const auto* moved = std::get_if<PartitionChangeMetadataRecord>(&record);
        moved != nullptr && moved->replicas) {
      reassigned[{moved->topic_id, moved->partition_id}] = moved;  // only the last one counts
    }
    const ConfigMetadataRecord* config = as_topic_config(record);
    if (const TopicImage* topic =
            config != nullptr ? before.find(config->resource_name) : nullptr) {
      add_setting(*topic, *config, reconfigured);
    }
    change.must_be_recorded |= config != nullptr || is_setting_record(record) ||
                               std::holds_alternative<TopicMetadataRecord>(record) ||
                               std::holds_alternative<PartitionMetadataRecord>(record) ||
                               std::holds_alternative<RemoveTopicMetadataRecord>(record);
  }
  if (changes_defaults(records)) {
    change.must_be_recorded = true;
    add_defaults(before, records, reconfigured);
  }
  for (const auto& [partition, record] : reassigned) {
    add_reassignment(before, *record, node, change);
  }
  for (const MetadataDelta::Removed& topic : removed_topics(before, records)) {
    add_removed_replicas(before, *before.find(topic.topic_id), {}, node, change);
    reconfigured.erase(topic.name);
  }
  for (auto& [name, topic] : reconfigured) {
    change.reconfigured.push_back(std::move(topic));
  }
  return change;
}

StorageChange storage_change_of(const MetadataImage& before, const MetadataImage& after,
                                NodeId node) {
  StorageChange change;
  change.must_be_recorded = true;
  for (const auto& [name, topic] : before.topics()) {
    add_removed_replicas(before, topic, after.partitions(topic.id), node, change);
    if (const TopicImage* now = after.find(topic.id);
        now != nullptr && now->effective_config() != topic.effective_config()) {
      change.reconfigured.push_back(*now);
    }
  }
  return change;
}

std::vector<MetadataDelta::Removed> removed_topics(const MetadataImage& before,
                                                   std::span<const MetadataRecord> records) {
  std::vector<MetadataDelta::Removed> removed;
  for (const MetadataRecord& record : records) {
    const auto* removal = std::get_if<RemoveTopicMetadataRecord>(&record);
    if (const TopicImage* topic = removal != nullptr ? before.find(removal->topic_id) : nullptr) {
      removed.push_back({topic->name, topic->id});
    }
  }
  return removed;
}

void describe_changes(const MetadataImage& after, std::span<const MetadataRecord> records,
                      MetadataDelta& delta) {
  std::set<std::pair<Uuid, PartitionId>> touched;
  std::set<std::string> reconfigured;
  bool has_brokers = false;
  for (const MetadataRecord& record : records) {
    if (const auto* created = std::get_if<PartitionMetadataRecord>(&record)) {
      touched.emplace(created->topic_id, created->partition_id);
    } else if (const auto* change = std::get_if<PartitionChangeMetadataRecord>(&record)) {
      touched.emplace(change->topic_id, change->partition_id);
    } else if (const ConfigMetadataRecord* config = as_topic_config(record)) {
      reconfigured.insert(config->resource_name);
    }
    has_brokers |= std::holds_alternative<RegisterBrokerMetadataRecord>(record) ||
                   std::holds_alternative<UnregisterBrokerMetadataRecord>(record) ||
                   std::holds_alternative<BrokerChangeMetadataRecord>(record);
  }
  if (changes_defaults(records)) {
    for (const auto& [name, topic] : after.topics()) {
      reconfigured.insert(name);
    }
  }
  for (const std::string& name : reconfigured) {
    const TopicImage* topic = after.find(name);
    for (std::int32_t i = 0; topic != nullptr && i < topic->partitions; ++i) {
      touched.emplace(topic->id, PartitionId(i));
    }
  }
  for (const auto& [id, partition] : touched) {
    if (const TopicImage* topic = after.find(id)) {
      const auto index = static_cast<std::size_t>(partition.value());
      delta.changed.push_back(changed_partition(*topic, index, after.partitions(id)[index]));
    }
  }
  if (has_brokers) {
    delta.brokers = after.brokers();
  }
}

MetadataDelta delta_between(const MetadataImage& before, const MetadataImage& after) {
  MetadataDelta delta;
  for (const auto& [name, topic] : before.topics()) {
    if (after.find(topic.id) == nullptr) {
      delta.removed.push_back({name, topic.id});
    }
  }
  for (const auto& [name, topic] : after.topics()) {
    const TopicImage* old = before.find(topic.id);
    const std::span<const PartitionImage> known =
        old != nullptr && old->effective_config() == topic.effective_config()
            ? before.partitions(topic.id)
            : std::span<const PartitionImage>();
    const std::span<const PartitionImage> all = after.partitions(topic.id);
    for (std::size_t i = 0; i < all.size(); ++i) {
      if (i >= known.size() || known[i] != all[i]) {
        delta.changed.push_back(changed_partition(topic, i, all[i]));
      }
    }
  }
  delta.brokers = after.brokers();
  return delta;
}

}  // namespace weir::log
