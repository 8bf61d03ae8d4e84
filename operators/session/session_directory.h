#pragma once

#include "operators/session/session_host.h"

#include <weir/state/internal/disk_limit.h>

#include <memory>
#include <optional>
#include <string>

namespace weir::internal {

// The files of a standalone session processor: lock, process.id and rocksdb/ in
// <state_dir>/<group>/processor-<n>/. A processor takes the first directory that is not locked.
//
// Threading: confined to the polling thread.
class SessionDirectory {
 public:
  SessionDirectory() = default;
  ~SessionDirectory() { close().ignore("the changelog has the state"); }
  SessionDirectory(const SessionDirectory&) = delete;
  SessionDirectory& operator=(const SessionDirectory&) = delete;

  // The result borrows from this object. It is empty without a state_dir and, with a warning, if
  // that is not writable. Errors: those of the checkpoint database.
  Result<SessionHost> open(const SessionProcessorOptions& options);
  Status close();

 private:
  // Locks a directory and returns its process id.
  Result<std::string> claim(FileSystem& files, const SessionProcessorOptions& options);

  std::string path_;
  std::optional<state::DiskLimit> disk_limit_;
  std::unique_ptr<FileLock> lock_;
  std::unique_ptr<state::CheckpointDatabase> database_;
  std::unique_ptr<Executor> executor_;
};

}  // namespace weir::internal
