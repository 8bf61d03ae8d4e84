#include <weir/runtime/internal/topic_adoption.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

namespace weir::internal {

std::string settings_text(const TopicConfig& config) {
  std::string text;
  for (const auto& [name, value] : config) {
    text += fmt::format("{}{}={}", text.empty() ? "" : ", ", name, value);
  }
  return text;
}

Result<SettingsReview> SettingsReview::read(Admin& admin, const std::string& topic,
                                            Adoption adoption) {
  SettingsReview review(admin, topic, adoption);
  const Result<std::vector<TopicSetting>> settings = admin.topic_settings(topic);
  if (!settings.ok() && settings.error().code() == Errc::kUnauthorized) {
    if (adoption == Adoption::kRequire) {
      WEIR_WARN("cannot check that a topic keeps its records; allow DescribeConfigs on it topic={}",
                topic);
    }
    return review;
  }
  WEIR_TRY(settings.status());
  review.actual_ = TopicSettingValues(*settings);
  return review;
}

Result<std::optional<std::string>> SettingsReview::find_deleted() const {
  WEIR_TRY_ASSIGN(const TopicDescription description, admin_->describe_topic(topic_));
  for (std::int32_t p = 0; p < description.partitions; ++p) {
    WEIR_TRY_ASSIGN(const PartitionOffsets offsets, admin_->offsets({topic_, PartitionId(p)}));
    if (offsets.log_start > Offset(0)) {
      return std::optional(
          fmt::format("partition {} before offset {}", p, offsets.log_start.value()));
    }
  }
  return std::optional<std::string>();
}

void SettingsReview::require(const std::string& name, const std::string& value) {
  if (const auto found = actual_.find(name); found.has_value() && *found != value) {
    wrong_.emplace(name, *found);
    required_.emplace(name, value);
  }
}

void SettingsReview::require_like(const TopicConfig& wanted) {
  const auto wants = [&wanted](const char* name, std::string_view value) {
    const auto found = wanted.find(name);
    return found != wanted.end() && found->second == value;
  };
  const auto is_limiting = [this](const char* name) {
    return actual_.limit(name) != INT64_MAX && may_change(name);
  };
  if (wants("message.timestamp.type", "CreateTime") && may_change("message.timestamp.type")) {
    require("message.timestamp.type", "CreateTime");
  }
  const bool compacts = wants("cleanup.policy", "compact");
  bool deletes = actual_.has_policy("delete");
  // Compaction alone would also lift a limit that was set on purpose.
  const bool is_open =
      may_change("cleanup.policy") && may_change("retention.ms") && may_change("retention.bytes");
  if (compacts && is_open && (adoption_ == Adoption::kRequire || !retains_for(INT64_MAX))) {
    require("cleanup.policy", "compact");
    return;
  }
  if (wants("cleanup.policy", "delete") && actual_.has_policy("compact")) {
    if (may_change("cleanup.policy")) {
      require("cleanup.policy", "delete");
      deletes = true;
    } else {
      WEIR_WARN(
          "topic {0} is compacted, so it keeps only the last record of each key; to keep all, run: "
          "weir topic alter {0} --config cleanup.policy=delete --config retention.ms=-1",
          topic_);
    }
  }
  for (const char* name : {"retention.ms", "retention.bytes"}) {
    if (deletes && is_limiting(name) && (compacts || wants(name, "-1"))) {
      require(name, "-1");
    }
  }
}

Status SettingsReview::apply() const {
  if (required_.empty()) {
    return {};
  }
  std::string refusal;
  if (adoption_ != Adoption::kWarn) {
    Status altered = admin_->alter_topic(topic_, required_, {});
    if (altered.ok()) {
      WEIR_WARN("corrected settings that can lose data topic={} from=\"{}\" to=\"{}\"", topic_,
                settings_text(wrong_), settings_text(required_));
    }
    if (altered.ok() || is_retriable(altered.error().code())) {
      return altered;
    }
    refusal = fmt::format(", and cannot be altered ({})", altered.error().message());
  }
  const std::string problem = fmt::format(
      "topic {} can lose data with {}{}: {}set {}", topic_, settings_text(wrong_), refusal,
      refusal.empty() ? "" : "have an administrator ", settings_text(required_));
  if (adoption_ == Adoption::kRequire) {
    return Error(Errc::kInvalidConfig, problem);
  }
  WEIR_WARN("{}. To keep the present values, set them on the topic (`weir topic alter`)", problem);
  return {};
}

Status adopt_topic(Admin& admin, const std::string& topic, const TopicConfig& wanted,
                   Adoption adoption) {
  WEIR_TRY_ASSIGN(SettingsReview review, SettingsReview::read(admin, topic, adoption));
  review.require_like(wanted);
  return review.apply();
}

Status create_or_adopt_topic(Admin& admin, const TopicSpec& spec, Adoption adoption) {
  if (!admin.describe_topic(spec.name).ok()) {
    const Result<TopicDescription> created = admin.create_topic(spec);
    if (created.ok()) {
      return {};
    }
    if (created.error().code() != Errc::kTopicExists) {
      return Error(created.error())
          .with_context(fmt::format("create topic {} with {} partition(s) and {}", spec.name,
                                    spec.partitions, settings_text(spec.config)));
    }
  }
  return adopt_topic(admin, spec.name, spec.config, adoption);
}

}  // namespace weir::internal
