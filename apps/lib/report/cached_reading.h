#pragma once

#include "apps/lib/report/background_calls.h"

#include <algorithm>
#include <memory>
#include <optional>

namespace weir::report {

// A value that is read in the background when it has expired. Concurrent requests share a reading.
// Threading: thread-safe.
template <class T>
class CachedReading {
 public:
  using Value = Result<std::shared_ptr<const T>>;

  struct Demand {
    // Within these limits, a value is kept ten times as long as it took to read.
    Duration age_min = {};
    Duration age_max = {};
    // Counted from the start of the reading, so that one that hangs delays only the first requests.
    Duration wait_max = {};
  };

  // If the reading is late, the previous value is returned until it is kOverdueAge old.
  // Errors: kTimedOut, and those of `read`.
  Value get(BackgroundCalls& calls, const Demand& demand, std::function<Result<T>()> read) {
    std::shared_future<Result<Reading>> awaited;
    std::optional<Reading> previous;
    MonotonicTime deadline{};
    {
      const MutexLock lock(mutex_);
      collect();
      const MonotonicTime now = system_clock().monotonic();
      if (last_ && now - last_->ended <
                       std::clamp<Duration>(10 * last_->took, demand.age_min, demand.age_max)) {
        return last_->value;
      }
      if (!pending_.valid()) {
        began_ = now;
        pending_ = calls.start<Reading>([inner = std::move(read)] { return timed(inner); }).share();
      }
      awaited = pending_;
      previous = last_;
      deadline = began_ + demand.wait_max;
    }
    if (awaited.wait_for(deadline - system_clock().monotonic()) == std::future_status::ready) {
      return awaited.get().ok() ? awaited.get()->value : Value(awaited.get().error());
    }
    const bool is_recent = previous && system_clock().monotonic() - previous->ended < kOverdueAge;
    return is_recent ? previous->value : Value(no_answer_in_time());
  }

  // The latest value, however old it is. Null if there is none, or if that reading failed.
  std::shared_ptr<const T> latest() {
    const MutexLock lock(mutex_);
    collect();
    return last_ && last_->value.ok() ? *last_->value : nullptr;
  }

 private:
  static constexpr Duration kOverdueAge = std::chrono::seconds(10);

  struct Reading {
    Value value;
    MonotonicTime ended = {};
    Duration took = {};
  };

  static Result<Reading> timed(const std::function<Result<T>()>& read) {
    const MonotonicTime began = system_clock().monotonic();
    Result<T> found = read();
    const MonotonicTime now = system_clock().monotonic();
    return Reading{found.ok() ? Value(std::make_shared<const T>(std::move(found).value()))
                              : Value(found.error()),
                   now, now - began};
  }

  void collect() WEIR_REQUIRES(mutex_) {
    if (pending_.valid() && pending_.wait_for(Duration::zero()) == std::future_status::ready) {
      if (pending_.get().ok()) {
        last_ = *pending_.get();
      }
      pending_ = {};
    }
  }

  Mutex mutex_;
  std::shared_future<Result<Reading>> pending_ WEIR_GUARDED_BY(mutex_);
  MonotonicTime began_ WEIR_GUARDED_BY(mutex_){};
  std::optional<Reading> last_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::report
