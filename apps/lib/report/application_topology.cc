#include "apps/lib/report/application_topology.h"

#include "apps/lib/report/application_names.h"
#include "apps/lib/report/application_stores.h"
#include "apps/lib/report/json_values.h"

#include <weir/runtime/clock.h>

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <numeric>
#include <set>

namespace weir::report {
namespace {

constexpr std::size_t kTopologyPartitionsMax = 20;
constexpr std::size_t kTopologyTasksMax = 200;
constexpr double kBottleneckShareMin = 0.5;

struct InputRow {
  const InputSnapshot* input = nullptr;
  std::int32_t sub_topology = 0;
  const std::string* task = nullptr;  // null for lanes
};

std::vector<InputRow> input_rows(const ApplicationStatus& status) {
  std::vector<InputRow> rows;
  for (const AppSnapshot* snapshot : status.snapshots()) {
    for (const TaskSnapshot& task : snapshot->tasks) {
      for (const InputSnapshot& input : task.inputs) {
        rows.push_back({&input, task.sub_topology, &task.id});
      }
    }
    for (const LanesSnapshot& lanes : snapshot->lanes) {
      for (const InputSnapshot& input : lanes.inputs) {
        rows.push_back({&input, lanes.sub_topology, nullptr});
      }
    }
  }
  return rows;
}

struct LagSum {
  std::int64_t records = -1;
  std::int64_t ms = -1;  // the highest
};

template <class Selects>
LagSum sum_lag(const std::vector<InputRow>& rows, const Selects& selects) {
  LagSum sum;
  for (const InputRow& row : rows) {
    if (selects(row)) {
      add_known(sum.records, row.input->lag_records);
      sum.ms = std::max(sum.ms, row.input->lag_ms);
    }
  }
  return sum;
}

std::int64_t sub_topology_lag(const std::vector<InputRow>& rows, std::int32_t id) {
  return sum_lag(rows, [id](const InputRow& row) { return row.sub_topology == id; }).records;
}

// For each stream thread of each instance, the busy share by sub-topology.
using ThreadShares = std::map<std::int32_t, double>;
std::vector<ThreadShares> thread_shares(const ApplicationStatus& status) {
  std::vector<ThreadShares> all;
  for (const AppSnapshot* snapshot : status.snapshots()) {
    std::map<std::int32_t, ThreadShares> by_thread;
    for (const TaskSnapshot& task : snapshot->tasks) {
      if (task.busy_share >= 0) {
        by_thread[task.thread][task.sub_topology] += task.busy_share;
      }
    }
    for (auto& [thread, shares] : by_thread) {
      all.push_back(std::move(shares));
    }
  }
  return all;
}

std::map<std::string, LanesSnapshot> summed_lanes(const ApplicationStatus& status) {
  std::map<std::string, LanesSnapshot> all;
  for (const AppSnapshot* snapshot : status.snapshots()) {
    for (const LanesSnapshot& lanes : snapshot->lanes) {
      LanesSnapshot& sum =
          all.try_emplace(lanes.name, LanesSnapshot{lanes.name, lanes.group, lanes.sub_topology,
                                                    lanes.dead_letter_topic})
              .first->second;
      sum.workers += std::clamp(lanes.workers, 0, 1 << 20);
      sum.workers_busy += std::clamp(lanes.workers_busy, 0, 1 << 20);
    }
  }
  return all;
}

Json share_json(double share) {
  return share < 0 ? Json() : Json(std::round(std::min(share, 1.0) * 1000) / 1000);
}

Json sub_topologies_json(const ApplicationStatus& status, const std::vector<InputRow>& rows) {
  const std::vector<ThreadShares> threads = thread_shares(status);
  const std::map<std::string, LanesSnapshot> all_lanes = summed_lanes(status);
  Json list = Json::array();
  for (const std::int32_t tasks : status.graph().task_counts) {
    const auto id = static_cast<std::int32_t>(list.size());
    double share = -1;
    for (const ThreadShares& thread : threads) {
      share = std::max(share, thread.contains(id) ? thread.at(id) : -1);
    }
    std::string lanes_name;
    for (const auto& [name, lanes] : all_lanes) {
      if (lanes.sub_topology == id) {
        lanes_name = name;
        share = lanes.workers == 0 ? -1 : static_cast<double>(lanes.workers_busy) / lanes.workers;
      }
    }
    list.push_back({{"id", id},
                    {"tasks", tasks},
                    {"lanes", null_if_empty(lanes_name)},
                    {"busyShare", share_json(share)},
                    {"lag", wide_if_known(sub_topology_lag(rows, id))}});
  }
  return list;
}

std::int64_t dropped_by(const OperatorSnapshot& node) {
  std::int64_t dropped = node.records_in < 0 ? -1 : 0;
  for (const auto& [reason, records] : node.dropped) {
    add_known(dropped, records);
  }
  return dropped;
}

Json topology_node_json(const OperatorSnapshot& node, const std::vector<InputRow>& rows) {
  const auto is_read = [&](const InputRow& row) {
    return row.sub_topology == node.sub_topology &&
           std::ranges::count(node.topics, row.input->partition.topic) > 0;
  };
  const LagSum lag = node.kind == "source" ? sum_lag(rows, is_read) : LagSum();
  Json drops = Json::object();
  for (const auto& [reason, records] : node.dropped) {
    drops[reason] = wide(records);
  }
  return {{"name", node.name},
          {"kind", node.kind},
          {"subTopology", node.sub_topology < 0 ? Json() : Json(node.sub_topology)},
          {"children", node.children},
          {"topics", node.topics},
          {"stores", node.stores},
          {"readStores", node.read_stores},
          {"recordsIn", wide_if_known(node.records_in)},
          {"recordsOut", wide_if_known(node.records_out)},
          {"dropped", wide_if_known(dropped_by(node))},
          {"drops", drops},
          {"lag", wide_if_known(lag.records)},
          {"lagMs", wide_if_known(lag.ms)}};
}

Json topology_topic_json(const std::string& name, const char* kind, std::vector<InputRow> rows) {
  std::erase_if(rows, [&](const InputRow& row) { return row.input->partition.topic != name; });
  const LagSum lag = sum_lag(rows, [](const InputRow& /*row*/) { return true; });
  const std::size_t total = rows.size();
  std::ranges::stable_sort(rows, std::greater(),
                           [](const InputRow& row) { return row.input->lag_records; });
  rows.resize(std::min(total, kTopologyPartitionsMax));
  const Json partitions = array_of(rows, [](const InputRow& row) {
    return Json{{"partition", row.input->partition.partition.value()},
                {"task", row.task == nullptr ? Json() : Json(*row.task)},
                {"position", wide_if_known(row.input->position.value())},
                {"end", wide_if_known(row.input->end.value())},
                {"lag", wide_if_known(row.input->lag_records)},
                {"lagMs", wide_if_known(row.input->lag_ms)}};
  });
  return {{"name", name},
          {"kind", kind},
          {"lag", wide_if_known(lag.records)},
          {"lagMs", wide_if_known(lag.ms)},
          {"partitionsTotal", total},
          {"partitions", partitions}};
}

Json topology_topics_json(const AppSnapshot& graph, const std::vector<InputRow>& rows) {
  std::map<std::string, const char*> kinds;
  for (const OperatorSnapshot& node : graph.operators) {
    for (const std::string& topic : node.topics) {
      if (node.kind != "sink" || !kinds.contains(topic)) {
        kinds[topic] = node.kind == "sink" ? "output" : "input";
      }
    }
  }
  for (const std::string& topic : graph.repartition_topics) {
    kinds[topic] = "repartition";
  }
  return array_of(kinds, [&](const auto& entry) {
    return topology_topic_json(entry.first, entry.second, rows);
  });
}

struct TaskRow {
  const AppSnapshot* of = nullptr;
  const TaskSnapshot* task = nullptr;
};

// The busiest first.
std::vector<TaskRow> tasks_by_share(const ApplicationStatus& status) {
  std::vector<TaskRow> rows;
  for (const AppSnapshot* snapshot : status.snapshots()) {
    for (const TaskSnapshot& task : snapshot->tasks) {
      rows.push_back({snapshot, &task});
    }
  }
  std::ranges::stable_sort(rows, std::greater(),
                           [](const TaskRow& row) { return row.task->busy_share; });
  return rows;
}

Json topology_task_json(const TaskRow& row) {
  const TaskSnapshot& task = *row.task;
  std::int64_t lag = -1;
  for (const InputSnapshot& input : task.inputs) {
    add_known(lag, input.lag_records);
  }
  return {{"task", task.id},
          {"subTopology", task.sub_topology},
          {"instance", null_if_empty(row.of->instance_id)},
          {"thread", task.thread < 0 ? Json() : Json(task.thread)},
          {"processed", wide_if_known(task.processed)},
          {"busyMs", task.busy_us < 0 ? Json() : wide(task.busy_us / 1000)},
          {"busyShare", share_json(task.busy_share)},
          {"lag", wide_if_known(lag)},
          {"eventTime", wide_if_known(task.event_time)}};
}

std::optional<Bottleneck> find_busy_thread(const ApplicationStatus& status, std::int64_t lag) {
  std::optional<Bottleneck> found;
  double busiest = kBottleneckShareMin;
  for (const ThreadShares& thread : thread_shares(status)) {
    const double total =
        std::accumulate(thread.begin(), thread.end(), 0.0,
                        [](double sum, const auto& one) { return sum + one.second; });
    if (total >= busiest) {
      busiest = total;
      const auto most = std::ranges::max_element(thread, {}, &ThreadShares::value_type::second);
      found = Bottleneck{.sub_topology = most->first, .busy_share = std::min(most->second, 1.0)};
    }
  }
  if (!found.has_value()) {
    return found;
  }
  for (const TaskRow& row : tasks_by_share(status)) {
    if (row.task->sub_topology == found->sub_topology) {
      found->task = row.task->id;
      found->text = fmt::format(
          "Sub-topology {} uses {:.0f}% of a stream thread, and its busiest task, {}, uses "
          "{:.0f}%. "
          "The application is {} behind.",
          found->sub_topology, 100 * found->busy_share, found->task, 100 * row.task->busy_share,
          count_words(lag, "record"));
      break;
    }
  }
  return found;
}

Json bottleneck_json(const std::optional<Bottleneck>& found) {
  if (!found.has_value()) {
    return {};
  }
  return {{"subTopology", found->sub_topology},
          {"task", null_if_empty(found->task)},
          {"busyShare", share_json(found->busy_share)},
          {"text", found->text}};
}

Json output_topics_json(const AppSnapshot& graph) {
  std::set<std::string> topics;
  for (const OperatorSnapshot& node : graph.operators) {
    if (node.kind == "sink") {
      topics.insert(node.topics.begin(), node.topics.end());
    }
  }
  for (const std::string& topic : graph.repartition_topics) {
    topics.erase(topic);
  }
  return array_of(topics, [](const std::string& topic) { return Json(topic); });
}

// Unlike counters, positions are also known for an application that cannot be asked.
Json input_progress_json(const ApplicationStatus& status) {
  std::int64_t offsets = -1;
  std::int64_t partitions = 0;
  for (const InputRow& row : input_rows(status)) {
    if (row.input->position >= Offset(0) && !is_repartition(status.graph(), row.input->partition)) {
      add_known(offsets, row.input->position.value());
      ++partitions;
    }
  }
  Timestamp sampled_at = kNoTimestamp;
  for (const AppSnapshot* snapshot : status.snapshots()) {
    sampled_at = std::max(sampled_at, snapshot->sampled_at);
  }
  return {
      {"offsets", wide_if_known(offsets)},
      {"partitions", partitions},
      {"sampledAt", wide(status.is_live && sampled_at >= 0 ? sampled_at : system_clock().now())}};
}

}  // namespace

std::vector<OperatorSnapshot> summed_operators(const ApplicationStatus& status) {
  const std::vector<const AppSnapshot*> snapshots = status.snapshots();
  std::vector<OperatorSnapshot> nodes = snapshots.front()->operators;
  for (const AppSnapshot* other : std::span(snapshots).subspan(1)) {
    for (const OperatorSnapshot& node : other->operators) {
      const auto sum = std::ranges::find(nodes, node.name, &OperatorSnapshot::name);
      if (sum == nodes.end()) {
        continue;  // another version of the program, during an upgrade
      }
      add_known(sum->records_in, node.records_in);
      add_known(sum->records_out, node.records_out);
      for (const auto& [reason, records] : node.dropped) {
        add_known(sum->dropped[reason], records);
      }
    }
  }
  return nodes;
}

std::optional<Bottleneck> find_bottleneck(const ApplicationStatus& status) {
  const std::vector<InputRow> rows = input_rows(status);
  const LagSum of_tasks = sum_lag(rows, [](const InputRow& row) { return row.task != nullptr; });
  if (of_tasks.records > 0) {
    if (std::optional<Bottleneck> found = find_busy_thread(status, of_tasks.records)) {
      return found;
    }
  }
  for (const auto& [name, lanes] : summed_lanes(status)) {
    const std::int64_t lag = sub_topology_lag(rows, lanes.sub_topology);
    if (lanes.workers > 0 && lanes.workers_busy >= lanes.workers && lag > lanes.workers) {
      return Bottleneck{.sub_topology = lanes.sub_topology,
                        .busy_share = 1,
                        .text = fmt::format("Lanes {} are {} behind, and every worker is busy.",
                                            name, count_words(lag, "record"))};
    }
  }
  return std::nullopt;
}

std::vector<std::string> blocked_threads(const ApplicationStatus& status) {
  std::vector<std::string> sentences;
  for (const AppSnapshot* snapshot : status.snapshots()) {
    for (std::size_t i = 0; i < snapshot->threads.size(); ++i) {
      const ThreadSnapshot& thread = snapshot->threads[i];
      if (!thread.is_blocked) {
        continue;
      }
      const std::string time = duration_words(thread.silence_ms);
      sentences.push_back(
          fmt::format("Stream thread {} of {} ", i, status.id) +
          (thread.task.empty()
               ? fmt::format("has not responded for {}; it may be waiting for the log.", time)
               : fmt::format("has been in task {} for {}; a function may not be returning.",
                             thread.task, time)));
    }
  }
  return sentences;
}

Json application_summary_json(const ApplicationStatus& status) {
  const AppSnapshot& graph = status.graph();
  const std::set<std::string> inputs = status.input_topics();
  const LagSum lag = sum_lag(input_rows(status), [](const InputRow& /*row*/) { return true; });
  std::int64_t dropped = -1;
  for (const OperatorSnapshot& node : summed_operators(status)) {
    add_known(dropped, dropped_by(node));
  }
  return {{"application", status.id},
          {"kind", status.is_sessions ? "sessions" : "pipeline"},
          {"state", status.state},
          {"running", status.is_running()},
          {"error", null_if_empty(status.error)},
          {"live", status.is_live},
          {"partial", status.is_partial},
          {"instances", status.instances.size()},
          {"tasks",
           std::accumulate(graph.task_counts.begin(), graph.task_counts.end(), std::int64_t{0})},
          {"inputTopics", array_of(inputs, [](const std::string& topic) { return Json(topic); })},
          {"outputTopics", output_topics_json(graph)},
          {"progress", input_progress_json(status)},
          {"stores", array_of(graph.stores, [](const auto& store) { return Json(store.name); })},
          {"lanes", array_of(graph.lanes, [](const auto& lanes) { return Json(lanes.group); })},
          {"lag", wide_if_known(lag.records)},
          {"dropped", wide_if_known(dropped)}};
}

Json application_topology_json(const ApplicationStatus& status) {
  const std::vector<InputRow> rows = input_rows(status);
  std::vector<TaskRow> tasks = tasks_by_share(status);
  const std::size_t tasks_total = tasks.size();
  tasks.resize(std::min(tasks_total, kTopologyTasksMax));
  Timestamp sampled_at = kNoTimestamp;
  std::int64_t rebalances = -1;
  std::int64_t producer_errors = -1;
  for (const AppSnapshot* snapshot : status.snapshots()) {
    sampled_at = std::max(sampled_at, snapshot->sampled_at);
    rebalances = std::max(rebalances, snapshot->rebalances);
    add_known(producer_errors, snapshot->producer_errors);
  }
  Json json = application_heading_json(status);
  json["state"] = status.state;
  json["error"] = null_if_empty(status.error);
  json["sampledAt"] = wide_if_known(sampled_at);
  json["rebalances"] = wide_if_known(rebalances);
  json["producerErrors"] = wide_if_known(producer_errors);
  json["subTopologies"] = sub_topologies_json(status, rows);
  json["nodes"] = array_of(summed_operators(status), [&](const OperatorSnapshot& node) {
    return topology_node_json(node, rows);
  });
  json["topics"] = topology_topics_json(status.graph(), rows);
  json["stores"] = stores_json(status, StoreDetail::kSizes);
  json["lanes"] = array_of(summed_lanes(status), [](const auto& entry) {
    const LanesSnapshot& lanes = entry.second;
    return Json{{"name", lanes.name},
                {"group", lanes.group},
                {"subTopology", lanes.sub_topology},
                {"deadLetterTopic", null_if_empty(lanes.dead_letter_topic)},
                {"workers", lanes.workers},
                {"workersBusy", lanes.workers_busy}};
  });
  json["tasksTotal"] = tasks_total;
  json["tasks"] = array_of(tasks, topology_task_json);
  json["bottleneck"] = bottleneck_json(find_bottleneck(status));
  json["problems"] = blocked_threads(status);
  return json;
}

}  // namespace weir::report
