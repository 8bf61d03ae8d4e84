#pragma once

#include "log/format/metadata/topic_defaults.h"

#include <weir/runtime/settings.h>

#include <map>
#include <string>
#include <vector>

// Kafka's broker settings that give topic settings their defaults, such as log.retention.hours.

namespace weir::log {

// As the value of such a setting, it removes the stored default.
inline constexpr std::string_view kBuiltInDefault = "default";

// The broker settings for one topic setting, in the order of precedence. The first has its unit.
std::vector<std::string> broker_names_of(const TopicSynonym& synonym);
bool is_default_setting(std::string_view broker_name);
std::vector<SettingDescription> describe_default_settings();

// Adds every unknown name and bad value to `problems`.
TopicDefaultsChange read_default_settings(const std::map<std::string, std::string>& given,
                                          std::vector<std::string>& problems);
// Errors: kInvalidConfig with those problems.
Result<TopicDefaultsChange> parse_default_settings(const std::map<std::string, std::string>& given);
// "log.retention.ms=1000, message.max.bytes=500".
std::string defaults_text(const TopicConfig& defaults);

}  // namespace weir::log
