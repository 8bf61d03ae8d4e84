#include "log/storage/partition/topic_settings.h"

#include <weir/log/settings.h>
#include <weir/runtime/internal/text.h>
#include <weir/runtime/internal/topic_setting_list.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

namespace weir::log {
namespace {

using P = Property<TopicSettings>;
using S = TopicSettings;

constexpr std::int64_t kMaxInt = INT32_MAX;

const std::array kProperties{
    P{.name = "cleanup.policy",
      .member = &S::cleanup_policy,
      .doc = "What happens to old segments: delete, compact, both, or empty for neither."},
    P{.name = "compression.gzip.level",
      .member = &S::compression_gzip_level,
      .one_of = CompressionSettings::kGzipLevels,
      .doc = "Level of gzip where the log compresses; -1 is zlib's own choice."},
    P{.name = "compression.lz4.level",
      .member = &S::compression_lz4_level,
      .min = CompressionSettings::kLz4LevelMin,
      .max = CompressionSettings::kLz4LevelMax,
      .doc = "Level of lz4 where the log compresses; 9 is the fast compressor."},
    P{.name = "compression.type",
      .member = &S::compression_type,
      .one_of = "producer,uncompressed,gzip,snappy,lz4,zstd",
      .doc = "Codec of stored batches; producer keeps the bytes as they came."},
    P{.name = "compression.zstd.level",
      .member = &S::compression_zstd_level,
      .min = CompressionSettings::kZstdLevelMin,
      .max = CompressionSettings::kZstdLevelMax,
      .doc = "Level of zstd where the log compresses."},
    P{.name = "delete.retention.ms",
      .member = &S::delete_retention_ms,
      .min = 0,
      .doc = "How long tombstones stay in a compacted topic."},
    P{.name = "file.delete.delay.ms",
      .member = &S::file_delete_delay_ms,
      .min = 0,
      .doc = "Wait before a deleted file is removed."},
    P{.name = "flush.messages",
      .member = &S::flush_messages,
      .min = 1,
      .doc = "Kafka's forced sync by count; weir.durability decides here."},
    P{.name = "flush.ms",
      .member = &S::flush_ms,
      .min = 0,
      .doc = "Kafka's forced sync by time; weir.durability decides here."},
    P{.name = "index.interval.bytes",
      .member = &S::index_interval_bytes,
      .min = 0,
      .max = kMaxInt,
      .doc = "Appended bytes between two index entries."},
    P{.name = "local.retention.bytes",
      .member = &S::local_retention_bytes,
      .min = -2,
      .doc = "Size of a tiered partition that stays on disk; -2 for retention.bytes."},
    P{.name = "local.retention.ms",
      .member = &S::local_retention_ms,
      .min = -2,
      .doc = "Age above which uploaded segments leave the disk; -2 for retention.ms."},
    P{.name = "max.compaction.lag.ms",
      .member = &S::max_compaction_lag_ms,
      .min = 1,
      .doc = "Longest time a record stays uncompacted."},
    P{.name = "max.message.bytes",
      .member = &S::max_message_bytes,
      .min = 0,
      .max = kMaxInt,
      .doc = "Largest record batch."},
    P{.name = "message.timestamp.after.max.ms",
      .member = &S::message_timestamp_after_max_ms,
      .min = 0,
      .doc = "How far a record's timestamp may be in the future."},
    P{.name = "message.timestamp.before.max.ms",
      .member = &S::message_timestamp_before_max_ms,
      .min = 0,
      .doc = "How far a record's timestamp may be in the past."},
    P{.name = "message.timestamp.type",
      .member = &S::message_timestamp_type,
      .one_of = "CreateTime,LogAppendTime",
      .doc = "Whose clock stamps records."},
    P{.name = "min.cleanable.dirty.ratio",
      .member = &S::min_cleanable_dirty_ratio,
      .doc = "Share of uncompacted bytes that starts compaction."},
    P{.name = "min.compaction.lag.ms",
      .member = &S::min_compaction_lag_ms,
      .min = 0,
      .doc = "Shortest time a record stays uncompacted."},
    P{.name = "min.insync.replicas",
      .member = &S::min_insync_replicas,
      .min = 1,
      .max = kMaxInt,
      .doc = "Replicas that must hold a batch for acks=all."},
    P{.name = "preallocate",
      .member = &S::preallocate,
      .doc = "Kafka's preallocation; segments are always reserved in growing steps here."},
    P{.name = "remote.log.copy.disable",
      .member = &S::remote_log_copy_disable,
      .doc = "Stops the uploads of a tiered topic; what is in the bucket stays readable."},
    P{.name = "remote.log.delete.on.disable",
      .member = &S::remote_log_delete_on_disable,
      .doc = "Confirms that turning remote.storage.enable off deletes the tiered records."},
    P{.name = "remote.storage.enable",
      .member = &S::remote_storage_enable,
      .doc = "Uploads closed segments to the bucket of weir.remote.url."},
    P{.name = "retention.bytes",
      .member = &S::retention_bytes,
      .min = -1,
      .doc = "Size of a partition above which old segments are deleted; -1 for no limit."},
    P{.name = "retention.ms",
      .member = &S::retention_ms,
      .min = -1,
      .doc = "Age above which segments are deleted; -1 for no limit."},
    P{.name = "segment.bytes",
      .member = &S::segment_bytes,
      .min = 14,
      .max = kMaxInt,
      .doc = "Size at which a segment is rolled."},
    P{.name = "segment.index.bytes",
      .member = &S::segment_index_bytes,
      .min = 4,
      .max = kMaxInt,
      .doc = "Size of an index at which a segment is rolled."},
    P{.name = "segment.jitter.ms",
      .member = &S::segment_jitter_ms,
      .min = 0,
      .doc = "Random part taken from segment.ms."},
    P{.name = "segment.ms",
      .member = &S::segment_ms,
      .min = 1,
      .doc = "Age at which a segment is rolled, by record timestamps."},
    P{.name = "unclean.leader.election.enable",
      .member = &S::unclean_leader_election_enable,
      .doc = "Whether a replica that lacks acknowledged records may lead."},
    P{.name = "weir.durability",
      .member = &S::weir_durability,
      .one_of = "fsync,memory",
      .doc = "fsync: acknowledged means on disk. memory: acknowledged means in the page cache."},
    P{.name = "weir.growth",
      .member = &S::weir_growth,
      .doc = "Read-only. The phase or the cuts of each ordered growth."},
    P{.name = "weir.key.hash",
      .member = &S::weir_key_hash,
      .one_of = "none,murmur2,crc32",
      .doc = "The partitioner of the producers. With it, the topic grows in order."},
    P{.name = "weir.ordered",
      .member = &S::weir_ordered,
      .doc = "Keys must stay in their partitions: the topic grows only in order or by force."},
    P{.name = "weir.restored.ms",
      .member = &S::weir_restored_ms,
      .min = -1,
      .doc = "Identifies the history. A restore, a recovery and an unclean election change it."},
};

constexpr std::string_view kPolicies[] = {"delete", "compact", "compact,delete"};
constexpr std::string_view kPoliciesText = "delete, compact or compact,delete";

// A list, as Kafka reads it: in any order, with spaces around the comma. Absent: no policy.
std::optional<std::string_view> policy_of(std::string_view text) {
  if (weir::internal::trimmed(text, " ").empty()) {
    return "";  // neither retention nor compaction
  }
  const std::size_t comma = text.find(',');
  const std::string_view first = weir::internal::trimmed(text.substr(0, comma), " ");
  if (comma == std::string_view::npos) {
    const auto* const found = std::find(std::begin(kPolicies), std::end(kPolicies), first);
    return found == std::end(kPolicies) ? std::nullopt : std::optional(*found);
  }
  const std::string_view second = weir::internal::trimmed(text.substr(comma + 1), " ");
  const bool both =
      (first == "compact" && second == "delete") || (first == "delete" && second == "compact");
  return both ? std::optional(kPolicies[2]) : std::nullopt;
}

constexpr std::size_t kQuotedValueMax = 128;

std::string policy_problem(std::string_view name, std::string_view text) {
  const std::string nearest = nearest_name(text, kPolicies);
  return fmt::format("{}=\"{}\" is not {}{}", name, text.substr(0, kQuotedValueMax), kPoliciesText,
                     nearest.empty() ? "" : fmt::format("; did you mean \"{}\"?", nearest));
}

std::string ratio_problem(std::string_view name, std::string_view text) {
  return fmt::format("{}={} is not a number from 0 to 1, such as 0.5", name,
                     text.substr(0, kQuotedValueMax));
}

// A boolean setting, whatever is wrong with the others.
bool is_enabled(const TopicConfig& config, const std::string& key, bool TopicSettings::* member) {
  const auto given = config.find(key);
  if (given == config.end()) {
    return false;
  }
  const Result<TopicSettings> parsed =
      parse_settings<TopicSettings>("topic", kProperties, TopicConfig{*given}, {}, {});
  return parsed.ok() && (*parsed).*member;
}

bool is_ratio(std::string_view text) {
  double value = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value);
  return error == std::errc() && stop == end && value >= 0 && value <= 1;
}

}  // namespace

std::span<const Property<TopicSettings>> topic_properties() {
  return kProperties;
}

std::vector<SettingDescription> topic_settings() {
  std::vector<SettingDescription> all = describe_settings<TopicSettings>(kProperties);
  all.front().range = kPoliciesText;
  return all;
}

Result<TopicSettings> parse_topic_settings(const std::string& topic, const TopicConfig& config,
                                           std::vector<std::string> problems) {
  TopicConfig judged = config;
  std::optional<std::string_view> policy;
  if (const auto given = judged.find("cleanup.policy"); given != judged.end()) {
    policy = policy_of(given->second);
    if (!policy) {
      problems.push_back(policy_problem(given->first, given->second));
    }
    judged.erase(given);
  }
  if (const auto ratio = config.find("min.cleanable.dirty.ratio");
      ratio != config.end() && !is_ratio(ratio->second)) {
    problems.push_back(ratio_problem(ratio->first, ratio->second));
  }
  Result<TopicSettings> settings = parse_settings<TopicSettings>(
      fmt::format("topic {}", topic), kProperties, judged, {}, std::move(problems));
  if (settings.ok() && policy) {
    settings->cleanup_policy = *policy;
  }
  return settings;
}

Result<std::string> read_topic_setting(std::string_view name, std::string_view shown_name,
                                       const std::string& text) {
  if (name == "cleanup.policy") {
    if (const std::optional<std::string_view> policy = policy_of(text)) {
      return std::string(*policy);
    }
    return Error(Errc::kInvalidConfig, policy_problem(shown_name, text));
  }
  if (name == "min.cleanable.dirty.ratio" && !is_ratio(text)) {
    return Error(Errc::kInvalidConfig, ratio_problem(shown_name, text));
  }
  P property = *std::ranges::find(kProperties, name, &P::name);
  property.name = shown_name;
  TopicSettings settings;
  WEIR_TRY(read_property(property, text, settings));
  return property_text(property, settings);
}

namespace {

std::optional<Compression> stored_compression(const TopicSettings& settings) {
  if (settings.compression_type == "producer") {
    return std::nullopt;
  }
  CompressionSettings named;
  named.type = settings.compression_type;
  named.gzip_level = settings.compression_gzip_level;
  named.lz4_level = settings.compression_lz4_level;
  named.zstd_level = settings.compression_zstd_level;
  return named.compression();
}

// A changed broker default can leave the local retention above the total.
std::int64_t local_retention(std::int64_t local, std::int64_t total) {
  const bool exceeds = total >= 0 && (local < 0 || local > total);
  return local == kSameAsTotalRetention || exceeds ? total : local;
}

CleanupSettings cleanup_settings(const TopicSettings& settings) {
  CleanupSettings result;
  result.is_tiered = settings.remote_storage_enable;
  result.copies_to_remote = !settings.remote_log_copy_disable;
  result.is_restored = settings.weir_restored_ms >= 0;
  result.deletes_remote = !result.is_tiered && settings.remote_log_delete_on_disable;
  result.local_retention_ms = local_retention(settings.local_retention_ms, settings.retention_ms);
  result.local_retention_bytes =
      local_retention(settings.local_retention_bytes, settings.retention_bytes);
  // The broker's default policy can change after tiering was enabled.
  result.compacts = settings.cleanup_policy.starts_with("compact") && !result.is_tiered;
  result.deletes = settings.cleanup_policy.ends_with("delete");
  result.retention_ms = settings.retention_ms;
  result.retention_bytes = settings.retention_bytes;
  result.delete_retention_ms = settings.delete_retention_ms;
  result.min_compaction_lag_ms = settings.min_compaction_lag_ms;
  result.max_compaction_lag_ms = settings.max_compaction_lag_ms;
  const std::string& ratio = settings.min_cleanable_dirty_ratio;  // it was judged when it was set
  std::from_chars(ratio.data(), ratio.data() + ratio.size(), result.min_cleanable_dirty_ratio);
  return result;
}

}  // namespace

PartitionSettings partition_settings(const TopicSettings& settings) {
  PartitionSettings result;
  result.segment_bytes = settings.segment_bytes;
  result.segment_ms = settings.segment_ms;
  result.segment_index_bytes = settings.segment_index_bytes;
  result.index_interval_bytes = settings.index_interval_bytes;
  result.max_message_bytes = settings.max_message_bytes;
  result.timestamp_type = settings.message_timestamp_type == "LogAppendTime"
                              ? TimestampType::kLogAppendTime
                              : TimestampType::kCreateTime;
  result.timestamp_before_max_ms = settings.message_timestamp_before_max_ms;
  result.timestamp_after_max_ms = settings.message_timestamp_after_max_ms;
  result.durability =
      settings.weir_durability == "memory" ? DurabilityMode::kMemory : DurabilityMode::kFsync;
  result.compression = stored_compression(settings);
  result.segment_jitter_ms = settings.segment_jitter_ms;
  result.cleanup = cleanup_settings(settings);
  if (result.cleanup.compacts) {
    // The active segment is never compacted: it must not be active for longer (Kafka's
    // LogConfig.maxSegmentMs).
    result.segment_ms = std::min(result.segment_ms, settings.max_compaction_lag_ms);
  }
  return result;
}

bool is_ordered_topic(const TopicConfig& config) {
  return is_enabled(config, "weir.ordered", &S::weir_ordered);
}

bool is_tiered_topic(const TopicConfig& config) {
  return is_enabled(config, "remote.storage.enable", &S::remote_storage_enable);
}

bool allows_unclean_election(const TopicConfig& config) {
  return is_enabled(config, "unclean.leader.election.enable", &S::unclean_leader_election_enable);
}

bool is_memory_topic(const TopicConfig& config) {
  const auto given = config.find("weir.durability");
  return given != config.end() && weir::internal::trimmed(given->second, " ") == "memory";
}

void warn_of_ineffective_settings(const std::string& topic, const TopicConfig& config,
                                  bool in_cluster) {
  const Result<TopicSettings> settings = parse_topic_settings(topic, config);
  if (!settings.ok()) {
    return;
  }
  if (!in_cluster && settings->min_insync_replicas > 1) {
    WEIR_WARN(
        "min.insync.replicas={} has no effect: writes are acknowledged with one replica topic={}",
        settings->min_insync_replicas, topic);
  }
  for (const auto& [key, value] : {std::pair("flush.messages", settings->flush_messages),
                                   std::pair("flush.ms", settings->flush_ms)}) {
    if (settings->weir_durability == "memory" && value != INT64_MAX) {
      WEIR_WARN("{}={} has no effect; set weir.durability=fsync to sync writes to disk topic={}",
                key, value, topic);
    }
  }
}

std::vector<TopicSetting> list_topic_settings(const TopicConfig& config,
                                              const TopicConfig& inherited) {
  return weir::internal::topic_setting_list(describe_settings<TopicSettings>(topic_properties()),
                                            config, inherited);
}

Status validate_topic_name(const std::string& name) {
  constexpr std::size_t kLongest = 249;
  if (name.empty()) {
    return Error(Errc::kInvalidTopic, "a topic name cannot be empty; give 1 to 249 characters");
  }
  if (name == "." || name == "..") {
    return Error(Errc::kInvalidTopic,
                 fmt::format("a topic cannot be called '{}'; choose another name", name));
  }
  if (name.size() > kLongest) {
    return Error(Errc::kInvalidTopic,
                 fmt::format("the topic name '{}...' has {} characters, at most {} are legal",
                             name.substr(0, 32), name.size(), kLongest));
  }
  constexpr std::string_view kLegal =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-";
  if (name.find_first_not_of(kLegal) != std::string::npos) {
    return Error(Errc::kInvalidTopic,
                 fmt::format("the topic name '{}' has characters outside A-Z a-z 0-9 . _ -", name));
  }
  return {};
}

}  // namespace weir::log
