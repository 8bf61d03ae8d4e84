#pragma once

#include "log/format/record/batch_header.h"
#include "log/storage/partition/partition.h"

#include <cstdint>

// For a partition that nothing else appends to, compacts or scrubs.

namespace weir::log {

// Replaces the first segment by a copy without the records below the log start offset. Batch headers
// and markers stay, so offsets, producers and transactions are unchanged. After a crash, either the
// segment or its copy is in force.
// Requires: the segment is sealed and below the saved recovery point. Errors: kCorrupt, kNoSpace, kIo.
Status erase_below_log_start(FileSystem& files, Partition& partition);

// Reads all segments. Errors: kCorrupt, kIo.
Result<std::uint64_t> count_tombstones(FileSystem& files, Partition& partition);

}  // namespace weir::log
