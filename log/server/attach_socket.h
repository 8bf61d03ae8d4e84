#pragma once

#include <string_view>

namespace weir::log {

// The Unix socket on which the holder of a data directory serves other processes, relative to that
// directory.
inline constexpr std::string_view kAttachSocket = "wal/socket";

}  // namespace weir::log
