#pragma once

#include "operators/app/late_warnings.h"
#include "operators/instances/group_view.h"
#include "operators/task/task_id.h"

#include <weir/operators/task_time.h>
#include <weir/runtime/metrics.h>
#include <weir/runtime/thread_annotations.h>

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

class Task;

// Makes event time visible: the gauges and the status of this instance's tasks, and the warnings
// about late records and about tasks that wait without progress.
//
// Threading: thread-safe. A task is passed only by the thread that runs it.
class TimeMonitor {
 public:
  // Borrows all.
  TimeMonitor(std::string application_id, const Clock& clock, MetricsRegistry& registry);

  // The warnings about late records then name the growth as a possible cause.
  void set_input_grown();
  // Call after the tasks had their turn.
  void observe(std::span<Task* const> tasks);
  // Call before a task is destroyed.
  void forget(Task& task);
  // Logs the warnings that are due. The functions tell who runs the task of an input.
  void warn(const std::function<Result<GroupView>()>& describe,
            const std::function<TopicPartition(const TopicPartition&)>& lead_of);
  // Logs the late records that no warning has covered yet.
  void close();

  // In the order of the task ids.
  std::vector<TaskTime> times() const;
  // The lowest event time at which each sub-topology has processed records since the last call.
  std::map<std::uint32_t, Timestamp> take_oldest_times();

 private:
  struct Entry {
    Timestamp event_time = kNoTimestamp;
    std::int64_t held_records = 0;
    std::uint64_t processed = 0;
    std::optional<TaskWait> wait;
    MonotonicTime progressed_at{};
  };

  void collect_late(Task& task) WEIR_REQUIRES(mutex_);
  void warn_late(MonotonicTime now);
  std::vector<TaskTime> take_stalled();
  void collect_metrics(std::vector<MetricSample>& samples) const;

  const std::string application_id_;
  const Clock& clock_;
  mutable Mutex mutex_;
  std::map<TaskId, Entry> tasks_ WEIR_GUARDED_BY(mutex_);
  std::map<std::uint32_t, Timestamp> oldest_times_ WEIR_GUARDED_BY(mutex_);
  LateWarnings late_ WEIR_GUARDED_BY(mutex_);
  bool has_grown_input_ WEIR_GUARDED_BY(mutex_) = false;
  MonotonicTime next_stall_warning_ WEIR_GUARDED_BY(mutex_){};
  MetricsRegistry::Handle metrics_;  // last: it reads the other members
};

}  // namespace weir::internal
