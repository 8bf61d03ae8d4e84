#pragma once

#include <weir/runtime/backend.h>

#include <charconv>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

// Not a stable API.

namespace weir::internal {

// The settings that a log reports for a topic.
class TopicSettingValues {
 public:
  TopicSettingValues() = default;
  explicit TopicSettingValues(const std::vector<TopicSetting>& settings) {
    for (const TopicSetting& setting : settings) {
      values_.emplace(setting.name, setting.value);
      if (setting.source == SettingSource::kTopic) {
        own_.insert(setting.name);
      }
    }
  }

  std::optional<std::string> find(const std::string& name) const {
    const auto found = values_.find(name);
    return found == values_.end() ? std::nullopt : std::optional(found->second);
  }
  // Whether it is set on the topic, and is not a default of the broker.
  bool is_own(const std::string& name) const { return own_.contains(name); }
  bool has_policy(std::string_view policy) const {
    return find("cleanup.policy").value_or("").find(policy) != std::string::npos;
  }
  // Negative values, which mean no limit, and unknown ones become INT64_MAX.
  std::int64_t limit(const std::string& name) const {
    const std::string text = find(name).value_or("");
    std::int64_t value = -1;
    std::from_chars(text.data(), text.data() + text.size(), value);
    return value < 0 ? INT64_MAX : value;
  }

 private:
  TopicConfig values_;
  std::set<std::string> own_;
};

}  // namespace weir::internal
