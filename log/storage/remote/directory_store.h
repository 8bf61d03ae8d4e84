#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/object_store.h>

#include <memory>
#include <string>

namespace weir::log {

// An ObjectStore whose objects are the files below `root`, which the first write creates. A write
// is durable when it returns. Conditions hold between processes, through the lock file `.lock`.
// Once that file has been seen, its absence means that the disk is not mounted, and calls fail with
// kUnavailable.
//
// Ownership: borrows `files` and `clock`.
// Bounds:    a write waits for the lock for 10 s, then fails with kTimedOut.
std::shared_ptr<ObjectStore> make_directory_store(FileSystem& files, const Clock& clock,
                                                  std::string root);

}  // namespace weir::log
