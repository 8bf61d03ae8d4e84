#pragma once

/// @file
/// Lets Weir tune the memory allocator of the process.

namespace weir {

/// Allows Weir to change glibc's allocator for the whole process when its stores run short of memory.
/// It then lowers `M_MMAP_THRESHOLD` and calls `malloc_trim()` periodically. That keeps the process
/// closer to `weir.memory.max.bytes`, but slows the program's own large allocations.
///
/// `run_main()` calls this function. Thread-safe.
void allow_allocator_tuning();

}  // namespace weir
