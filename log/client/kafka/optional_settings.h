#pragma once

#include <weir/runtime/backend.h>

#include <string_view>

namespace weir::log::kafka {

// Removes the settings that a broker refused with the message `refusal` and that a topic works
// without, and returns them. Invalid values stay, so that they remain errors.
TopicConfig take_refused_settings(TopicConfig& config, std::string_view refusal);

}  // namespace weir::log::kafka
