#include <weir/runtime/internal/topic_setting_list.h>

#include <map>
#include <string>
#include <utility>

namespace weir::internal {

std::vector<TopicSetting> topic_setting_list(std::span<const SettingDescription> known,
                                             const TopicConfig& config,
                                             const TopicConfig& inherited) {
  std::map<std::string, TopicSetting> all;
  for (const SettingDescription& setting : known) {
    const auto found = inherited.find(setting.name);
    const std::string& text = found != inherited.end() ? found->second : setting.default_value;
    all[setting.name] = {setting.name, text, text, SettingSource::kDefault, setting.doc};
  }
  for (const auto& [key, value] : config) {
    TopicSetting& setting = all[key];
    setting.name = key;
    setting.value = value;
    setting.source = SettingSource::kTopic;
  }
  std::vector<TopicSetting> listed;
  listed.reserve(all.size());
  for (auto& [key, setting] : all) {
    listed.push_back(std::move(setting));
  }
  return listed;
}

}  // namespace weir::internal
