#pragma once

#include "apps/lib/report/application_status.h"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace weir::report {

// Why the oldest window of an operator in one task is still open.
struct WindowReason {
  std::string_view reason = {};  // as in docs/reference/console_api/applications.md
  bool is_held = false;          // it needs attention
  std::optional<TopicPartition> held_by = {};
};
// `now` is the wall-clock time.
WindowReason window_reason(const AppSnapshot& app, const TaskSnapshot& task,
                           const OperatorTimeSnapshot& time, Timestamp now);
// The same in sentences.
std::string window_text(const AppSnapshot& app, const TaskSnapshot& task,
                        const OperatorTimeSnapshot& time, Timestamp now);

// Whether the task has waited for an upstream partition for 10 seconds without progress.
bool is_stalled(const TaskSnapshot& task);
// What a task is doing or waiting for, in a sentence.
std::string task_time_text(const AppSnapshot& app, const TaskSnapshot& task, Timestamp now);

struct TimeFilter {
  std::string operator_name = {};  // empty: all
  std::string task = {};
  std::size_t limit = 200;
};
// /apps/{a}/time
Json application_time_json(const ApplicationStatus& status, const TimeFilter& filter,
                           Timestamp now);

}  // namespace weir::report
