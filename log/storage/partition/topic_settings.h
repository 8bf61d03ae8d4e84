#pragma once

#include "log/storage/partition/partition.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/settings.h>

#include <span>
#include <string>
#include <vector>

namespace weir::log {

// As the value of local.retention.ms or local.retention.bytes.
inline constexpr std::int64_t kSameAsTotalRetention = -2;

// Settings of a topic: Kafka's names, defaults and ranges (TopicConfig, LogConfig of 4.3), and
// ours, which start with `weir.`. Numbers are bytes or milliseconds as the name says.
struct TopicSettings {
  std::string cleanup_policy = "delete";
  std::string compression_type = "producer";
  std::string compression_gzip_level = "-1";
  std::int64_t compression_lz4_level = 9;
  std::int64_t compression_zstd_level = 3;
  std::int64_t delete_retention_ms = 86'400'000;
  std::int64_t file_delete_delay_ms = 60'000;
  std::int64_t flush_messages = INT64_MAX;
  std::int64_t flush_ms = INT64_MAX;
  std::int64_t index_interval_bytes = 4096;
  std::int64_t max_compaction_lag_ms = INT64_MAX;
  std::int64_t max_message_bytes = 1'048'588;
  std::int64_t message_timestamp_after_max_ms = 3'600'000;
  std::int64_t message_timestamp_before_max_ms = INT64_MAX;
  std::string message_timestamp_type = "CreateTime";
  std::string min_cleanable_dirty_ratio = "0.5";
  std::int64_t min_compaction_lag_ms = 0;
  std::int64_t min_insync_replicas = 1;
  bool preallocate = false;
  std::int64_t retention_bytes = -1;
  std::int64_t retention_ms = 604'800'000;
  std::int64_t segment_bytes = 1LL << 30;
  std::int64_t segment_index_bytes = 10LL << 20;
  std::int64_t segment_jitter_ms = 0;
  std::int64_t segment_ms = 604'800'000;
  bool unclean_leader_election_enable = false;
  std::string weir_durability = "fsync";
  std::string weir_growth;
  std::string weir_key_hash = "none";
  bool weir_ordered = false;
  std::int64_t weir_restored_ms = -1;
  std::int64_t local_retention_bytes = kSameAsTotalRetention;
  std::int64_t local_retention_ms = kSameAsTotalRetention;
  bool remote_log_copy_disable = false;
  bool remote_log_delete_on_disable = false;
  bool remote_storage_enable = false;
};

std::span<const Property<TopicSettings>> topic_properties();

// `problems`: mistakes that the caller found. Errors: kInvalidConfig with every mistake, unknown
// keys with the nearest valid name.
Result<TopicSettings> parse_topic_settings(const std::string& topic, const TopicConfig& config,
                                           std::vector<std::string> problems = {});

// Checks one value and returns it in its usual spelling. Errors: kInvalidConfig, which calls the
// setting `shown_name`. Requires: `name` is a topic setting.
Result<std::string> read_topic_setting(std::string_view name, std::string_view shown_name,
                                       const std::string& text);

// Logs a warning for each setting that promises a safety which the topic does not get.
void warn_of_ineffective_settings(const std::string& topic, const TopicConfig& config,
                                  bool in_cluster = false);
// Whether weir.ordered is true.
bool is_ordered_topic(const TopicConfig& config);
// Whether remote.storage.enable is true.
bool is_tiered_topic(const TopicConfig& config);
// Whether unclean.leader.election.enable is true.
bool allows_unclean_election(const TopicConfig& config);
// Whether weir.durability is memory.
bool is_memory_topic(const TopicConfig& config);

PartitionSettings partition_settings(const TopicSettings& settings);
// Every known setting by name with what is in force under `config`, and those of `config` that are
// not known. `inherited` replaces the built-in defaults.
std::vector<TopicSetting> list_topic_settings(const TopicConfig& config,
                                              const TopicConfig& inherited = {});

// Legal names are 1 to 249 of [A-Za-z0-9._-], neither "." nor ".."
// (org.apache.kafka.common.internals.Topic). Errors: kInvalidTopic.
Status validate_topic_name(const std::string& name);

}  // namespace weir::log
