#pragma once

#include <string_view>

namespace weir::log {

// The Unix socket on which the holder of a data directory serves other processes, relative to that
// directory.
inline constexpr std::string_view kAttachSocket = "wal/socket";
// While a cluster node runs, this file tells other processes how to reach its cluster.
inline constexpr std::string_view kBootstrapFile = "wal/bootstrap";

}  // namespace weir::log
