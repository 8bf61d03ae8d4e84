#include "apps/lib/report/application_time.h"

#include "apps/lib/report/application_names.h"
#include "apps/lib/report/json_values.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace weir::report {
namespace {

constexpr std::int64_t kQuietAfterMs = 5'000;
constexpr std::int64_t kStalledTaskAfterMs = 10'000;
constexpr std::int64_t kFilteredHeldAfterMs = 60'000;  // of event time
constexpr std::int64_t kFutureRecordAfterMs = 60'000;

// "12:04:10", with the date unless it is today's, and with milliseconds unless they are zero.
std::string clock_words(Timestamp time, Timestamp now) {
  constexpr std::size_t kDateSize = sizeof("2026-03-01") - 1;
  std::string text = event_time_text(time);
  if (!text.ends_with('Z')) {
    return text;
  }
  text.resize(text.size() - (text.ends_with(".000Z") ? sizeof(".000Z") - 1 : 1));
  text[kDateSize] = ' ';
  const bool is_today = text.starts_with(event_time_text(now).substr(0, kDateSize));
  return is_today ? text.substr(kDateSize + 1) : text;
}

const ThreadSnapshot* blocked_thread_of(const AppSnapshot& app, const TaskSnapshot& task) {
  const auto index = static_cast<std::size_t>(task.thread);
  return index < app.threads.size() && app.threads[index].is_blocked ? &app.threads[index]
                                                                     : nullptr;
}

const InputSnapshot* most_lagging_input(const TaskSnapshot& task) {
  const auto found = std::ranges::max_element(task.inputs, {}, &InputSnapshot::lag_records);
  return found != task.inputs.end() && found->lag_records > 0 ? &*found : nullptr;
}

const InputSnapshot* awaited_input(const TaskSnapshot& task) {
  const auto found = std::ranges::find_if(task.inputs, [](const InputSnapshot& input) {
    return input.is_awaited && input.lag_records <= 0;
  });
  return found == task.inputs.end() ? nullptr : &*found;
}

std::string upstream_words(const AppSnapshot& app, const TaskSnapshot& task, Timestamp now) {
  const TaskWait& wait = *task.wait;
  std::string text = fmt::format("Waits for {}, which has {}", partition_words(app, wait.partition),
                                 count_words(wait.unread_offsets, "unread offset"));
  text += wait.time < 0 ? "." : fmt::format(" and is at {}.", clock_words(wait.time, now));
  return is_stalled(task)
             ? fmt::format("{} No progress for {}; check that its reader and writers are running.",
                           text, duration_words(task.waiting_ms))
             : text;
}

std::string awaited_words(const AppSnapshot& app, const InputSnapshot& input) {
  return fmt::format("Waits for a record of {}; see max.task.idle.ms.",
                     partition_words(app, input.partition));
}

std::string lagging_words(const AppSnapshot& app, const InputSnapshot& input) {
  return fmt::format("The task is {} behind in {}.", count_words(input.lag_records, "record"),
                     partition_words(app, input.partition));
}

std::string reason_words(const AppSnapshot& app, const TaskSnapshot& task, std::string_view reason,
                         Timestamp now) {
  if (reason == "blocked") {
    const ThreadSnapshot* thread = blocked_thread_of(app, task);
    return thread == nullptr ? fmt::format("The task waits for a serde: {}.", task.outage)
                             : fmt::format("Its stream thread has not responded for {}.",
                                           duration_words(thread->silence_ms));
  }
  if (reason == "upstream") {
    return upstream_words(app, task, now);
  }
  if (reason == "empty_input") {
    return awaited_words(app, *awaited_input(task));
  }
  if (reason == "catching_up") {
    return lagging_words(app, *most_lagging_input(task));
  }
  if (reason == "filtered") {
    return fmt::format("The task is at {}, but its newer records have not reached this operator.",
                       clock_words(task.event_time, now));
  }
  if (reason == "no_input") {
    return fmt::format("No input for {}; {}.", duration_words(task.idle_ms),
                       app.idle_advance_ms == 0
                           ? "with weir.idle.advance.ms set, time follows the clock after that "
                             "long without input, which closes the window"
                           : fmt::format("time follows the clock after weir.idle.advance.ms={}",
                                         app.idle_advance_ms));
  }
  return reason == "clock" ? "The clock closes it." : "No record has reached that time yet.";
}

Json record_place_json(const std::optional<RecordPlace>& place) {
  if (!place.has_value()) {
    return {};
  }
  return {{"topic", place->partition.topic},
          {"partition", place->partition.partition.value()},
          {"offset", wide(place->offset)},
          {"timestamp", wide(place->timestamp)}};
}

struct TimeRow {
  const AppSnapshot* app = nullptr;
  const TaskSnapshot* task = nullptr;
  const OperatorTimeSnapshot* time = nullptr;  // null in the list of tasks
  WindowReason why = {};
};

Json operator_time_json(const TimeRow& row, Timestamp now) {
  const OperatorTimeSnapshot& time = *row.time;
  const std::optional<TopicPartition>& held_by = row.why.held_by;
  return {{"operator", time.name},
          {"kind", time.kind},
          {"task", row.task->id},
          {"instance", row.app->instance_id},
          {"operatorTime", wide_if_known(time.time)},
          {"windowStart", wide_if_known(time.window_start)},
          {"windowEnd", wide_if_known(time.window_end)},
          {"graceMs", wide(time.grace_ms)},
          {"closesAt", wide_if_known(time.closes_at)},
          {"withholdsResults", time.withholds_results},
          {"reason", row.why.reason},
          {"held", row.why.is_held},
          {"heldBy",
           held_by ? Json{{"topic", held_by->topic}, {"partition", held_by->partition.value()}}
                   : Json()},
          {"idleMs", wide_if_known(row.task->idle_ms)},
          {"lateRecords", wide(time.late_records)},
          {"latenessMaxMs", wide(time.lateness_max_ms)},
          {"advancedBy", record_place_json(row.task->advanced_by)},
          {"text", window_text(*row.app, *row.task, time, now)}};
}

Json task_time_row_json(const TimeRow& row, Timestamp now) {
  const TaskSnapshot& task = *row.task;
  Json wait;
  if (task.wait.has_value()) {
    wait = {{"topic", task.wait->partition.topic},
            {"partition", task.wait->partition.partition.value()},
            {"unreadOffsets", wide(task.wait->unread_offsets)},
            {"eventTime", wide_if_known(task.wait->time)}};
  }
  return {{"task", task.id},
          {"instance", null_if_empty(row.app->instance_id)},
          {"eventTime", wide_if_known(task.event_time)},
          {"heldRecords", wide_if_known(task.held_records)},
          {"waitingMs", wide_if_known(task.waiting_ms)},
          {"idleMs", wide_if_known(task.idle_ms)},
          {"advancedBy", record_place_json(task.advanced_by)},
          {"waitsFor", wait},
          {"text", task_time_text(*row.app, task, now)}};
}

}  // namespace

bool is_stalled(const TaskSnapshot& task) {
  return task.wait.has_value() && task.waiting_ms >= kStalledTaskAfterMs;
}

WindowReason window_reason(const AppSnapshot& app, const TaskSnapshot& task,
                           const OperatorTimeSnapshot& time, Timestamp now) {
  if (time.closes_at < 0) {
    return {"nothing_open"};
  }
  if (blocked_thread_of(app, task) != nullptr || !task.outage.empty()) {
    return {"blocked", true};
  }
  if (time.is_processing_time) {
    return {"clock"};
  }
  if (task.wait.has_value()) {
    return {"upstream", is_stalled(task), task.wait->partition};
  }
  if (const InputSnapshot* input = awaited_input(task)) {
    return {"empty_input", task.idle_ms >= kStalledTaskAfterMs, input->partition};
  }
  if (const InputSnapshot* input = most_lagging_input(task)) {
    return {"catching_up", false, input->partition};
  }
  const bool is_quiet = task.idle_ms >= kQuietAfterMs;
  const bool follows_clock = is_quiet && app.idle_advance_ms > 0;
  if (task.event_time >= time.closes_at && time.time < time.closes_at && !follows_clock) {
    return {"filtered",
            time.withholds_results && task.event_time - time.closes_at >= kFilteredHeldAfterMs};
  }
  if (!is_quiet || task.inputs.empty()) {
    return {"advancing"};
  }
  // Input at the pace of the clock would have closed it by now.
  const bool is_overdue =
      now >= time.closes_at || task.idle_ms >= time.closes_at - std::max<Timestamp>(time.time, 0);
  return {"no_input", time.withholds_results && is_overdue && !follows_clock,
          task.inputs.front().partition};
}

std::string window_text(const AppSnapshot& app, const TaskSnapshot& task,
                        const OperatorTimeSnapshot& time, Timestamp now) {
  const std::string operator_time =
      time.time < 0 ? "No record has reached the operator."
                    : fmt::format("Operator time is {}.", clock_words(time.time, now));
  std::string text;
  if (time.closes_at < 0) {
    text =
        fmt::format("{} {}", time.kind == "window" ? "No window is open." : "No result is waiting.",
                    operator_time);
  } else {
    text =
        fmt::format("{} at {} ({}). {} {}", time.is_newest ? "The newest window closes" : "Closes",
                    clock_words(time.closes_at, now), time.close_rule, operator_time,
                    reason_words(app, task, window_reason(app, task, time, now).reason, now));
  }
  const std::optional<RecordPlace>& record = task.advanced_by;
  if (record && !time.is_processing_time && record->timestamp > now + kFutureRecordAfterMs) {
    text += fmt::format(
        " {} of {} has a timestamp in the future, which makes other records late; see "
        "weir.timestamp.after.max.ms.",
        is_repartition(app, record->partition) ? "A record"
                                               : fmt::format("Offset {}", record->offset.value()),
        partition_words(app, record->partition));
  }
  return text;
}

std::string task_time_text(const AppSnapshot& app, const TaskSnapshot& task, Timestamp now) {
  if (task.wait.has_value()) {
    return upstream_words(app, task, now);
  }
  if (const InputSnapshot* input = awaited_input(task)) {
    return awaited_words(app, *input);
  }
  if (const InputSnapshot* input = most_lagging_input(task)) {
    return lagging_words(app, *input);
  }
  return task.idle_ms >= kQuietAfterMs
             ? fmt::format("No input for {}.", duration_words(task.idle_ms))
             : "The task has processed all its input.";
}

Json application_time_json(const ApplicationStatus& status, const TimeFilter& filter,
                           Timestamp now) {
  std::vector<TimeRow> operators;
  std::vector<TimeRow> tasks;
  Timestamp sampled_at = kNoTimestamp;
  for (const AppSnapshot* app : status.snapshots()) {
    sampled_at = std::max(sampled_at, app->sampled_at);
    for (const TaskSnapshot& task : app->tasks) {
      if (!filter.task.empty() && filter.task != task.id) {
        continue;
      }
      tasks.push_back({app, &task});
      for (const OperatorTimeSnapshot& time : task.times) {
        if (filter.operator_name.empty() || filter.operator_name == time.name) {
          operators.push_back({app, &task, &time, window_reason(*app, task, time, now)});
        }
      }
    }
  }
  std::ranges::stable_sort(operators, {}, [](const TimeRow& row) {
    return std::pair(!row.why.is_held, row.time->closes_at < 0);
  });
  std::ranges::stable_sort(tasks, {}, [](const TimeRow& row) {
    return std::pair(!is_stalled(*row.task), !row.task->wait.has_value());
  });
  Json json = application_heading_json(status);
  json["sampledAt"] = wide_if_known(sampled_at);
  json["operatorsTotal"] = operators.size();
  operators.resize(std::min(operators.size(), filter.limit));
  json["operators"] =
      array_of(operators, [now](const TimeRow& row) { return operator_time_json(row, now); });
  json["tasksTotal"] = tasks.size();
  tasks.resize(std::min(tasks.size(), filter.limit));
  json["tasks"] =
      array_of(tasks, [now](const TimeRow& row) { return task_time_row_json(row, now); });
  return json;
}

}  // namespace weir::report
