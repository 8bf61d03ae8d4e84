#include "apps/lib/report/application_status.h"

#include "apps/lib/report/json_values.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::report {

std::vector<const AppSnapshot*> ApplicationStatus::snapshots() const {
  static const AppSnapshot nothing;
  std::vector<const AppSnapshot*> all;
  for (const ApplicationInstance& instance : instances) {
    if (instance.snapshot.has_value()) {
      all.push_back(&*instance.snapshot);
    }
  }
  if (all.empty()) {
    all.push_back(recorded.has_value() ? &*recorded : &nothing);
  }
  return all;
}

std::set<std::string> ApplicationStatus::input_topics() const {
  std::set<std::string> topics(planned_inputs.begin(), planned_inputs.end());
  for (const AppSnapshot* snapshot : snapshots()) {
    for (const OperatorSnapshot& node : snapshot->operators) {
      for (const std::string& topic : node.topics) {
        const bool is_internal = topic.starts_with(id + "-") &&
                                 std::ranges::count(snapshot->repartition_topics, topic) > 0;
        if (node.kind != "sink" && !is_internal) {
          topics.insert(topic);
        }
      }
    }
  }
  return topics;
}

ApplicationStatus without_record_text(ApplicationStatus status) {
  const auto hide = [](std::string& text) {
    text = text.empty() ? "" : "the message requires Read permission on the group and its inputs";
  };
  hide(status.error);
  if (status.failure.has_value()) {
    hide(status.failure->message);
  }
  for (FailedRowStore& store : status.failed_rows) {
    hide(store.message);
  }
  status.sessions.clear();
  for (ApplicationInstance& instance : status.instances) {
    if (instance.snapshot.has_value()) {
      hide(instance.snapshot->error);
      for (TaskSnapshot& task : instance.snapshot->tasks) {
        hide(task.outage);
      }
      for (ThreadSnapshot& thread : instance.snapshot->threads) {
        hide(thread.stall);
      }
    }
  }
  return status;
}

Json application_heading_json(const ApplicationStatus& status) {
  const Json instances = array_of(status.instances, [](const ApplicationInstance& instance) {
    return Json{
        {"id", instance.id},
        {"address", null_if_empty(instance.address.empty() ? instance.server : instance.address)},
        {"local", instance.is_local()},
        {"live", instance.is_live},
        {"error", null_if_empty(instance.error)}};
  });
  return {{"application", status.id},
          {"coverage",
           {{"live", status.is_live},
            {"partial", status.is_partial},
            {"ageMs", wide(status.age_ms)},
            {"note", null_if_empty(status.note)},
            {"instances", instances}}}};
}

void add_known(std::int64_t& sum, std::int64_t value) {
  if (value >= 0) {
    sum = std::min(std::max<std::int64_t>(sum, 0), INT64_MAX - value) + value;
  }
}

Json wide_if_known(std::int64_t value) {
  return value < 0 ? Json() : wide(value);
}

std::string count_words(std::int64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string duration_words(std::int64_t ms) {
  const std::int64_t seconds = ms / 1000;
  if (seconds < 1) {
    return "less than a second";
  }
  if (seconds < 120) {
    return count_words(seconds, "second");
  }
  if (seconds < 7'200) {
    return count_words(seconds / 60, "minute");
  }
  return seconds < 172'800 ? count_words(seconds / 3'600, "hour")
                           : count_words(seconds / 86'400, "day");
}

}  // namespace weir::report
