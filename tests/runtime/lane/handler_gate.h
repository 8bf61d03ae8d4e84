#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>

namespace weir::testing {

// Blocks handlers until the test opens it. The timeout only keeps a failing test from hanging.
class HandlerGate {
 public:
  static constexpr std::chrono::seconds kPatience{30};

  void pass() {
    std::unique_lock<std::mutex> lock(mutex_);
    ++waiting_;
    if (!opened_.wait_for(lock, 2 * kPatience, [this] { return is_open_; })) {
      is_open_ = true;
    }
    --waiting_;
  }
  void open() {
    const std::scoped_lock lock(mutex_);
    is_open_ = true;
    opened_.notify_all();
  }
  int waiting() const { return waiting_; }

 private:
  std::mutex mutex_;
  std::condition_variable opened_;
  bool is_open_ = false;
  std::atomic<int> waiting_{0};
};

// Stands in for a blocking call, to vary how threads interleave.
inline void block_handler_for(std::chrono::microseconds time) {
  std::mutex mutex;
  std::unique_lock<std::mutex> lock(mutex);
  std::condition_variable().wait_for(lock, time, [] { return false; });
}

}  // namespace weir::testing
