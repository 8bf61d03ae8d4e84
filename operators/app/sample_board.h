#pragma once

#include "operators/instances/progress_watch.h"
#include "operators/task/operator_counters.h"
#include "operators/task/task_id.h"

#include <weir/operators/app_snapshot.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

// What one stream thread knew at one moment.
struct ThreadSample {
  struct StoreSize {
    std::int64_t entries = 0;
    std::int64_t bytes = 0;
  };

  Timestamp at = kNoTimestamp;
  MonotonicTime taken{};
  std::vector<OperatorCount> operators = {};  // by NodeId
  std::uint64_t producer_errors = 0;
  // An input's `end` is what the thread has seen of it, and its `lag_ms` the age that the next
  // record has if there is one.
  std::vector<TaskSnapshot> tasks = {};
  std::map<std::string, StoreSize> stores = {};
};

// Where a stream thread leaves its latest sample and its signs of life for other threads. A reader
// holds the lock only to copy a pointer, and never waits for the thread.
//
// Threading: thread-safe. One thread writes.
class SampleBoard {
 public:
  void publish(ThreadSample sample);
  // Never null. Shared, because a reader may still use it when the next one is published.
  std::shared_ptr<const ThreadSample> latest() const;

  void set_active(MonotonicTime now) { active_at_.store(now, std::memory_order_relaxed); }
  MonotonicTime active_at() const { return active_at_.load(std::memory_order_relaxed); }
  // The task whose turn it is.
  void set_task(std::optional<TaskId> task);
  std::optional<TaskId> task() const;
  void set_stall(std::optional<Stall> stall);
  std::optional<Stall> stall() const;

 private:
  mutable Mutex mutex_;
  std::shared_ptr<const ThreadSample> latest_ WEIR_GUARDED_BY(mutex_) =
      std::make_shared<ThreadSample>();
  std::optional<Stall> stall_ WEIR_GUARDED_BY(mutex_);
  std::atomic<MonotonicTime> active_at_{MonotonicTime::max()};  // max: it has not started
  std::atomic<std::int64_t> task_{-1};
};

}  // namespace weir::internal
