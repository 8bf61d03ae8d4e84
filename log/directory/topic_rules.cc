#include "log/directory/topic_rules.h"

#include "log/coordinator/group/offsets_codec.h"
#include "log/coordinator/share/share_state.h"
#include "log/directory/directory_layout.h"
#include "log/directory/growth_rules.h"
#include "log/format/metadata/config_records.h"
#include "log/format/metadata/topic_defaults.h"
#include "log/storage/partition/topic_settings.h"
#include "log/storage/tiering/tiering_rules.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr std::int32_t kPartitionsMax = 100'000;

// Metric names do not distinguish '.' from '_' (Kafka's Topic.hasCollision).
bool share_metrics(std::string_view a, std::string_view b) {
  const auto metric = [](char c) { return c == '.' ? '_' : c; };
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [metric](char x, char y) { return metric(x) == metric(y); });
}

bool is_topic_property(const std::string& key) {
  const auto properties = topic_properties();
  return std::any_of(properties.begin(), properties.end(),
                     [&key](const auto& property) { return property.name == key; });
}

void add_partition_records(const Uuid& topic_id, PartitionId index,
                           const std::vector<PartitionImage>& partitions,
                           std::vector<MetadataRecord>& records) {
  for (const PartitionImage& partition : partitions) {
    records.emplace_back(PartitionMetadataRecord{index, topic_id, partition});
    index = index.next();
  }
}

std::string_view own_cleanup_policy(const TopicConfig& config, std::string_view otherwise) {
  const auto policy = config.find("cleanup.policy");
  return policy == config.end() ? otherwise : std::string_view(policy->second);
}

bool keeps_schemas(const TopicImage& topic) {
  return topic.name == kSchemasTopic &&
         own_cleanup_policy(topic.config, "delete").find("delete") == std::string_view::npos;
}

Status check_topic_spec(const TopicSpec& spec) {
  WEIR_TRY(validate_topic_name(spec.name));
  if (spec.partitions < 1 || spec.partitions > kPartitionsMax) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("topic {} cannot have {} partitions; give 1 to {}", spec.name,
                             spec.partitions, kPartitionsMax));
  }
  return parse_topic_settings(spec.name, spec.config).status();
}

Status check_name_is_free(const MetadataImage& image, const std::string& name) {
  if (image.find(name) != nullptr || name == kMetadataTopic) {
    return Error(
        Errc::kTopicExists,
        fmt::format("topic {} exists already; choose another name, or alter that one", name));
  }
  for (const auto& [other, topic] : image.topics()) {
    if (share_metrics(other, name)) {
      return Error(
          Errc::kInvalidTopic,
          fmt::format(
              "topic {} collides with the existing topic {}: names that differ only in '.' and "
              "'_' share their metrics; choose another name",
              name, other));
    }
  }
  return {};
}

Status check_growth(const TopicImage& topic, std::int32_t partitions, OrderedGrowth ordered) {
  WEIR_TRY(check_name_may_grow(topic.name));
  const std::int32_t present = topic.partitions;
  if (partitions <= present || partitions > kPartitionsMax) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("topic {} has {} partitions and cannot have {}: they are only added; "
                             "give {} to {}",
                             topic.name, present, partitions, present + 1, kPartitionsMax));
  }
  if (keeps_schemas(topic)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("topic {} belongs to a schema registry, which reads only one "
                             "partition; it cannot have more",
                             topic.name));
  }
  if (ordered == OrderedGrowth::kRefuse && is_ordered_topic(topic.config) &&
      !key_hash_of(topic.config)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("topic {} has weir.ordered=true: with more partitions a key's next "
                             "records would go to another partition than its former ones; set "
                             "weir.key.hash to grow it in order, or force it",
                             topic.name));
  }
  return {};
}

Status check_config_change(const TopicImage& topic, const TopicConfig& set,
                           const std::vector<std::string>& remove) {
  std::vector<std::string> problems;
  TopicConfig judged = set;
  for (const std::string& key : remove) {
    if (set.contains(key)) {
      problems.push_back(fmt::format("{} is to be set and to be removed; choose one", key));
    } else if (!is_topic_property(key) && !topic.config.contains(key)) {
      judged[key];  // reported below, with the most similar setting
    }
  }
  const auto durability = set.find("weir.durability");
  if (is_internal_topic(topic.name) && durability != set.end() && durability->second != "fsync") {
    problems.emplace_back("weir.durability of internal topics must be fsync");
  }
  if (keeps_schemas(topic) &&
      (own_cleanup_policy(set, "").find("delete") != std::string_view::npos ||
       std::ranges::count(remove, "cleanup.policy") > 0)) {
    problems.emplace_back(
        "retention would delete the schemas of the schema registry; keep cleanup.policy=compact");
  }
  if (keeps_schemas(topic) && durability != set.end() && durability->second != "fsync") {
    problems.emplace_back("weir.durability must be fsync, or a crash could reuse schema ids");
  }
  if (std::string problem = growth_setting_problem(topic, changed_config(topic, set, remove));
      !problem.empty()) {
    problems.push_back(std::move(problem));
  }
  return parse_topic_settings(topic.name, judged, std::move(problems)).status();
}

}  // namespace

TopicDescription description_of(const TopicImage& topic) {
  TopicDescription description;
  description.name = topic.name;
  description.id = topic.id;
  description.partitions = topic.partitions;
  description.internal = is_internal_topic(topic.name);
  description.config = topic.config;
  return description;
}

PartitionSettings partition_settings_of(const TopicImage& topic) {
  PartitionSettings result;
  const Result<TopicSettings> settings = parse_topic_settings(topic.name, topic.effective_config());
  if (settings.ok()) {
    result = partition_settings(*settings);
  } else {
    // Another version wrote them. Use the defaults, but keep all data.
    result.cleanup.deletes = false;
    WEIR_WARN("topic settings ignored topic={} error=\"{}\"", topic.name,
              settings.error().message());
  }
  if (is_internal_topic(topic.name)) {
    result.durability = DurabilityMode::kFsync;
  }
  result.placement = key_placement_of(topic);
  return result;
}

TopicSpec internal_topic_spec(std::string_view name, std::int32_t partitions) {
  if (name == kShareStateTopic) {
    return {.name = std::string(name),
            .partitions = partitions,
            .config = {{"cleanup.policy", "delete"},
                       {"compression.type", "producer"},
                       {"retention.ms", "-1"},
                       {"segment.bytes", "104857600"}}};
  }
  return {.name = std::string(name),
          .partitions = partitions,
          .config = {{"cleanup.policy", "compact"},
                     {"compression.type", name == kOffsetsTopic ? "producer" : "uncompressed"},
                     {"segment.bytes", "104857600"}}};
}

Status check_policy_deletes(const TopicImage& topic) {
  const Result<TopicSettings> settings = parse_topic_settings(topic.name, topic.effective_config());
  if (keeps_schemas(topic)) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("records of {} cannot be deleted: they are the schemas of the schema "
                             "registry; delete subjects through its REST API instead",
                             topic.name));
  }
  if (settings.ok() && settings->cleanup_policy == "compact") {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("records of {} cannot be deleted: its cleanup.policy is compact, which "
                    "keeps the last value of every key; set it to compact,delete",
                    topic.name));
  }
  return {};
}

Status check_name_may_grow(const std::string& name) {
  if (is_internal_topic(name)) {
    return Error(Errc::kInvalidTopic,
                 fmt::format("topic {} is internal: its partition count cannot change", name));
  }
  return {};
}

Status check_name_may_be_deleted(const std::string& name) {
  if (is_internal_topic(name)) {
    return Error(Errc::kInvalidTopic,
                 fmt::format("topic {} is internal and cannot be deleted", name));
  }
  return {};
}

PartitionPlacement standalone_placement(const Uuid& directory) {
  return [directory](std::int32_t count) -> Result<std::vector<PartitionImage>> {
    const PartitionImage partition{
        .replicas = {kNodeId}, .directories = {directory}, .isr = {kNodeId}, .leader = kNodeId};
    return std::vector<PartitionImage>(static_cast<std::size_t>(count), partition);
  };
}

// In the order of Kafka's controller: topic, settings, partitions.
PlannedRecords plan_topic_creation(const MetadataImage& image, const TopicSpec& spec,
                                   const Uuid& id, const PartitionPlacement& place) {
  WEIR_TRY(check_topic_spec(spec));
  WEIR_TRY(check_name_is_free(image, spec.name));
  WEIR_TRY(check_tiering_change(spec.name, {},
                                with_defaults(spec.name, spec.config, image.topic_defaults())));
  WEIR_TRY_ASSIGN(const std::vector<PartitionImage> partitions, place(spec.partitions));
  std::vector<MetadataRecord> records{TopicMetadataRecord{spec.name, id}};
  for (const auto& [key, value] : spec.config) {
    if (key == weir::internal::kGrowthSetting) {
      continue;  // copied from another topic, whose cuts mean nothing here
    }
    const auto settings = config_records(spec.name, {}, key, value);
    records.insert(records.end(), settings.begin(), settings.end());
  }
  add_partition_records(id, PartitionId(0), partitions, records);
  return records;
}

PlannedRecords plan_topic_growth(const MetadataImage& image, const TopicImage& topic,
                                 std::int32_t partitions, OrderedGrowth ordered,
                                 const PartitionPlacement& place) {
  WEIR_TRY(check_growth(topic, partitions, ordered));
  std::vector<MetadataRecord> records;
  if (key_hash_of(topic.config)) {
    WEIR_TRY_ASSIGN(records, plan_announcement(image, topic, partitions));
  }
  WEIR_TRY_ASSIGN(const std::vector<PartitionImage> added, place(partitions - topic.partitions));
  add_partition_records(topic.id, PartitionId(topic.partitions), added, records);
  return records;
}

PlannedRecords plan_growth_adoption(const TopicImage& topic, std::int32_t partitions,
                                    const TopicConfig& config, const PartitionPlacement& place) {
  std::vector<MetadataRecord> records;
  if (partitions < topic.partitions) {
    return records;
  }
  if (partitions > topic.partitions) {
    WEIR_TRY(check_growth(topic, partitions, OrderedGrowth::kForce));
  }
  WEIR_TRY_ASSIGN(const weir::internal::TopicGrowth growth, growth_of(config));
  if (!growth.steps.empty() && growth.steps.back().to > partitions) {
    return Error(Errc::kCorrupt,
                 fmt::format("topic {} has {} partitions, which contradicts weir.growth={}",
                             topic.name, partitions, growth.to_string()));
  }
  for (const char* const key : {weir::internal::kKeyHashSetting, weir::internal::kGrowthSetting}) {
    const auto found = config.find(key);
    const auto changes =
        config_records(topic.name, topic.config, key,
                       found == config.end() ? std::nullopt : std::optional(found->second));
    records.insert(records.end(), changes.begin(), changes.end());
  }
  WEIR_TRY_ASSIGN(const std::vector<PartitionImage> added, place(partitions - topic.partitions));
  add_partition_records(topic.id, PartitionId(topic.partitions), added, records);
  return records;
}

// The settings are removed first. A Kafka broker that loads the whole metadata log at once would
// otherwise keep them and apply them to a later topic of the same name.
PlannedRecords plan_topic_deletion(const TopicImage& topic) {
  WEIR_TRY(check_name_may_be_deleted(topic.name));
  if (keeps_schemas(topic) && !own_cleanup_policy(topic.config, "").empty()) {
    return Error(Errc::kInvalidTopic,
                 fmt::format("topic {} belongs to a schema registry and cannot be deleted, because "
                             "records that use its schemas would become unreadable; to discard the "
                             "registry anyway, first set the topic's cleanup.policy to be empty",
                             topic.name));
  }
  std::vector<MetadataRecord> records;
  for (const auto& [key, value] : topic.config) {
    const auto settings = config_records(topic.name, topic.config, key, std::nullopt);
    records.insert(records.end(), settings.begin(), settings.end());
  }
  records.emplace_back(RemoveTopicMetadataRecord{topic.id});
  return records;
}

PlannedRecords plan_topic_change(const TopicImage& topic, const TopicConfig& set,
                                 const std::vector<std::string>& remove) {
  WEIR_TRY(check_config_change(topic, set, remove));
  TopicConfig after = changed_config(topic, set, remove);
  after.merge(topic.inherited_config());
  WEIR_TRY(check_tiering_change(topic.name, topic.config, after));
  std::vector<MetadataRecord> records;
  const auto add = [&](const std::string& key, const std::optional<std::string>& value) {
    const auto changes = config_records(topic.name, topic.config, key, value);
    records.insert(records.end(), changes.begin(), changes.end());
  };
  for (const auto& [key, value] : set) {
    if (key != weir::internal::kGrowthSetting) {
      add(key, value);
    }
  }
  for (const std::string& key : remove) {
    add(key, std::nullopt);
  }
  return records;
}

TopicConfig changed_config(const TopicImage& topic, const TopicConfig& set,
                           const std::vector<std::string>& remove) {
  TopicConfig config = set;
  config.insert(topic.config.begin(), topic.config.end());
  for (const std::string& key : remove) {
    config.erase(key);
  }
  return config;
}

std::string topic_growth_message(const TopicImage& before, std::int32_t partitions) {
  if (growth_keeps_order(before, partitions)) {
    return fmt::format("an ordered growth is announced topic={} before={} after={}", before.name,
                       before.partitions, partitions);
  }
  return fmt::format("partitions were added topic={} before={} after={}{}", before.name,
                     before.partitions, partitions,
                     growth_may_reorder_keys(before, partitions)
                         ? ": keys can move to other partitions, so their new records can be read "
                           "before their old ones"
                         : "");
}

}  // namespace weir::log
