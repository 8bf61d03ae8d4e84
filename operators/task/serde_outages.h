#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/result.h>
#include <weir/runtime/thread_annotations.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// Who waits for something that a serde depends on, such as a schema registry.
//
// Threading: thread-safe. Bounds: one entry per task, partition or global table.
class SerdeOutages {
 public:
  // Logs a warning, but at most one in 30 seconds for all who wait.
  void report(const std::string& waiter, const Error& error, MonotonicTime now);
  void end(const std::string& waiter);
  // A line for each waiter that was last reported at `since` or later.
  std::vector<std::string> problems(MonotonicTime since = MonotonicTime::min()) const;

 private:
  struct Entry {
    std::string error;
    MonotonicTime time{};
  };

  mutable Mutex mutex_;
  std::map<std::string, Entry> entries_ WEIR_GUARDED_BY(mutex_);
  MonotonicTime next_warning_ WEIR_GUARDED_BY(mutex_) = MonotonicTime::min();
};

// When one waiter tries again: after 100 ms, doubling up to 5 seconds, for as long as it takes.
//
// Threading: confined to the waiter.
class SerdeRetry {
 public:
  // Borrows `outages`, which may be null.
  SerdeRetry(SerdeOutages* outages, std::string waiter)
      : outages_(outages), waiter_(std::move(waiter)) {}
  ~SerdeRetry() { succeeded(); }
  SerdeRetry(const SerdeRetry&) = delete;
  SerdeRetry& operator=(const SerdeRetry&) = delete;

  void failed(Error error, MonotonicTime now);
  void succeeded();
  // The last error; ok unless it waits.
  const Status& status() const { return status_; }
  MonotonicTime due() const { return due_; }

 private:
  SerdeOutages* outages_;
  std::string waiter_;
  Status status_;
  Duration delay_{};
  MonotonicTime due_{};
};

}  // namespace weir::internal
