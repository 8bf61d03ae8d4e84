#pragma once

#include "log/storage/partition/partition_view.h"
#include "log/storage/tiering/remote_extent.h"

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace weir::log {

// The RemoteExtents of a data directory, and the file that keeps them.
//
// Threading: thread-safe. It calls nothing else while it holds a lock, except the file system.
class RemoteOffsetTable {
 public:
  using Key = std::pair<Uuid, PartitionId>;

  RemoteOffsetTable(FileSystem& files, std::string path) : files_(files), path_(std::move(path)) {}

  // Reads the file, also again in a read-only process. Errors: as read_remote_checkpoint().
  Status load() WEIR_EXCLUDES(file_mutex_, mutex_);
  // Writes the file if anything has changed. Errors: kNoSpace, kIo.
  Status save() WEIR_EXCLUDES(file_mutex_, mutex_);

  // Never null. Shared with views, which may outlive the table.
  std::shared_ptr<RemoteExtent> extent(const Key& key) WEIR_EXCLUDES(mutex_);
  std::shared_ptr<RemoteExtent> extent(const PartitionView& log) {
    return extent({log.options().topic_id, log.options().name.partition});
  }
  // The log start that clients see.
  Offset log_start(const PartitionView& local);
  RemoteCheckpoint snapshot() WEIR_EXCLUDES(mutex_);
  void set_bucket(std::string url, std::string owner) WEIR_EXCLUDES(mutex_);

 private:
  FileSystem& files_;
  const std::string path_;

  Mutex file_mutex_;  // held during I/O, so that an older state cannot replace a newer one
  std::optional<RemoteCheckpoint> saved_ WEIR_GUARDED_BY(file_mutex_) = RemoteCheckpoint();
  Mutex mutex_;
  std::string url_ WEIR_GUARDED_BY(mutex_);
  std::string owner_ WEIR_GUARDED_BY(mutex_);
  std::map<Key, std::shared_ptr<RemoteExtent>> extents_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log
