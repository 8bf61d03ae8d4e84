#pragma once

#include <weir/runtime/backend.h>

#include <functional>
#include <string_view>

namespace weir::log::kafka {

// Removes the settings that a broker refused with the message `refusal` and that a topic works
// without, and returns them. Invalid values stay, so that they remain errors.
TopicConfig take_refused_settings(TopicConfig& config, std::string_view refusal);

// Calls `create` until the broker accepts the settings, and returns those that had to be left out.
// If a refusal names no setting that a topic works without, it finds them by trial. Weir's own
// settings, which Kafka rejects, are left out but not returned.
// Bounds: 11 calls. Errors: that of the last call.
Result<TopicConfig> create_with_accepted_settings(
    TopicConfig config, const std::function<Status(const TopicConfig&)>& create);

}  // namespace weir::log::kafka
