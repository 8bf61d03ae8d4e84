#pragma once

#include <weir/export/export.h>
#include <weir/runtime/thread_annotations.h>

#include <optional>
#include <utility>
#include <vector>

namespace weir::exporting {

// The offset of each partition up to which an export reads. Partitions beyond the list are not read.
// nullopt lets the export read without end, and commit by the clock.
using Cut = std::optional<std::vector<Offset>>;

// Passes an export the offsets at which its topic holds a consistent result
// (docs/adr/0065-steps.md).
//
// Threading: thread-safe.
// Bounds:    only the latest cut is kept.
class Cuts {
 public:
  void publish(Cut cut) {
    const MutexLock lock(mutex_);
    latest_ = std::move(cut);
    changed_.notify_all();
  }

  Cut latest() {
    const MutexLock lock(mutex_);
    return latest_;
  }

  void await_other(const Cut& known, Duration timeout) {
    const MutexLock lock(mutex_);
    if (latest_ == known) {
      changed_.wait_for(mutex_, timeout);
    }
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  Cut latest_ WEIR_GUARDED_BY(mutex_) = std::vector<Offset>();
};

// Like run_export(), but it commits only at a cut, unless `cuts` is null. Without following, it ends
// at the latest one. Unless `reported` is null, it gets the time of the last JobRecord published.
Result<ExportProgress> run_export_in_steps(Backend& log, ExportDestination& destination,
                                           const ExportOptions& options, Cuts* cuts,
                                           Timestamp* reported = nullptr);

}  // namespace weir::exporting
