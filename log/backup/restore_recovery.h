#pragma once

#include "log/backup/backup_manifest.h"

#include <weir/runtime/file_system.h>

namespace weir::log::backup {

// Opens a directory that has only the segments of `logs`, as after a crash at the cut: it builds
// the other files, completes the decided transactions, aborts the open ones and closes cleanly.
// Returns how many it aborted. Errors: kCorrupt if a partition has other offsets; kIo,
// kNoSpace.
Result<std::uint64_t> recover_restored(FileSystem& files, const Clock& clock,
                                       const std::string& path,
                                       const std::vector<BackedUpLog>& logs, std::uint64_t seed);

}  // namespace weir::log::backup
