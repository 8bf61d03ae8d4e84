#pragma once

#include <weir/import/import.h>
#include <weir/runtime/thread_annotations.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::importing {

// Stops an import at a consistent position while the pipeline catches up (docs/adr/0065-steps.md).
//
// Threading: thread-safe.
class ImportGate {
 public:
  // What an import that waits at the gate has written.
  struct Arrival {
    std::vector<std::string> topics;
    std::vector<std::string> stalled_topics;
  };

  void close() {
    const MutexLock lock(mutex_);
    is_closed_ = true;
  }

  void open() {
    const MutexLock lock(mutex_);
    is_closed_ = false;
    arrival_.reset();
    changed_.notify_all();
  }

  // After an arrival, the import commits nothing until open().
  std::optional<Arrival> await_arrival(Duration timeout) {
    const MutexLock lock(mutex_);
    if (!arrival_) {
      changed_.wait_for(mutex_, timeout);
    }
    return arrival_;
  }

  // Since when another process runs the import; the highest time if none does.
  MonotonicTime standby_since() {
    const MutexLock lock(mutex_);
    return standby_since_;
  }

  // The import calls the remaining functions.
  bool awaits_import() {
    const MutexLock lock(mutex_);
    return is_closed_ && !arrival_;
  }

  void arrive(Arrival arrival) {
    const MutexLock lock(mutex_);
    if (is_closed_) {
      arrival_ = std::move(arrival);
      changed_.notify_all();
    }
  }

  // Returns false if the import must still wait.
  bool pass(Duration timeout) {
    const MutexLock lock(mutex_);
    if (arrival_) {
      changed_.wait_for(mutex_, timeout);
    }
    return !arrival_;
  }

  void set_standby(bool is_standby) {
    const MutexLock lock(mutex_);
    standby_since_ =
        is_standby ? std::min(standby_since_, system_clock().monotonic()) : MonotonicTime::max();
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  bool is_closed_ WEIR_GUARDED_BY(mutex_) = false;
  std::optional<Arrival> arrival_ WEIR_GUARDED_BY(mutex_);
  MonotonicTime standby_since_ WEIR_GUARDED_BY(mutex_) = MonotonicTime::max();
};

// Like run_import(), but it waits at the gate. An import that reaches its end has arrived.
Result<ImportProgress> run_gated_import(Backend& log, ImportSource& source,
                                        const ImportOptions& options, ImportGate& gate);

}  // namespace weir::importing
