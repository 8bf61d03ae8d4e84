#pragma once

#include <string_view>

namespace weir::internal {

// The client.host of members in the process that holds a standalone directory, and in processes that
// are attached to it.
inline constexpr std::string_view kInProcessHost = "/in-process";
inline constexpr std::string_view kAttachedHost = "/attached";

}  // namespace weir::internal
