#pragma once

#include <weir/runtime/thread_annotations.h>

#include <cstddef>
#include <cstdint>
#include <deque>

namespace weir::main_program {

// Makes the writer of an input wait for the application that reads it.
//
// Bounds:    16 MiB of records that are not processed; then add() waits.
// Threading: add() from one thread, and the others from any.
class InputBacklog {
 public:
  // Call it after each record is written.
  void add(std::size_t bytes) {
    constexpr std::size_t kRecordOverheadBytes = 32;
    ++records_;
    for (step_bytes_ += bytes + kRecordOverheadBytes; step_bytes_ >= kStepBytes;
         step_bytes_ -= kStepBytes) {
      const MutexLock lock(mutex_);
      step_ends_.push_back(records_);
      while (step_ends_.size() >= kStepsMax && !is_lifted_) {
        changed_.wait(mutex_);
      }
    }
  }
  // Whether add() waits, or soon will.
  bool is_long() {
    const MutexLock lock(mutex_);
    return 2 * step_ends_.size() >= kStepsMax;
  }
  // That many records are processed in all.
  void set_processed(std::int64_t records) {
    const MutexLock lock(mutex_);
    while (!step_ends_.empty() && step_ends_.front() <= records) {
      step_ends_.pop_front();
    }
    changed_.notify_all();
  }
  // From now on, add() does not wait.
  void lift() {
    const MutexLock lock(mutex_);
    is_lifted_ = true;
    changed_.notify_all();
  }

 private:
  static constexpr std::size_t kStepBytes = 1U << 20U;
  static constexpr std::size_t kStepsMax = 16;

  // Of the writer.
  std::int64_t records_ = 0;
  std::size_t step_bytes_ = 0;
  Mutex mutex_;
  CondVar changed_;
  std::deque<std::int64_t> step_ends_ WEIR_GUARDED_BY(mutex_);  // as counts of records
  bool is_lifted_ WEIR_GUARDED_BY(mutex_) = false;
};

}  // namespace weir::main_program
