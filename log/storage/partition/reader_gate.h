#pragma once

#include <weir/runtime/thread_annotations.h>

#include <cstddef>

namespace weir::log {

// Admits any number of readers, or one writer. A waiting writer keeps new readers out.
//
// Threading: thread-safe. Not recursive.
class ReaderGate {
 public:
  // Does nothing if `gate` is null.
  class Reading {
   public:
    explicit Reading(ReaderGate* gate) : gate_(gate) {
      if (gate_ != nullptr) {
        const MutexLock lock(gate_->mutex_);
        gate_->await_no_writer();
        ++gate_->readers_;
      }
    }
    ~Reading() {
      if (gate_ != nullptr) {
        const MutexLock lock(gate_->mutex_);
        if (--gate_->readers_ == 0 && gate_->has_writer_) {
          gate_->changed_.notify_all();
        }
      }
    }
    Reading(const Reading&) = delete;
    Reading& operator=(const Reading&) = delete;

   private:
    ReaderGate* const gate_;
  };

  class Writing {
   public:
    explicit Writing(ReaderGate& gate) : gate_(gate) {
      const MutexLock lock(gate_.mutex_);
      gate_.await_no_writer();
      gate_.has_writer_ = true;
      while (gate_.readers_ > 0) {
        gate_.changed_.wait(gate_.mutex_);
      }
    }
    ~Writing() {
      const MutexLock lock(gate_.mutex_);
      gate_.has_writer_ = false;
      gate_.changed_.notify_all();
    }
    Writing(const Writing&) = delete;
    Writing& operator=(const Writing&) = delete;

   private:
    ReaderGate& gate_;
  };

 private:
  void await_no_writer() WEIR_REQUIRES(mutex_) {
    while (has_writer_) {
      changed_.wait(mutex_);
    }
  }

  Mutex mutex_;
  CondVar changed_;
  std::size_t readers_ WEIR_GUARDED_BY(mutex_) = 0;
  bool has_writer_ WEIR_GUARDED_BY(mutex_) = false;
};

}  // namespace weir::log
