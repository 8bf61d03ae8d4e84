#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/settings.h>

#include <span>
#include <vector>

// The list of a topic's settings, as the backends report it. Not part of the public API.

namespace weir::internal {

// Returns the `known` settings and those of `config`, sorted by name. A value in `inherited`
// replaces the default of a known setting.
std::vector<TopicSetting> topic_setting_list(std::span<const SettingDescription> known,
                                             const TopicConfig& config,
                                             const TopicConfig& inherited = {});

}  // namespace weir::internal
