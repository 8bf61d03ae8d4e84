#pragma once

#include "log/directory/directory_context.h"
#include "log/directory/log_manager.h"

#include <optional>

namespace weir::log {

// Decides whether a directory's disk is full, also while nothing is appended, and logs each change.
//
// Threading: thread-safe.
class DiskWatch {
 public:
  DiskWatch(const DirectoryContext& context, LogManager& logs) : context_(context), logs_(logs) {}

  // Errors: kNoSpace; kIo if the write-ahead log has failed.
  Status status();
  // A write has failed with kNoSpace. The disk counts as full for a few seconds, whatever the file
  // system reports, because the cause can be a quota or a lack of inodes.
  void note_refusal();

 private:
  // Empty if there is space.
  std::string find_shortage();

  const DirectoryContext& context_;
  LogManager& logs_;
  Mutex mutex_;
  bool is_full_ WEIR_GUARDED_BY(mutex_) = false;
  std::optional<MonotonicTime> refused_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log
