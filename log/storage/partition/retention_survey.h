#pragma once

#include "log/storage/partition/partition_view.h"
#include "log/storage/partition/retention.h"

#include <weir/runtime/file_system.h>

#include <vector>

namespace weir::log {

// The local segments as decide_retention() needs them, without the batches below `from`. The active
// segment is always listed. Errors: kCorrupt, kIo; kNotFound if a segment was removed meanwhile.
Result<std::vector<RetainedSegment>> survey_segments(FileSystem& files, const PartitionView& log,
                                                     const CleanupSettings& settings, Timestamp now,
                                                     Offset from = Offset(0));

}  // namespace weir::log
