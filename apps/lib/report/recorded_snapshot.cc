#include "apps/lib/report/recorded_snapshot.h"

#include <weir/log/lag.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>

namespace weir::report {
namespace {

// A lag this small may consist of transaction markers. Finding out takes a read, so it has a budget.
constexpr std::int64_t kMarkerOffsetsMax = 16;
constexpr Duration kMarkerCheckTime = std::chrono::milliseconds(200);

struct RecordedInput {
  InputSnapshot progress;
  std::string metadata;
};
using RecordedInputs = std::map<TopicPartition, RecordedInput>;

void add_recorded_nodes(const ApplicationPlan& plan, std::size_t index, AppSnapshot& snapshot) {
  const ApplicationPlan::SubTopology& part = plan.sub_topologies[index];
  const auto number = static_cast<std::int32_t>(index);
  const auto lanes = std::ranges::find(plan.lanes, index, &ApplicationPlan::Lanes::sub_topology);
  const bool is_lanes = lanes != plan.lanes.end();
  OperatorSnapshot body{.name = is_lanes ? lanes->name : fmt::format("sub-topology-{}", index),
                        .kind = is_lanes ? "lanes" : "processor",
                        .sub_topology = number,
                        .stores = part.stores};
  for (const std::string& topic : part.source_topics) {
    snapshot.operators.push_back({.name = fmt::format("source-{}-{}", index, topic),
                                  .kind = "source",
                                  .sub_topology = number,
                                  .children = {body.name},
                                  .topics = {topic}});
    if (std::ranges::count(plan.input_topics, topic) == 0) {
      snapshot.repartition_topics.push_back(topic);
    }
  }
  for (const std::string& topic : part.sink_topics) {
    body.children.push_back(fmt::format("sink-{}-{}", index, topic));
  }
  snapshot.operators.push_back(body);
  for (std::size_t i = 0; i < part.sink_topics.size(); ++i) {
    snapshot.operators.push_back({.name = body.children[i],
                                  .kind = "sink",
                                  .sub_topology = number,
                                  .topics = {part.sink_topics[i]}});
  }
  snapshot.task_counts.push_back(part.tasks);
}

void add_recorded_stores(const ApplicationPlan& plan, AppSnapshot& snapshot) {
  for (const ApplicationPlan::SubTopology& part : plan.sub_topologies) {
    for (const ApplicationPlan::Store& store : plan.stores) {
      if (std::ranges::count(part.stores, store.name) > 0) {
        snapshot.stores.push_back({.name = store.name,
                                   .kind = std::string(store_snapshot_kind(store.schema.kind)),
                                   .key_type = store.key_layout,
                                   .value_type = store.value_layout,
                                   .changelog_topic = store.changelog_topic,
                                   .partitions = part.tasks});
        if (store.schema.is_timed() && store.schema.retention_ms < INT64_MAX) {
          snapshot.stores.back().retention_ms = store.schema.retention_ms;
        }
      }
    }
  }
  for (const ApplicationPlan::Lanes& lanes : plan.lanes) {
    if (!lanes.changelog_topic.empty()) {
      snapshot.stores.push_back({.name = lanes.name,
                                 .kind = "keyValue",
                                 .value_type = lanes.state_layout,
                                 .changelog_topic = lanes.changelog_topic,
                                 .partitions = plan.sub_topologies[lanes.sub_topology].tasks});
    }
  }
}

// The progress of a group in these topics. A partition without a commit has all its records ahead.
Result<RecordedInputs> read_recorded_inputs(Backend& log, const std::string& group,
                                            const std::set<std::string>& topics) {
  std::vector<TopicPartition> partitions;
  for (const std::string& topic : topics) {
    const Result<TopicDescription> found = log.admin().describe_topic(topic);
    for (std::int32_t p = 0; found.ok() && p < found->partitions; ++p) {
      partitions.push_back({topic, PartitionId(p)});
    }
  }
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> offsets, log.admin().group_offsets(group));
  const std::map<TopicPartition, CommittedOffset> commits(offsets.begin(), offsets.end());
  // An offline partition makes the lag unknown, but does not hide the plan.
  const auto ends = log.admin().list_partition_offsets(partitions);
  const MonotonicTime deadline = system_clock().monotonic() + kMarkerCheckTime;
  RecordedInputs inputs;
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    RecordedInput& input = inputs[partitions[i]];
    InputSnapshot& progress = input.progress;
    progress.partition = partitions[i];
    if (const auto commit = commits.find(partitions[i]); commit != commits.end()) {
      progress.position = commit->second.offset;
      input.metadata = commit->second.metadata;
    }
    if (!ends.ok()) {
      continue;
    }
    progress.position = std::max(progress.position, (*ends)[i].log_start);
    progress.end = (*ends)[i].high_watermark;
    progress.lag_records =
        std::max<std::int64_t>(0, progress.end.value() - progress.position.value());
    if (progress.lag_records > 0 && progress.lag_records <= kMarkerOffsetsMax &&
        system_clock().monotonic() < deadline) {
      const auto lag = weir::log::lag_between(log, partitions[i], progress.position, progress.end);
      progress.lag_records = lag.ok() ? *lag : progress.lag_records;
    }
  }
  return inputs;
}

Status add_recorded_tasks(Backend& log, const ApplicationPlan& plan, AppSnapshot& snapshot) {
  const auto is_lanes = [&](std::size_t index) {
    return std::ranges::count(plan.lanes, index, &ApplicationPlan::Lanes::sub_topology) > 0;
  };
  std::set<std::string> topics;
  for (std::size_t i = 0; i < plan.sub_topologies.size(); ++i) {
    const std::vector<std::string>& sources = plan.sub_topologies[i].source_topics;
    topics.insert(sources.begin(), is_lanes(i) ? sources.begin() : sources.end());
  }
  WEIR_TRY_ASSIGN(const RecordedInputs inputs,
                  read_recorded_inputs(log, plan.application_id, topics));
  std::map<TopicPartition, CommittedInput> committed;
  for (const auto& [partition, input] : inputs) {
    committed[partition] = {input.metadata, input.progress.lag_records};
  }
  const std::vector<TaskTime> times = committed_task_times(plan, committed);
  auto time = times.begin();  // by sub-topology and number
  for (std::size_t i = 0; i < plan.sub_topologies.size(); ++i) {
    const ApplicationPlan::SubTopology& part = plan.sub_topologies[i];
    std::vector<TaskSnapshot> tasks;
    for (std::int32_t p = 0; p < part.tasks; ++p, ++time) {
      tasks.push_back({.id = time->task,
                       .sub_topology = static_cast<std::int32_t>(i),
                       .event_time = time->event_time,
                       .wait = time->wait});
    }
    for (const auto& [partition, input] : inputs) {
      const std::int32_t number = plan.task_of(partition);
      if (number < part.tasks && std::ranges::count(part.source_topics, partition.topic) > 0) {
        tasks[static_cast<std::size_t>(number)].inputs.push_back(input.progress);
      }
    }
    if (!is_lanes(i)) {
      std::ranges::move(tasks, std::back_inserter(snapshot.tasks));
    }
  }
  return {};
}

// 0 if the member is missing or is not an integer.
std::int64_t status_count(const Json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && found->is_number_integer() ? found->get<std::int64_t>() : 0;
}

void add_session_instance(const InstanceStatus& instance, OperatorSnapshot& node,
                          LanesSnapshot& lanes) {
  const Json& json = instance.json;
  const Json counts = json.value("counts", Json::object());
  const std::int64_t letters = status_count(counts, "deadLetters");
  node.records_in =
      std::max<std::int64_t>(node.records_in, 0) + status_count(counts, "handled") + letters;
  node.records_out = std::max<std::int64_t>(node.records_out, 0) + status_count(counts, "outputs");
  if (letters > 0) {
    node.dropped["dead_letter"] += letters;
  }
  lanes.workers += static_cast<std::int32_t>(status_count(json, "workers"));
  lanes.workers_busy += static_cast<std::int32_t>(status_count(json, "workersBusy"));
  for (const Json& row : json.at("partitions")) {  // checked when the status was parsed
    const TopicPartition partition{row.at("topic").get<std::string>(),
                                   PartitionId(row.at("partition").get<std::int32_t>())};
    lanes.inputs.push_back({partition, Offset(status_count(row, "position")),
                            Offset(status_count(row, "end")), status_count(row, "lag"),
                            status_count(row, "lagMs")});
  }
}

}  // namespace

Result<AppSnapshot> recorded_snapshot(Backend& log, const ApplicationPlan& plan) {
  AppSnapshot snapshot{.application_id = plan.application_id};
  for (std::size_t i = 0; i < plan.sub_topologies.size(); ++i) {
    add_recorded_nodes(plan, i, snapshot);
  }
  add_recorded_stores(plan, snapshot);
  WEIR_TRY(add_recorded_tasks(log, plan, snapshot));
  for (const ApplicationPlan::Lanes& recorded : plan.lanes) {
    const std::vector<std::string>& topics =
        plan.sub_topologies[recorded.sub_topology].source_topics;
    WEIR_TRY_ASSIGN(const RecordedInputs inputs,
                    read_recorded_inputs(log, recorded.group, {topics.begin(), topics.end()}));
    LanesSnapshot lanes{.name = recorded.name,
                        .group = recorded.group,
                        .sub_topology = static_cast<std::int32_t>(recorded.sub_topology),
                        .dead_letter_topic = recorded.dead_letter_topic};
    for (const auto& [partition, input] : inputs) {
      lanes.inputs.push_back(input.progress);
    }
    snapshot.lanes.push_back(std::move(lanes));
  }
  return snapshot;
}

AppSnapshot session_group_snapshot(const SessionGroup& group) {
  OperatorSnapshot source{.name = group.name + "-source",
                          .kind = "source",
                          .sub_topology = 0,
                          .children = {group.name}};
  OperatorSnapshot node{.name = group.name, .kind = "lanes", .sub_topology = 0};
  LanesSnapshot lanes{.name = group.name, .group = group.name};
  AppSnapshot snapshot{.application_id = group.name, .task_counts = {0}};
  for (const auto& [topic, partitions] : group.inputs) {
    source.topics.push_back(topic);
    snapshot.task_counts.front() += partitions;
  }
  for (const InstanceStatus& instance : group.instances) {
    if (instance.is_current() || lanes.dead_letter_topic.empty()) {
      lanes.dead_letter_topic = instance.dead_letter_topic;
    }
    if (instance.is_current()) {
      add_session_instance(instance, node, lanes);
      snapshot.sampled_at = std::max(snapshot.sampled_at, status_count(instance.json, "at"));
    }
  }
  for (const auto& [partition, known] : group.unseen) {
    lanes.inputs.push_back({partition, Offset(known.committed.value_or(-1)),
                            Offset(known.end.value_or(-1)), known.lag.value_or(-1)});
  }
  source.records_in = source.records_out = node.records_in;
  snapshot.operators = {std::move(source), std::move(node)};
  snapshot.lanes = {std::move(lanes)};
  return snapshot;
}

}  // namespace weir::report
