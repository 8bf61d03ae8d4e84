#include "log/format/metadata/topic_defaults.h"

#include <weir/runtime/internal/topic_roles.h>

#include <algorithm>
#include <variant>

namespace weir::log {
namespace {

constexpr std::int8_t kBrokerConfigResource = 4;

constexpr TopicSynonym kTopicSynonyms[] = {
    {"cleanup.policy", "log.cleanup.policy"},
    {"compression.gzip.level", "compression.gzip.level"},
    {"compression.lz4.level", "compression.lz4.level"},
    {"compression.type", "compression.type"},
    {"compression.zstd.level", "compression.zstd.level"},
    {"delete.retention.ms", "log.cleaner.delete.retention.ms"},
    {"file.delete.delay.ms", "log.segment.delete.delay.ms"},
    {"flush.messages", "log.flush.interval.messages"},
    {"flush.ms", "log.flush.interval.ms"},
    {"index.interval.bytes", "log.index.interval.bytes"},
    {"local.retention.bytes", "log.local.retention.bytes"},
    {"local.retention.ms", "log.local.retention.ms"},
    {"max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"},
    {"max.message.bytes", "message.max.bytes"},
    {"message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms"},
    {"message.timestamp.before.max.ms", "log.message.timestamp.before.max.ms"},
    {"message.timestamp.type", "log.message.timestamp.type"},
    {"min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio"},
    {"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms"},
    {"min.insync.replicas", "min.insync.replicas"},
    {"preallocate", "log.preallocate"},
    {"retention.bytes", "log.retention.bytes"},
    {"retention.ms", "log.retention.ms"},
    {"segment.bytes", "log.segment.bytes"},
    {"segment.index.bytes", "log.index.size.max.bytes"},
    {"segment.jitter.ms", "log.roll.jitter.ms"},
    {"segment.ms", "log.roll.ms"},
    {"unclean.leader.election.enable", "unclean.leader.election.enable"},
    {"weir.restored.ms", "weir.restored.ms"},
};

// Every metadata log starts with Kafka's min.insync.replicas=1, which is not the default here.
std::string_view stored_name(const TopicSynonym& synonym) {
  return synonym.topic_name == "min.insync.replicas" ? "weir.min.insync.replicas"
                                                     : synonym.broker_name;
}

}  // namespace

std::span<const TopicSynonym> topic_synonyms() {
  return kTopicSynonyms;
}

const TopicSynonym* synonym_of(std::string_view topic_name) {
  const auto* const found =
      std::ranges::find(kTopicSynonyms, topic_name, &TopicSynonym::topic_name);
  return found == std::end(kTopicSynonyms) ? nullptr : found;
}

TopicConfig TopicDefaultsChange::applied_to(TopicConfig defaults) const {
  for (const auto& [name, value] : set) {
    defaults[name] = value;
  }
  for (const std::string& name : remove) {
    defaults.erase(name);
  }
  return defaults;
}

std::vector<MetadataRecord> TopicDefaultsChange::records(const TopicConfig& stored) const {
  const TopicConfig wanted = applied_to(stored);
  std::vector<MetadataRecord> changes;
  for (const TopicSynonym& synonym : kTopicSynonyms) {
    const auto value_in = [&synonym](const TopicConfig& config) {
      const auto found = config.find(std::string(synonym.topic_name));
      return found == config.end() ? std::nullopt : std::optional(found->second);
    };
    if (value_in(wanted) != value_in(stored)) {
      changes.emplace_back(ConfigMetadataRecord{
          kBrokerConfigResource, "", std::string(stored_name(synonym)), value_in(wanted)});
    }
  }
  return changes;
}

const TopicSynonym* changed_default(const MetadataRecord& record) {
  const auto* const config = std::get_if<ConfigMetadataRecord>(&record);
  if (config == nullptr || config->resource_type != kBrokerConfigResource ||
      !config->resource_name.empty()) {
    return nullptr;
  }
  const auto* const found = std::ranges::find(kTopicSynonyms, config->name, stored_name);
  return found == std::end(kTopicSynonyms) ? nullptr : found;
}

TopicConfig inherited_config(std::string_view topic, const TopicConfig& defaults) {
  if (topic == "__consumer_offsets" || topic == "__transaction_state" ||
      topic == "__share_group_state") {
    return {};
  }
  TopicConfig inherited = defaults;
  using weir::internal::TopicRole;
  const TopicRole role = weir::internal::role_by_name(topic);
  // Their records must stay until they are processed, and carry the timestamps of the input.
  const bool holds_work = role == TopicRole::kRepartition || role == TopicRole::kDeadLetters;
  if (holds_work || role == TopicRole::kChangelog) {
    inherited.erase("retention.bytes");
    inherited.erase("message.timestamp.type");
    inherited.erase("message.timestamp.before.max.ms");
  }
  if (holds_work) {
    inherited.erase("cleanup.policy");
  }
  return inherited;
}

TopicConfig with_defaults(std::string_view topic, TopicConfig own, const TopicConfig& defaults) {
  own.merge(inherited_config(topic, defaults));
  return own;
}

}  // namespace weir::log
