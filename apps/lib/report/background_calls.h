#pragma once

#include <weir/log/internal/remote_waits.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/result.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <functional>
#include <future>
#include <utility>
#include <vector>

namespace weir::report {

inline Error no_answer_in_time() {
  return {Errc::kTimedOut, "there was no answer in time"};
}

// Runs blocking calls on other threads, so that a request can stop waiting for them. A call can
// outlive its request, so it must not refer to it.
//
// Threading: thread-safe. The destructor cancels the calls' Kafka queries, and waits for the calls.
// Bounds:    kRunningMax calls; a further one fails at once.
class BackgroundCalls {
 public:
  static constexpr std::size_t kRunningMax = 64;

  ~BackgroundCalls() { is_closing_ = true; }

  template <class T>
  std::future<Result<T>> start(std::function<Result<T>()> call) {
    const MutexLock lock(mutex_);
    std::erase_if(running_, [](const std::future<void>& one) {
      return one.wait_for(Duration::zero()) == std::future_status::ready;
    });
    if (running_.size() >= kRunningMax) {
      std::promise<Result<T>> refusal;
      refusal.set_value(Error(Errc::kUnavailable, "too many earlier requests have no answer yet"));
      return refusal.get_future();
    }
    std::packaged_task<Result<T>()> task(std::move(call));
    std::future<Result<T>> answer = task.get_future();
    running_.push_back(std::async(std::launch::async, [this, run = std::move(task)]() mutable {
      const log::CancellableWaits waits(is_closing_);
      run();
    }));
    return answer;
  }

 private:
  std::atomic<bool> is_closing_{false};
  Mutex mutex_;
  std::vector<std::future<void>> running_ WEIR_GUARDED_BY(mutex_);
};

// Errors: kTimedOut, and those of the call.
template <class T>
Result<T> answer_by(MonotonicTime deadline, std::future<Result<T>> answer) {
  if (answer.wait_for(deadline - system_clock().monotonic()) != std::future_status::ready) {
    return no_answer_in_time();
  }
  return answer.get();
}

}  // namespace weir::report
