#pragma once

#include <weir/runtime/file_system.h>

#include <cstdint>

namespace weir::internal {

// The number of processors that this process's control groups (v1 or v2) allow it to use, which
// may be fractional. Returns `available` if that is smaller or no quota can be read.
double processors_within_quota(FileSystem& files, double available);

// The bytes of memory that they allow, or `available` if that is smaller or no limit can be read.
std::uint64_t memory_within_limit(FileSystem& files, std::uint64_t available);

}  // namespace weir::internal
