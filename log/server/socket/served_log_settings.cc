#include "log/server/socket/served_log_settings.h"

#include "log/client/embedded/embedded_log_options.h"
#include "log/directory/log_directory.h"
#include "log/directory/setting_tables.h"
#include "log/storage/partition/default_settings.h"
#include "log/storage/partition/topic_settings.h"

#include <weir/runtime/logger.h>

namespace weir::log {
namespace {

void warn_of_kept_defaults(const LogDirectory& directory, const TopicDefaultsChange& given) {
  TopicConfig kept = given.applied_to(directory.metadata().topic_defaults());
  std::erase_if(kept, [&given](const auto& entry) { return given.set.contains(entry.first); });
  kept.erase("weir.restored.ms");  // set by `weir restore`, and meant to stay
  if (!kept.empty()) {
    WEIR_WARN(
        "topic defaults that are not in this server's settings still apply, because they are "
        "stored in the log: {}; add them to the settings, or reset one with the value \"{}\"",
        defaults_text(kept), kBuiltInDefault);
  }
}

}  // namespace

void adopt_log_settings(const LogDirectory& directory, const EmbeddedLogOptions& options,
                        ServerConfig& config) {
  BrokerOptions& broker = config.broker;
  const auto describe_given = [&broker](std::string_view name, const std::string& value) {
    broker.described_settings[std::string(name)] = value;
    broker.given_settings.emplace(name);
  };
  const EmbeddedLogOptions defaults;
  for (const Property<EmbeddedLogOptions>& property : log_properties()) {
    const std::string value = property_text(property, options);
    broker.described_settings.emplace(property.name, value);
    if (value != property_text(property, defaults)) {
      describe_given(property.name, value);
    }
  }
  for (const SettingDescription& setting : describe_table_settings(directory.options())) {
    if (is_secret_setting(setting.name)) {
      continue;
    }
    broker.described_settings[setting.name] = setting.default_value;
    if (options.further_settings.contains(setting.name)) {
      broker.given_settings.insert(setting.name);
    }
  }
  for (const auto& [name, value] : options.topic_defaults) {
    if (value != kBuiltInDefault) {
      describe_given(name, value);
    }
  }
  describe_given("log.dirs", directory.layout().log);
  if (!config.listeners.empty()) {
    const TopicDefaultsChange given = parse_default_settings(options.topic_defaults).value();
    warn_of_kept_defaults(directory, given);
    warn_of_ineffective_settings(std::string(kAllTopics), given.set, config.node.has_value());
  }
}

}  // namespace weir::log
