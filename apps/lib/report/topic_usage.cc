#include "apps/lib/report/topic_usage.h"

#include "apps/lib/report/cluster_report.h"
#include "apps/lib/report/json_values.h"

#include <algorithm>

namespace weir::report {
namespace {

std::optional<std::int64_t> size_on_leader(const log::LogSurvey::ByNode<log::ServerUsage>& usage,
                                           const log::PartitionState& state) {
  const auto leader = usage.find(state.leader);
  if (leader == usage.end() || !leader->second.ok()) {
    return std::nullopt;
  }
  const std::vector<log::ReplicaUsage>& replicas = leader->second->replicas;
  const auto found =
      std::ranges::lower_bound(replicas, state.name, {}, &log::ReplicaUsage::partition);
  return found != replicas.end() && found->partition == state.name
             ? std::optional(found->size_bytes)
             : std::nullopt;
}

}  // namespace

std::vector<TopicPartitions> split_by_topic(std::span<const log::PartitionState> states) {
  std::vector<TopicPartitions> topics;
  for (std::size_t first = 0, end = 1; end <= states.size(); ++end) {
    if (end == states.size() || states[end].name.topic != states[first].name.topic) {
      topics.push_back(states.subspan(first, end - first));
      first = end;
    }
  }
  return topics;
}

std::vector<const log::PartitionState*> partition_pointers(
    std::span<const TopicPartitions> topics) {
  std::vector<const log::PartitionState*> pointers;
  for (const TopicPartitions topic : topics) {
    for (const log::PartitionState& state : topic) {
      pointers.push_back(&state);
    }
  }
  return pointers;
}

std::vector<TopicUsage> measure_topics(log::LogSurvey& survey,
                                       std::span<const TopicPartitions> topics,
                                       std::vector<std::string>& warnings) {
  const std::vector<const log::PartitionState*> states = partition_pointers(topics);
  // In this order, the start never exceeds the end.
  const auto starts = survey.offsets(states, log::SurveyedOffset::kLogStart);
  const auto ends = survey.offsets(states, log::SurveyedOffset::kHighWatermark);
  const auto usage = survey.usage();
  for (const auto& [node, of_node] : usage) {
    if (!of_node.ok()) {
      warnings.push_back("Some sizes are unknown: " + of_node.error().message() + ".");
    }
  }
  std::vector<TopicUsage> measured;
  std::size_t i = 0;
  for (const TopicPartitions topic : topics) {
    TopicUsage& partitions = measured.emplace_back();
    for (const log::PartitionState& state : topic) {
      PartitionUsage& one = partitions.emplace_back(
          PartitionUsage{.state = &state, .size_bytes = size_on_leader(usage, state)});
      if (starts[i].ok() && ends[i].ok()) {
        one.start = *starts[i];
        one.end = std::max(*starts[i], *ends[i]);
      } else {
        one.error = row_error(starts[i].ok() ? ends[i].error() : starts[i].error());
      }
      ++i;
    }
  }
  return measured;
}

void measure_local_starts(log::LogSurvey& survey, std::span<PartitionUsage> partitions) {
  std::vector<const log::PartitionState*> states;
  states.reserve(partitions.size());
  for (const PartitionUsage& partition : partitions) {
    states.push_back(partition.state);
  }
  const auto starts = survey.offsets(states, log::SurveyedOffset::kLocalLogStart);
  for (std::size_t i = 0; i < starts.size(); ++i) {
    if (starts[i].ok()) {
      partitions[i].local_start = *starts[i];
    }
  }
}

Json topic_usage_json(const TopicUsage& topic) {
  std::optional<std::int64_t> records;
  std::optional<std::int64_t> ends;
  std::optional<std::int64_t> bytes;
  std::size_t unknown = 0;
  bool lacks_a_size = false;
  for (const PartitionUsage& one : topic) {
    if (!one.end) {
      ++unknown;
      continue;
    }
    add_to(records, one.end->value() - one.start->value());
    add_to(ends, one.end->value());
    add_to(bytes, one.size_bytes.value_or(0));
    lacks_a_size = lacks_a_size || !one.size_bytes;
  }
  if (records == 0 && unknown > 0) {
    records.reset();  // it would read as "empty"
    bytes.reset();
  }
  const log::PartitionState& first = *topic.front().state;
  const auto if_placed = [&](auto value) { return first.replicas.empty() ? Json() : Json(value); };
  const auto count = [&](bool (log::PartitionState::*matches)() const) {
    return if_placed(std::ranges::count_if(
        topic, [matches](const PartitionUsage& one) { return (one.state->*matches)(); }));
  };
  return {{"topic", first.name.topic},
          {"id", first.topic_id.is_zero() ? Json() : Json(first.topic_id.to_string())},
          {"internal", log::is_log_topic(first.name.topic)},
          {"partitions", topic.size()},
          {"replicationFactor", if_placed(first.replication_factor())},
          {"minIsr", first.min_isr == 0 ? Json() : Json(first.min_isr)},
          {"offline", count(&log::PartitionState::is_offline)},
          {"underMinIsr", count(&log::PartitionState::is_under_min_isr)},
          {"underReplicated", count(&log::PartitionState::is_under_replicated)},
          {"records", wide(records)},
          {"endOffsets", wide(ends)},
          {"sizeBytes", lacks_a_size ? Json() : wide(bytes)},
          {"unknownPartitions", unknown}};
}

Json partition_usage_json(const PartitionUsage& partition) {
  const PartitionHealth health = partition_health(*partition.state);
  Json json = {{"partition", partition.state->name.partition.value()},
               {"state", partition.error.empty() || health == PartitionHealth::kOffline
                             ? partition_health_name(health)
                             : kUnreadableState}};
  json.update(replication_json(*partition.state));
  json["logStartOffset"] = wide(partition.start);
  json["localLogStartOffset"] = wide(partition.local_start);
  json["highWatermark"] = wide(partition.end);
  json["sizeBytes"] = wide(partition.size_bytes);
  json["error"] = null_if_empty(partition.error);
  return json;
}

}  // namespace weir::report
