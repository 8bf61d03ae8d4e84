#include "log/storage/partition/default_settings.h"

#include "log/storage/partition/topic_settings.h"

#include <weir/log/settings.h>

#include <fmt/format.h>

#include <algorithm>
#include <optional>

namespace weir::log {
namespace {

constexpr std::int64_t kMsPerMinute = 60'000;
constexpr std::int64_t kMsPerHour = 60 * kMsPerMinute;

// A duration that Kafka also accepts in a larger unit.
struct ScaledSetting {
  std::string_view topic_name;
  std::string_view broker_name;
  std::int64_t unit_ms = 1;
  std::int64_t min = 0;
};

// In the order of precedence.
constexpr ScaledSetting kScaledSettings[] = {
    {"retention.ms", "log.retention.minutes", kMsPerMinute, -1},
    {"retention.ms", "log.retention.hours", kMsPerHour, -1},
    {"segment.jitter.ms", "log.roll.jitter.hours", kMsPerHour, 0},
    {"segment.ms", "log.roll.hours", kMsPerHour, 1},
};

// The value for the topic setting.
Result<std::string> read_default(const TopicSynonym& synonym, const std::string& name,
                                 const std::string& text) {
  const auto* const scaled = std::ranges::find(kScaledSettings, name, &ScaledSetting::broker_name);
  std::string value;
  if (scaled == std::end(kScaledSettings)) {
    WEIR_TRY_ASSIGN(value, read_topic_setting(synonym.topic_name, name, text));
  } else {
    WEIR_TRY_ASSIGN(const std::int64_t count,
                    weir::internal::parse_number(name, text, scaled->min, INT32_MAX));
    value = std::to_string(count < 0 ? -1 : count * scaled->unit_ms);
  }
  if (synonym.topic_name == "retention.ms" && value == "0") {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("{}=0 would delete every record; give -1 for no limit, or 1 or more", name));
  }
  return value;
}

}  // namespace

std::vector<std::string> broker_names_of(const TopicSynonym& synonym) {
  std::vector<std::string> names{std::string(synonym.broker_name)};
  for (const ScaledSetting& scaled : kScaledSettings) {
    if (scaled.topic_name == synonym.topic_name) {
      names.emplace_back(scaled.broker_name);
    }
  }
  return names;
}

bool is_default_setting(std::string_view broker_name) {
  return std::ranges::count(topic_synonyms(), broker_name, &TopicSynonym::broker_name) > 0 ||
         std::ranges::count(kScaledSettings, broker_name, &ScaledSetting::broker_name) > 0;
}

std::vector<SettingDescription> describe_default_settings() {
  std::vector<SettingDescription> all;
  for (const SettingDescription& setting : topic_settings()) {
    const TopicSynonym* const synonym = synonym_of(setting.name);
    if (synonym == nullptr) {
      continue;
    }
    all.push_back({std::string(synonym->broker_name), setting.default_value, setting.range,
                   fmt::format("Default of {}. {}", setting.name, setting.doc)});
    for (const ScaledSetting& scaled : kScaledSettings) {
      if (scaled.topic_name == setting.name) {
        all.push_back({std::string(scaled.broker_name),
                       std::to_string(std::stoll(setting.default_value) / scaled.unit_ms),
                       weir::internal::range_text(scaled.min, INT32_MAX),
                       fmt::format("{} in another unit; the smallest unit that is set applies.",
                                   synonym->broker_name)});
      }
    }
  }
  return all;
}

TopicDefaultsChange read_default_settings(const std::map<std::string, std::string>& given,
                                          std::vector<std::string>& problems) {
  TopicDefaultsChange change;
  for (const auto& [name, text] : given) {
    if (!is_default_setting(name)) {
      problems.push_back(fmt::format(
          "{} is not a default of topics; use a broker's name, such as log.retention.ms", name));
    }
  }
  for (const TopicSynonym& synonym : topic_synonyms()) {
    const std::string setting(synonym.topic_name);
    bool is_reset = false;
    for (const std::string& name : broker_names_of(synonym)) {
      const auto found = given.find(name);
      if (found == given.end()) {
        continue;
      }
      if (found->second == kBuiltInDefault) {
        is_reset = true;
      } else if (const auto value = read_default(synonym, name, found->second); value.ok()) {
        change.set.emplace(setting, *value);
      } else {
        problems.push_back(value.error().message());
      }
    }
    if (is_reset && !change.set.contains(setting)) {
      change.remove.push_back(setting);
    }
  }
  return change;
}

Result<TopicDefaultsChange> parse_default_settings(
    const std::map<std::string, std::string>& given) {
  std::vector<std::string> problems;
  TopicDefaultsChange change = read_default_settings(given, problems);
  if (!problems.empty()) {
    return weir::internal::settings_error("log", problems);
  }
  return change;
}

std::string defaults_text(const TopicConfig& defaults) {
  std::string text;
  for (const TopicSynonym& synonym : topic_synonyms()) {
    if (const auto found = defaults.find(std::string(synonym.topic_name));
        found != defaults.end()) {
      text += fmt::format("{}{}={}", text.empty() ? "" : ", ", synonym.broker_name, found->second);
    }
  }
  return text;
}

}  // namespace weir::log
