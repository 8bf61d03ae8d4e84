#pragma once

// Not part of the public API. What the library does to be safe in a process that is not its own.

#include <weir/runtime/file_system.h>

#include <string>

namespace weir::internal {

// `path` from the present working directory, which the host can change later. It is unchanged if it
// is empty, or not on the machine's file system. Null `files` means that file system.
std::string absolute_path(const FileSystem* files, const std::string& path);

// Opens a placeholder on each closed descriptor from 0 to 2, which fails to read or write as the
// closed one did. Call it before creating a descriptor, or the program's output could go there.
// Moving the new descriptor instead would leave a moment in which another thread prints into it.
void keep_standard_descriptors();

// In the child of a fork(), this descriptor refers to nothing, so that the child holds no lock, port
// or connection of its parent. Bounds: numbers from 65,536 on are inherited.
void withhold_from_children(int descriptor);
// Call before closing such a file. A socket needs no call, because no other has its inode.
void stop_withholding(int descriptor);

// These two do nothing before allow_allocator_tuning().
// Maps large blocks separately from now on, so that small ones do not split them once they are free.
void map_large_blocks();
// Returns the free pages of the heap to the system, unless that has taken a tenth of the recent time.
void return_free_pages();

}  // namespace weir::internal
