#pragma once

#include <weir/runtime/file_system.h>
#include <weir/runtime/types.h>

#include <map>
#include <string>
#include <utility>

namespace weir::log {

using FormerWatermarks = std::map<std::pair<Uuid, PartitionId>, Offset>;

// The high watermarks that the last holder left in `wal/watermarks`; empty if the file is unreadable.
// The file is not durable, so they may be older than the log.
FormerWatermarks read_former_watermarks(FileSystem& files, const std::string& path);

}  // namespace weir::log
