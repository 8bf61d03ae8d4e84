#include "log/storage/tiering/tiering_rules.h"

#include "log/storage/partition/topic_settings.h"

#include <fmt/format.h>

namespace weir::log {
namespace {

void check_local_retention(std::string_view unit, std::int64_t local, std::int64_t total,
                           bool is_copy_disabled, std::vector<std::string>& problems) {
  if (local == kSameAsTotalRetention || local == total) {
    return;
  }
  if (total >= 0 && (local < 0 || local > total)) {
    problems.push_back(
        fmt::format("local.retention.{0}={1} exceeds retention.{0}={2}; lower it, or set it to -2",
                    unit, local, total));
  } else if (is_copy_disabled) {
    problems.push_back(fmt::format(
        "with remote.log.copy.disable=true, new records stay on disk; set local.retention.{0} to "
        "-2 or to the value of retention.{0}",
        unit));
  }
}

}  // namespace

Status check_tiering_change(const std::string& topic, const TopicConfig& before,
                            const TopicConfig& after) {
  const Result<TopicSettings> settings = parse_topic_settings(topic, after);
  if (!settings.ok()) {
    return {};
  }
  std::vector<std::string> problems;
  if (settings->remote_storage_enable) {
    if (topic.starts_with("__")) {
      problems.emplace_back("internal topics cannot have remote.storage.enable=true");
    } else if (settings->cleanup_policy.starts_with("compact")) {
      problems.emplace_back(
          "a compacted topic cannot have remote.storage.enable=true; set cleanup.policy=delete");
    }
    check_local_retention("ms", settings->local_retention_ms, settings->retention_ms,
                          settings->remote_log_copy_disable, problems);
    check_local_retention("bytes", settings->local_retention_bytes, settings->retention_bytes,
                          settings->remote_log_copy_disable, problems);
  } else if (is_tiered_topic(before) && !settings->remote_log_delete_on_disable) {
    problems.emplace_back(
        "turning remote.storage.enable off deletes the records that are only in the bucket; "
        "confirm "
        "that with remote.log.delete.on.disable=true, or keep them and stop the uploads with "
        "remote.log.copy.disable=true");
  }
  return problems.empty()
             ? Status()
             : Status(weir::internal::settings_error(fmt::format("topic {}", topic), problems));
}

Status check_needs_no_bucket(const std::string& topic, const TopicConfig& set) {
  if (!is_tiered_topic(set)) {
    return {};
  }
  return Error(Errc::kInvalidConfig,
               fmt::format("topic {} cannot have remote.storage.enable=true, because this log has "
                           "no bucket; set weir.remote.url to s3://BUCKET/PREFIX or file://PATH",
                           topic));
}

}  // namespace weir::log
