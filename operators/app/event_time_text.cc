#include <weir/operators/task_time.h>
#include <weir/runtime/json_text.h>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <ctime>

namespace weir {
namespace {

std::string number_or_null(std::optional<std::int64_t> number) {
  return number.value_or(-1) < 0 ? "null" : std::to_string(*number);
}

std::string task_time_json(const TaskTime& task) {
  std::string wait = "null";
  if (task.wait.has_value()) {
    wait =
        fmt::format(R"({{"topic":{},"partition":{},"unreadOffsets":{},"eventTime":{}}})",
                    json_string(task.wait->partition.topic), task.wait->partition.partition.value(),
                    task.wait->unread_offsets, number_or_null(task.wait->time));
  }
  return fmt::format(
      R"({{"task":{},"eventTime":{},"waitsFor":{},"heldRecords":{},"waitingMs":{}}})",
      json_string(task.task), number_or_null(task.event_time), wait,
      number_or_null(task.held_records), number_or_null(task.waiting_ms));
}

}  // namespace

std::string task_times_json(const std::vector<TaskTime>& tasks) {
  std::string list;
  for (const TaskTime& task : tasks) {
    list += (list.empty() ? "" : ",") + task_time_json(task);
  }
  return "[" + list + "]";
}

std::string event_time_text(Timestamp time) {
  constexpr Timestamp kYear10000 = 253'402'300'800'000;
  if (time < 0 || time >= kYear10000) {
    return time < 0 ? "none" : std::to_string(time);
  }
  return fmt::format("{:%FT%T}.{:03}Z", fmt::gmtime(std::time_t{time / 1000}), time % 1000);
}

}  // namespace weir
