#pragma once

#include "log/backup/backup_store.h"

#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <unordered_map>

namespace weir::log::backup {

// The objects that a new backup may name: those of the backup before it that still exist, and those
// under its own id, which an interrupted run may have left.
//
// Threading: thread-safe.
class UsableObjects {
 public:
  // `store` outlives this. `previous` may be null.
  UsableObjects(const BackupStore& store, std::uint64_t id, const std::vector<DataObject>& stored,
                const BackupManifest* previous);

  bool contains(const DataObject& object) const;
  // Uploads `bytes` unless there is such an object.
  Result<DataObject> add(ByteView bytes);
  std::uint64_t uploaded_bytes() const { return uploaded_bytes_; }
  // Whether an upload has failed after all its attempts.
  bool has_failed() const { return has_failed_; }

 private:
  const BackupStore& store_;
  const std::uint64_t id_;
  std::atomic<std::uint64_t> uploaded_bytes_ = 0;
  std::atomic<bool> has_failed_ = false;
  mutable Mutex mutex_;
  std::unordered_map<std::string, DataObject> by_hash_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log::backup
