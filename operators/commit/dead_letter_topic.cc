#include "operators/commit/dead_letter_topic.h"

#include "operators/commit/state_topics.h"

#include <weir/runtime/internal/topic_setting_values.h>

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace weir::internal {
namespace {

constexpr std::chrono::milliseconds kLetterRetentionMin = std::chrono::days(30);
// The limit of an input applies to compressed batches, whose records can be larger.
constexpr std::int64_t kLetterBytesMin = 8 << 20;
constexpr std::int64_t kLetterHeaderBytes = 64 << 10;

}  // namespace

std::string task_letter_topic(const AppOptions& options) {
  return options.dead_letter_topic.empty() ? options.application_id + "-records.dlq"
                                           : options.dead_letter_topic;
}

Status create_task_letter_topic(Admin& admin, const AppOptions& options,
                                const std::vector<std::string>& sources) {
  const std::string name = task_letter_topic(options);
  // An existing topic must not require the permission to create one.
  if (admin.describe_topic(name).ok()) {
    return {};
  }
  std::int64_t retention_ms = kLetterRetentionMin.count();
  std::int64_t bytes = kLetterBytesMin;
  for (const std::string& source : sources) {
    // An input whose settings may not be read counts as one without retention.
    const Result<std::vector<TopicSetting>> read = admin.topic_settings(source);
    if (!read.ok() && is_retriable(read.error().code())) {
      return read.status();
    }
    const TopicSettingValues values = read.ok() ? TopicSettingValues(*read) : TopicSettingValues();
    retention_ms = std::max(retention_ms,
                            values.has_policy("delete") ? values.limit("retention.ms") : INT64_MAX);
    if (const std::int64_t limit = values.limit("max.message.bytes"); limit != INT64_MAX) {
      bytes = std::max(bytes, limit + kLetterHeaderBytes);
    }
  }
  // Retention would otherwise count from the event time, and delete an old record at once.
  const TopicConfig config{
      {"cleanup.policy", "delete"},
      {"max.message.bytes", std::to_string(std::min<std::int64_t>(bytes, INT32_MAX))},
      {"message.timestamp.type", "LogAppendTime"},
      {"retention.bytes", "-1"},
      {"retention.ms", std::to_string(retention_ms == INT64_MAX ? -1 : retention_ms)}};
  return create_if_missing(
      admin, {name, 1, config, static_cast<std::int32_t>(options.replication_factor)});
}

}  // namespace weir::internal
