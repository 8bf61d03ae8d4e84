#include "operators/app/thread_stalls.h"

#include "operators/commit/guarantee.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::uint64_t kRepeatedRevivals = 3;
// A thread that has had nothing to do for this long has overcome its errors without a commit.
constexpr Duration kThreadCalmAfter = std::chrono::seconds(5);
// Older end offsets may be those of a topic that was recreated since.
constexpr Duration kEndsAgeMax = std::chrono::minutes(1);

// The log knows of records that a thread has failed to fetch.
bool has_unread_records(AppCore& core, const InputEnds::Reading& ends,
                        const TaskInputs::Progress& input) {
  const TopicPartition& partition = input.task->inputs()[input.fifo];
  // A remote source takes the high watermark for its end until it has met an open transaction.
  const Offset fetched_end = input.is_at_end ? input.position : input.end;
  const auto found = ends.offsets.find(partition);
  if (found == ends.offsets.end() || core.now() - ends.at > kEndsAgeMax) {
    return input.position < fetched_end;
  }
  const bool is_stable_only =
      reads_committed(core.options()) || core.is_repartition(partition.topic);
  return input.position < std::max(fetched_end, is_stable_only ? found->second.last_stable
                                                               : found->second.high_watermark);
}

}  // namespace

void ThreadStalls::note_revival(const Error& error) {
  const std::uint64_t commits = parts_.commits.value();
  revivals_ = std::exchange(commits_at_revival_, commits) == commits ? revivals_ + 1 : 1;
  last_error_ = error.to_string();
  busy_at_ = core_.now();
}

void ThreadStalls::step() {
  const MonotonicTime now = core_.now();
  if (!watch_.is_due(now)) {
    return;
  }
  Waits waits;
  add_start(waits);
  add_tasks(waits);
  add_revivals(waits, now);
  board_.set_stall(watch_.observe(std::move(waits), now));
}

void ThreadStalls::add_start(Waits& waits) {
  if (!parts_.membership.last_obstacle().empty()) {
    waits.push_back({"group", 0, parts_.membership.last_obstacle()});
  }
  const bool is_restoring = parts_.tasks.is_restoring();
  if (core_.peers().has_groups() && (is_restoring || !parts_.tasks.tasks().empty()) &&
      !parts_.lease.is_held()) {
    waits.push_back({"lease", 0, ProgressWatch::kUnconfirmedCause});
  }
  if (!is_restoring) {
    return;
  }
  std::uint64_t positions = 0;
  std::string cause =
      "tasks wait for their changelogs, or for an open transaction of their previous owner";
  for (const RestoreProgress& store : core_.stores().progress()) {
    if (!store.is_standby) {
      positions += static_cast<std::uint64_t>(store.position.value());
      cause = fmt::format("the restore of partition {} of store {} stands at offset {} of {}",
                          store.partition.value(), store.store, store.position.value(),
                          store.end.value());
    }
  }
  waits.push_back({"restore", positions, std::move(cause)});
}

// Event time, a serde outage and a growth hold records on purpose, and are reported by themselves.
bool ThreadStalls::may_leave_unread(const Task& task) {
  if (task.wait().has_value() || task.held_records() > 0 || !task.outage().ok()) {
    return true;
  }
  for (std::size_t i = 0; i < task.inputs().size(); ++i) {
    const std::optional<InputGrowth::Topic> topic = core_.growth().find(task.inputs()[i].topic);
    if ((topic.has_value() && topic->expected_from != INT32_MAX) ||
        (core_.options().max_task_idle_ms > 0 && !task.fifos().empty() &&
         task.fifos().is_waiting_for(i))) {
      return true;
    }
  }
  return false;
}

void ThreadStalls::add_tasks(Waits& waits) {
  const std::shared_ptr<const InputEnds::Reading> ends = core_.input_ends().latest();
  std::map<const Task*, ProgressWatch::Wait> of_tasks;
  for (const TaskInputs::Progress& input : parts_.inputs.progress()) {
    ProgressWatch::Wait& wait = of_tasks[input.task];
    wait.progress += static_cast<std::uint64_t>(input.position.value());
    if (wait.cause.empty() && has_unread_records(core_, *ends, input)) {
      wait.cause =
          fmt::format("task {} does not get past offset {} of {}", input.task->id().to_string(),
                      input.position.value(), input.task->inputs()[input.fifo].to_string());
    }
  }
  for (const Task* task : parts_.tasks.tasks()) {
    ProgressWatch::Wait& wait = of_tasks[task];
    wait.subject = task->id().to_string();
    wait.progress += task->processed();
    wait.allowance =
        std::min(std::chrono::milliseconds(core_.options().commit_interval_ms), kLongestAppWait);
    if (task->has_work()) {
      wait.progress += parts_.commits.value();
      wait.cause = fmt::format("task {} cannot commit", wait.subject);
    } else if (wait.cause.empty() || may_leave_unread(*task)) {
      continue;
    }
    waits.push_back(std::move(wait));
  }
}

// Each attempt can look like progress, because it restores and processes the same records again.
void ThreadStalls::add_revivals(Waits& waits, MonotonicTime now) {
  if (!waits.empty()) {
    busy_at_ = now;
  }
  if (parts_.commits.value() != commits_at_revival_ || now - busy_at_ >= kThreadCalmAfter) {
    revivals_ = 0;
  }
  if (revivals_ >= kRepeatedRevivals) {
    waits.push_back({"revivals", commits_at_revival_,
                     fmt::format("tasks were recreated {} times without a commit, last after {}",
                                 revivals_, last_error_)});
  }
}

}  // namespace weir::internal
