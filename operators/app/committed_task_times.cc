#include "operators/task/input_progress.h"
#include "operators/task/task_id.h"

#include <weir/operators/application_state.h>
#include <weir/runtime/commit_metadata.h>

#include <algorithm>
#include <set>

namespace weir {
namespace {

using CommittedInputs = std::map<TopicPartition, CommittedInput>;

struct InputTimes {
  Timestamp processed = kNoTimestamp;
  Timestamp next = kNoTimestamp;
};

InputTimes times_of(const CommittedInput& input) {
  const Result<CommitMetadata> metadata = decode_commit_metadata(input.metadata);
  if (!metadata.ok()) {
    return {};
  }
  const auto progress = internal::decode_input_progress(metadata->order);
  InputTimes times =
      progress.has_value() &&
              *progress != internal::InputProgress{.next = {}, .passed = progress->passed}
          ? InputTimes{progress->last.time, progress->next.time}
          : InputTimes{metadata->partition_time, metadata->partition_time};
  if (input.lag == 0) {  // otherwise the partition time includes a record that was only queued
    times.processed = std::max(times.processed, metadata->partition_time);
  }
  // Idle time advances this one without a record.
  if (const auto idle = metadata->processors.find("weir:stream-time");
      idle != metadata->processors.end()) {
    times.processed = std::max(times.processed, idle->second);
  }
  return times;
}

// Adds the source topics of the sub-topologies that feed `reader` through ordered topics.
void collect_upstream_topics(const ApplicationPlan& plan,
                             const ApplicationPlan::SubTopology& reader,
                             std::set<std::string>& topics) {
  for (const ApplicationPlan::SubTopology& writer : plan.sub_topologies) {
    const bool feeds = std::ranges::any_of(writer.sink_topics, [&](const std::string& topic) {
      return std::ranges::count(plan.ordered_topics, topic) > 0 &&
             std::ranges::count(reader.source_topics, topic) > 0;
    });
    const std::size_t before = topics.size();
    if (feeds) {
      topics.insert(writer.source_topics.begin(), writer.source_topics.end());
    }
    if (topics.size() > before) {
      collect_upstream_topics(plan, writer, topics);
    }
  }
}

std::optional<TaskWait> slowest_upstream(const ApplicationPlan& plan,
                                         const ApplicationPlan::SubTopology& reader,
                                         const CommittedInputs& inputs) {
  std::set<std::string> topics;
  collect_upstream_topics(plan, reader, topics);
  std::optional<TaskWait> slowest;
  for (const auto& [partition, input] : inputs) {
    if (input.lag > 0 && topics.contains(partition.topic)) {
      const Timestamp time = times_of(input).next;
      if (!slowest.has_value() || time < slowest->time) {
        slowest = TaskWait{partition, input.lag, time};
      }
    }
  }
  return slowest;
}

}  // namespace

std::vector<TaskTime> committed_task_times(const ApplicationPlan& plan,
                                           const CommittedInputs& inputs) {
  std::vector<TaskTime> times;
  for (std::uint32_t i = 0; i < plan.sub_topologies.size(); ++i) {
    const ApplicationPlan::SubTopology& part = plan.sub_topologies[i];
    const std::optional<TaskWait> slowest = slowest_upstream(plan, part, inputs);
    const std::size_t first = times.size();
    for (std::int32_t p = 0; p < part.tasks; ++p) {
      times.push_back({internal::TaskId{i, PartitionId(p)}.to_string()});
    }
    for (const auto& [partition, input] : inputs) {
      const std::int32_t number = plan.task_of(partition);
      if (number < part.tasks && std::ranges::count(part.source_topics, partition.topic) > 0) {
        TaskTime& task = times[first + static_cast<std::size_t>(number)];
        task.event_time = std::max(task.event_time, times_of(input).processed);
        task.wait = input.lag > 0 ? slowest : task.wait;
      }
    }
  }
  return times;
}

}  // namespace weir
