#pragma once

#include <weir/runtime/file_system.h>

#include <optional>
#include <string>

// Not part of the public API.

namespace weir::internal {

// Whether a process, in any PID namespace, holds the lock that FileSystem::lock() takes on `path`.
// It does not take the lock, which would refuse a program that starts at that moment.
// nullopt if the file cannot be opened, or if `files` is not posix_file_system().
std::optional<bool> is_file_locked(const FileSystem& files, const std::string& path);

}  // namespace weir::internal
