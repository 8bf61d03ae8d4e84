#include "operators/commit/internal_topic_settings.h"

#include "operators/commit/topic_setting_values.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

constexpr std::int64_t kHistoryMarginMs = 86'400'000;

// The settings in force on a topic and the changes that they need. A setting that the log does not
// report is assumed to be right.
class SettingsReview {
 public:
  static Result<SettingsReview> read(Admin& admin, const std::string& topic) {
    SettingsReview review;
    const Result<std::vector<TopicSetting>> settings = admin.topic_settings(topic);
    if (!settings.ok() && settings.error().code() == Errc::kUnauthorized) {
      WEIR_WARN(
          "cannot check that an internal topic keeps its records; allow DescribeConfigs on it "
          "topic={}",
          topic);
      return review;
    }
    WEIR_TRY(settings.status());
    review.actual_ = TopicSettingValues(*settings);
    return review;
  }

  const TopicSettingValues& actual() const { return actual_; }
  bool retains_for(std::int64_t duration_ms) const {
    return !actual_.has_policy("delete") || (actual_.limit("retention.ms") >= duration_ms &&
                                             actual_.limit("retention.bytes") == INT64_MAX);
  }

  void require(const std::string& name, const std::string& value) {
    if (const auto found = actual_.find(name); found.has_value() && *found != value) {
      wrong_.emplace(name, *found);
      required_.emplace(name, value);
    }
  }
  Status apply(Admin& admin, const std::string& topic) const {
    if (required_.empty()) {
      return {};
    }
    Status altered = admin.alter_topic(topic, required_, {});
    if (altered.ok()) {
      WEIR_WARN("corrected settings that can lose data topic={} from=\"{}\" to=\"{}\"", topic,
                settings_text(wrong_), settings_text(required_));
    }
    if (altered.ok() || is_retriable(altered.error().code())) {
      return altered;
    }
    return Error(Errc::kInvalidConfig,
                 fmt::format("internal topic {} can lose data with {}, and cannot be altered ({}): "
                             "have an administrator set {}",
                             topic, settings_text(wrong_), altered.error().message(),
                             settings_text(required_)));
  }

 private:
  TopicSettingValues actual_;
  TopicConfig wrong_;
  TopicConfig required_;
};

std::int64_t plus_or_max(std::int64_t a, std::int64_t b) {
  return std::min(a, INT64_MAX - b) + b;
}

// Only windows and sessions expire with their records.
std::int64_t needed_retention_ms(const state::StoreSchema& schema) {
  return schema.is_timed() && schema.kind != state::StoreKind::kVersioned
             ? plus_or_max(schema.retention_ms, schema.extra_retention_ms)
             : INT64_MAX;
}

Status check_nothing_deleted(Admin& admin, const std::string& topic) {
  WEIR_TRY_ASSIGN(const TopicDescription description, admin.describe_topic(topic));
  for (std::int32_t p = 0; p < description.partitions; ++p) {
    WEIR_TRY_ASSIGN(const PartitionOffsets offsets, admin.offsets({topic, PartitionId(p)}));
    if (offsets.log_start > Offset(0)) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format("changelog {0} needs cleanup.policy=compact, but its retention has deleted "
                      "the records of partition {1} before offset {2}, so state may be missing. "
                      "Rebuild the state from the input (`weir app reset`, or a new group for a "
                      "session processor), or continue with what is left after `weir topic alter "
                      "{0} --config cleanup.policy=compact`",
                      topic, p, offsets.log_start.value()));
    }
  }
  return {};
}

}  // namespace

std::string settings_text(const TopicConfig& config) {
  std::string text;
  for (const auto& [name, value] : config) {
    text += fmt::format("{}{}={}", text.empty() ? "" : ", ", name, value);
  }
  return text;
}

// The versions of a key share a changelog key, so compaction must wait until they have expired.
TopicConfig history_settings(const state::StoreSchema& schema) {
  if (schema.kind != state::StoreKind::kVersioned) {
    return {};
  }
  return {{"min.compaction.lag.ms",
           std::to_string(plus_or_max(schema.retention_ms, kHistoryMarginMs))}};
}

Status correct_changelog_settings(Admin& admin, const std::string& topic,
                                  const state::StoreSchema& schema) {
  WEIR_TRY_ASSIGN(SettingsReview review, SettingsReview::read(admin, topic));
  const bool deletes_state = !review.retains_for(needed_retention_ms(schema));
  if (deletes_state) {
    WEIR_TRY(check_nothing_deleted(admin, topic));
  }
  if (deletes_state || !review.actual().has_policy("compact")) {
    review.require("cleanup.policy", "compact");
  } else if (!review.retains_for(INT64_MAX)) {
    WEIR_WARN(
        "retention deletes a changelog's records by their timestamps, so a replay of old records "
        "can lose state; set cleanup.policy=compact topic={}",
        topic);
  }
  for (const auto& [name, value] : history_settings(schema)) {
    if (review.actual().limit(name) < schema.retention_ms) {
      review.require(name, value);
    }
  }
  review.require("message.timestamp.type", "CreateTime");
  return review.apply(admin, topic);
}

Status correct_repartition_settings(Admin& admin, const std::string& topic) {
  WEIR_TRY_ASSIGN(SettingsReview review, SettingsReview::read(admin, topic));
  if (review.actual().has_policy("compact")) {
    review.require("cleanup.policy", "delete");
  }
  for (const char* name : {"retention.ms", "retention.bytes"}) {
    if (review.actual().limit(name) != INT64_MAX) {
      review.require(name, "-1");
    }
  }
  review.require("message.timestamp.type", "CreateTime");
  return review.apply(admin, topic);
}

}  // namespace weir::internal
