#pragma once

#include <weir/runtime/file_system.h>
#include <weir/runtime/types.h>

#include <string>
#include <vector>

namespace weir::log {

// Covers the offsets [from, to) of a closed partition with segments of empty batches, as
// compaction leaves them. ABORT markers of earlier records are recreated from the surviving
// transaction indexes, so those records stay aborted.
// Errors: kExists (a file of such a name has data), kIo, kNoSpace.
Status write_placeholder_segments(FileSystem& files, const std::string& folder, Offset from,
                                  Offset to);

// The first offsets, in ascending order, of the transactions that ended among the lost offsets
// below `to` without a known ABORT marker. Readers take their records as committed. Call it after
// write_placeholder_segments(). Errors: kIo.
Result<std::vector<Offset>> transactions_without_outcome(FileSystem& files,
                                                         const std::string& folder, Offset to);

}  // namespace weir::log
