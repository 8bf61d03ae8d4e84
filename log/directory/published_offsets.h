#pragma once

#include "log/storage/partition/log_checkpoints.h"
#include "log/storage/partition/partition.h"
#include "log/storage/partition/watermarks.h"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace weir::log {

// How far a read-only process may read each partition. The current writer publishes the partitions
// it has opened in shared memory; for all others, earlier writers left checkpoint files.
//
// Threading: thread-safe; the lock is held while the checkpoint files are read.
class PublishedOffsets {
 public:
  // `metadata_applied` is set for a cluster node, whose logs may end with uncommitted records.
  PublishedOffsets(FileSystem& files, std::string log_folder, std::string watermarks_path,
                   std::optional<Offset> metadata_applied);

  // Reloads the checkpoint files if another writer has started since they were read.
  void follow_writer();
  // Checkpoint files identify topics by name, so they must be reloaded when topics change.
  void reload_checkpoints();
  // Sets what the checkpoints say about the partition that `options` names.
  void fill(Partition::OpenOptions& options) const;
  // Moves the log start, high watermark and last stable offset of `partition`.
  Status refresh(Partition& partition) const;

 private:
  // After a crash and without the watermarks, only the write-ahead log knows the last records.
  void read_logged_ends() WEIR_REQUIRES(mutex_);

  FileSystem& files_;
  const std::string log_folder_;
  const std::string watermarks_path_;
  const std::optional<Offset> metadata_applied_;
  mutable Mutex mutex_;
  std::unique_ptr<Watermarks> watermarks_ WEIR_GUARDED_BY(mutex_);  // null until the file exists
  std::optional<std::uint64_t> generation_ WEIR_GUARDED_BY(mutex_);
  LogCheckpoints checkpoints_ WEIR_GUARDED_BY(mutex_);
  std::map<std::pair<Uuid, PartitionId>, Offset> logged_ends_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log
