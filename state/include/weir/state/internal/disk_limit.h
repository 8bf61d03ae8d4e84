#pragma once

#include <weir/runtime/file_system.h>

#include <cstdint>
#include <string>

namespace weir::state {

// While it exists, the stores under `directory` treat their disk as if it had at most `bytes`, of
// which all files under `directory` take their part. It is for a limit that the file system does
// not report. With 0 bytes, it has no effect.
//
// Threading: thread-safe.
class DiskLimit {
 public:
  DiskLimit(const FileSystem& files, std::string directory, std::uint64_t bytes);
  ~DiskLimit();
  DiskLimit(const DiskLimit&) = delete;
  DiskLimit& operator=(const DiskLimit&) = delete;

  // FileSystem::disk_space(), within each limit that covers `path`. Errors: the same.
  static Result<DiskSpace> space(FileSystem& files, const std::string& path);

 private:
  const FileSystem& files_;
  const std::string directory_;
  const std::uint64_t bytes_;
};

}  // namespace weir::state
