#pragma once

#include <weir/runtime/file_system.h>

namespace weir::internal {

// The number of processors that this process's control groups (v1 or v2) allow it to use, which
// may be fractional. Returns `available` if that is smaller or no quota can be read.
double processors_within_quota(FileSystem& files, double available);

}  // namespace weir::internal
