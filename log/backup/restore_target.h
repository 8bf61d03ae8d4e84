#pragma once

#include <weir/runtime/file_system.h>

#include <memory>
#include <string>

namespace weir::log::backup {

// The directory that a restore fills. The new log is built in a subfolder, whose presence makes
// every program refuse the directory until `log/` is moved out of it.
//
// Threading: confined to its owner. `files` outlives it.
class RestoreTarget {
 public:
  // Removes what an interrupted restore left. Errors: kInvalidArgument, kLocked, kIo, kNoSpace.
  static Result<RestoreTarget> claim(FileSystem& files, const std::string& path);

  // An empty data directory to fill.
  std::string staging() const;
  // The cluster id that an interrupted restore of the same `backup` has chosen, or else `fresh`. It
  // may have claimed a bucket under it.
  Result<std::string> keep_cluster_id(const std::string& backup, const std::string& fresh) const;
  // Requires: the staged directory is durable and closed.
  Status publish();

 private:
  RestoreTarget(FileSystem& files, std::string path, std::unique_ptr<FileLock> lock)
      : files_(&files), path_(std::move(path)), lock_(std::move(lock)) {}

  FileSystem* files_;
  std::string path_;
  std::unique_ptr<FileLock> lock_;
};

}  // namespace weir::log::backup
