#include "operators/app/time_monitor.h"

#include "operators/task/task.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::int64_t kStalledAfterMs = 10'000;

// The owner's application.server, or its id.
std::string owner_name(const Result<GroupView>& view, const TopicPartition& partition) {
  const GroupView::Member* owner = view.ok() ? view->runner(partition) : nullptr;
  if (owner == nullptr) {
    return "unknown";
  }
  return owner->instance.server.empty() ? owner->instance.id : owner->instance.server;
}

}  // namespace

TimeMonitor::TimeMonitor(std::string application_id, const Clock& clock, MetricsRegistry& registry)
    : application_id_(std::move(application_id)),
      clock_(clock),
      metrics_(
          registry.add([this](std::vector<MetricSample>& samples) { collect_metrics(samples); })) {}

void TimeMonitor::set_input_grown() {
  const MutexLock lock(mutex_);
  has_grown_input_ = true;
}

void TimeMonitor::observe(std::span<Task* const> tasks) {
  const MonotonicTime now = clock_.monotonic();
  const MutexLock lock(mutex_);
  for (Task* task : tasks) {
    Entry& entry = tasks_[task->id()];
    const std::optional<TaskWait>& wait = task->wait();
    if (!wait || !entry.wait || wait->time != entry.wait->time ||
        task->processed() != entry.processed) {
      entry.progressed_at = now;
    }
    entry.event_time = task->event_time();
    if (task->processed() != entry.processed && entry.event_time >= 0) {
      Timestamp& oldest =
          oldest_times_.try_emplace(task->id().sub_topology, INT64_MAX).first->second;
      oldest = std::min(oldest, entry.event_time);
    }
    entry.held_records = static_cast<std::int64_t>(task->held_records());
    entry.processed = task->processed();
    entry.wait = wait;
    collect_late(*task);
  }
}

void TimeMonitor::forget(Task& task) {
  const MutexLock lock(mutex_);
  tasks_.erase(task.id());
  collect_late(task);
}

void TimeMonitor::collect_late(Task& task) {
  for (const LateSummary& late : task.late_records().take()) {
    late_.add(late);
  }
}

std::vector<TaskTime> TimeMonitor::times() const {
  const MutexLock lock(mutex_);
  const MonotonicTime now = clock_.monotonic();
  std::vector<TaskTime> times;
  times.reserve(tasks_.size());
  for (const auto& [id, entry] : tasks_) {
    const auto waited =
        std::chrono::duration_cast<std::chrono::milliseconds>(now - entry.progressed_at);
    times.push_back({id.to_string(), entry.event_time, entry.wait, entry.held_records,
                     entry.wait ? waited.count() : 0});
  }
  return times;
}

std::map<std::uint32_t, Timestamp> TimeMonitor::take_oldest_times() {
  const MutexLock lock(mutex_);
  return std::exchange(oldest_times_, {});
}

void TimeMonitor::collect_metrics(std::vector<MetricSample>& samples) const {
  const auto seconds = [](std::int64_t ms) { return static_cast<double>(ms) / 1000; };
  for (const TaskTime& task : times()) {
    const std::string labels = metric_labels({{"task", task.task}});
    samples.push_back({"weir_task_held_records", labels, static_cast<double>(*task.held_records),
                       MetricKind::kGauge, "Records that a task holds to order them by time."});
    if (task.event_time >= 0) {
      samples.push_back({"weir_task_event_time_seconds", labels, seconds(task.event_time),
                         MetricKind::kGauge, "The event time of a task, in seconds since 1970."});
    }
    if (task.wait.has_value()) {
      const TopicPartition& partition = task.wait->partition;
      samples.push_back(
          {"weir_task_waiting_seconds",
           metric_labels({{"task", task.task},
                          {"topic", partition.topic},
                          {"partition", std::to_string(partition.partition.value())}}),
           seconds(*task.waiting_ms), MetricKind::kGauge,
           "How long a task has waited for an upstream partition without progress."});
    }
  }
}

// One task for each partition that holds others back, at most once a minute.
std::vector<TaskTime> TimeMonitor::take_stalled() {
  std::vector<TaskTime> stalled = times();
  std::set<TopicPartition> awaited;
  std::erase_if(stalled, [&](const TaskTime& task) {
    return task.waiting_ms < kStalledAfterMs || !awaited.insert(task.wait->partition).second;
  });
  const MonotonicTime now = clock_.monotonic();
  const MutexLock lock(mutex_);
  if (stalled.empty() || now < next_stall_warning_) {
    return {};
  }
  next_stall_warning_ = now + LateWarnings::kInterval;
  return stalled;
}

void TimeMonitor::warn_late(MonotonicTime now) {
  std::vector<std::string> warnings;
  std::string_view hint;
  {
    const MutexLock lock(mutex_);
    warnings = late_.take(now);
    if (has_grown_input_) {
      hint =
          " hint=\"an input has grown, so a task merges several of its partitions; raise the grace "
          "period or max.task.idle.ms to cover how far apart their records arrive\"";
    }
  }
  for (const std::string& warning : warnings) {
    WEIR_WARN("{} application={}{}", warning, application_id_, hint);
  }
}

void TimeMonitor::warn(const std::function<Result<GroupView>()>& describe,
                       const std::function<TopicPartition(const TopicPartition&)>& lead_of) {
  warn_late(clock_.monotonic());
  const std::vector<TaskTime> stalled = take_stalled();
  if (stalled.empty()) {
    return;
  }
  const Result<GroupView> view = describe();
  for (const TaskTime& task : stalled) {
    WEIR_WARN(
        "task {} waits for {}; check that its reader and its writers are running, and that none "
        "has left a transaction open application={} "
        "unread_offsets={} event_time={} waiting_ms={} owner={}",
        task.task, task.wait->partition.to_string(), application_id_, task.wait->unread_offsets,
        event_time_text(task.wait->time), *task.waiting_ms,
        owner_name(view, lead_of(task.wait->partition)));
  }
}

void TimeMonitor::close() {
  warn_late(MonotonicTime::max());
}

}  // namespace weir::internal
