#pragma once

#include <weir/runtime/file_system.h>
#include <weir/runtime/types.h>

#include <string>

namespace weir::log {

// Covers the offsets [from, to) of a closed partition with segments that each hold one empty batch,
// as compaction leaves them. Errors: kExists (a file of such a name has data), kIo, kNoSpace.
Status write_placeholder_segments(FileSystem& files, const std::string& folder, Offset from,
                                  Offset to);

}  // namespace weir::log
