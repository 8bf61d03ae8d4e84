#pragma once

#include <cstddef>
#include <sys/types.h>

namespace weir::virtual_time {

// Writes to a file at `offset`, or at its position if that is negative.
ssize_t write_file(int number, const void* bytes, std::size_t size, off_t offset);

}  // namespace weir::virtual_time
